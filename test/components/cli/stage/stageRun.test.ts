import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { askUser, discardTypedAhead, Interrupted } from "../../../../components/cli/terminal.ts";
import { parseStageArguments, type StageArguments } from "../../../../components/cli/stage/stageArguments.ts";
import { STAGE_EXIT, PLANS, runStage } from "../../../../components/cli/stage/stageRun.ts";
import { FakePulumi } from "../../../support/fakes/fakePulumi.ts";

const WANTED: StageArguments = { stack: "prod", stage: "backup", yes: false, json: false, verbose: false };

describe("npm run stage", () => {
  let fixture: FakePulumi;
  beforeEach(() => (fixture = new FakePulumi()));
  afterEach(() => {
    // No saved plan may remain, because an approval is valid for one run only.
    assert.deepEqual(fixture.left(), []);
    rmSync(fixture.folder, { recursive: true });
  });

  const verbs = () => fixture.calls.map((call) => call[0]);

  it("has the exit codes 0, 1 and 10, on which users' scripts rely", () =>
    assert.deepEqual(STAGE_EXIT, { done: 0, failed: 1, refused: 10 }));

  describe("if Pulumi cannot open the stack during an outage", () => {
    let ends = 0;
    beforeEach(() => {
      ends = 0;
      Object.assign(fixture, { gateRan: false, previewCode: 255 });
      const end = async () => (ends++, Object.assign(fixture, { gateRan: true, previewCode: 0 }), true);
      fixture.openOutage = async () => (ends === 0 ? { end } : undefined);
    });

    it("ends the outage without Pulumi, and then continues the stage with Pulumi", async () => {
      assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
      assert.deepEqual([ends, verbs()], [1, ["preview", "preview", "up"]]);
      assert.match(fixture.questions[0]!, /without Pulumi/);
    });

    it("prints the command unseal, and runs nothing even with --yes, if the server is only sealed", async () => {
      fixture.openOutage = async () => "unseal";
      assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.failed);
      assert.deepEqual(verbs(), ["preview"]);
      assert.match(fixture.said.join("\n"), /only sealed[^]*\n {2}npm run unseal -- prod\n/);
    });

    it("does nothing unless the user confirms, and points to the troubleshooting section on Pulumi", async () => {
      fixture.answer = "no";
      assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.failed);
      assert.deepEqual([ends, verbs()], [0, ["preview"]]);
      assert.match(fixture.said.join(" "), /troubleshooting.md#pulumi-does-not-run/);
    });
  });

  it("starts the migration again after a rollback, and changes the config only after the user has confirmed", async () => {
    Object.assign(fixture.withStackFile(), { takenBack: true, stageInFile: "verify" });
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
    const settings = ["stage=backup", "rollback=false"];
    assert.deepEqual(fixture.shortCalls(), [
      ...settings.map((one) => `draft ${one}`),
      "preview",
      ...settings.map((one) => `set ${one}`),
      "up",
    ]);
  });

  it("does not change the config to start again after a rollback with --yes, because nobody has reviewed that", async () => {
    fixture.takenBack = true;
    await runStage({ ...WANTED, yes: true }, fixture);
    assert.deepEqual(fixture.shortCalls(), ["preview", "up"]);
  });

  for (const [undoOnFailure, upCode, down, more] of [
    [true, 1, true, ["set rollback=keep-writes", "up"]],
    [true, 1, false, []],
    [true, 0, true, []],
    [false, 1, true, []],
  ] as const)
    it(`${more.length > 0 ? "rolls back" : "does not roll back"} a cutover that exited with ${upCode} and left the server ${down ? "down" : "up"}, ${undoOnFailure ? "with" : "without"} --undo-on-failure`, async () => {
      Object.assign(fixture, { upCode, down, configStage: "cutover" });
      assert.equal(await runStage({ ...WANTED, stage: "cutover", undoOnFailure }, fixture), upCode);
      assert.deepEqual(fixture.shortCalls(), ["preview", "up", ...more]);
    });

  for (const [why, gateRan, more] of [
    ["cannot open the stack", false, ["end", "up"]],
    ["has run the preflight gate", true, []],
  ] as const)
    it(`${gateRan ? "runs no step" : "ends the outage"} without Pulumi if the rollback of --undo-on-failure fails, and Pulumi ${why}`, async () => {
      Object.assign(fixture, { upCode: 1, configStage: "cutover" });
      fixture.isDownInCutover = async () => ((fixture.gateRan = gateRan), true);
      fixture.openOutage = async (...args) => {
        assert.deepEqual(args, [{ rollback: "keep-writes" }, true]);
        return { end: async () => (fixture.calls.push(["end"]), true) };
      };
      const code = await runStage({ ...WANTED, stage: "cutover", undoOnFailure: true }, fixture);
      assert.deepEqual([code, fixture.questions.length], [STAGE_EXIT.failed, 1]);
      assert.deepEqual(verbs(), ["preview", "up", "up", "preview", ...more]);
    });

  for (const down of ["unreadable", "copying"])
    it(`says that --undo-on-failure has not rolled back if ${down === "copying" ? "the server's pod is still copying the data" : "the cluster cannot be read"} after the failure`, async () => {
      Object.assign(fixture, { upCode: 1, down, configStage: "cutover" });
      assert.equal(
        await runStage({ ...WANTED, stage: "cutover", undoOnFailure: true }, fixture),
        STAGE_EXIT.failed,
      );
      assert.deepEqual(fixture.shortCalls(), ["preview", "up"]);
      assert.match(fixture.said.at(-1)!, /has NOT rolled back[^]*npm run status -- prod$/);
    });

  it("only shows the errors, and does not roll back, if the update failed because the stack is locked", async () => {
    Object.assign(fixture, { upCode: 1, down: true, configStage: "cutover", isLocked: () => true });
    assert.equal(
      await runStage({ ...WANTED, stage: "cutover", undoOnFailure: true }, fixture),
      STAGE_EXIT.failed,
    );
    assert.deepEqual([...fixture.shortCalls(), ...fixture.ends], ["preview", "up", "errors"]);
  });

  it("warns that --undo-on-failure has no effect with delivery external, runs the cutover, and starts no rollback", async () => {
    Object.assign(fixture, { upCode: 1, down: true, configStage: "cutover", canUndoAlone: () => false });
    assert.equal(
      await runStage({ ...WANTED, stage: "cutover", undoOnFailure: true }, fixture),
      STAGE_EXIT.failed,
    );
    assert.deepEqual(fixture.shortCalls(), ["preview", "up"]);
    assert.match(fixture.said[0]!, /^Warning: --undo-on-failure has no effect with delivery external/);
    assert.doesNotMatch(fixture.said.join("\n"), /a rollback starts at once/);
  });

  it("saves the preview's plan, asks, and then runs the update with that plan", async () => {
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.done);
    const [preview, up] = fixture.calls;
    assert.deepEqual(preview!.slice(0, 3), ["preview", "--stack", "prod"]);
    assert.equal(up!.at(-1), preview!.at(-1));
    assert.ok(up!.includes("--skip-preview") && up!.includes("--plan"));
    assert.deepEqual(fixture.seenByUp, [true, true]);
  });

  it('does nothing unless the answer is exactly "yes", or if there is no terminal', async () => {
    for (const answer of ["no", "", "y", "YES", undefined]) {
      fixture.answer = answer;
      assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.refused);
    }
    assert.equal(fixture.said.at(-1), "Nothing was done.");
    fixture.hasTerminal = false;
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.refused);
    assert.ok(!verbs().includes("up"));
    assert.match(fixture.said.at(-1)!, /^Nothing was done, because nobody answered/);
  });

  it("does not ask for confirmation with --yes", async () => {
    fixture.answer = undefined;
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.done);
    assert.deepEqual(verbs(), ["preview", "up"]);
  });

  it("runs no update if the gate blocks, or if the preview failed before the gate ran", async () => {
    fixture.previewCode = 255;
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.refused);
    fixture.gateRan = false;
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.failed);
    assert.deepEqual(verbs(), ["preview", "preview"]);
  });

  it("does not mistake the gate's result from an earlier preview for that of this preview (F64)", async () => {
    // A run that was killed leaves its files behind.
    const stale = { format: 1, stack: "prod", stage: "backup", takenAt: "t", facts: {}, report: {} };
    mkdirSync(join(fixture.folder, PLANS));
    writeFileSync(join(fixture.folder, PLANS, "prod-backup.world.json"), JSON.stringify(stale));
    fixture.gateRan = false;
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.failed);
    assert.ok(!verbs().includes("up"));
  });

  it("refuses the requested stage if the previewed config names another stage (F64)", async () => {
    fixture.configStage = "cutover";
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.refused);
    assert.deepEqual(verbs(), ["preview"]);
    assert.match(
      fixture.said[0]!,
      /asked for stage "backup", but the config of stack prod says "cutover".*\n {2}pulumi config set/,
    );
  });

  it("lists all checks with --verbose, in the preview and in the update", async () => {
    await runStage({ ...WANTED, verbose: true }, fixture);
    await runStage(WANTED, fixture);
    assert.deepEqual(fixture.verbose, ["1", "1", undefined, undefined]);
  });

  it("shows the gate's findings and briefing, and asks the gate's question", async () => {
    fixture.screen = {
      findings: ["a warning"],
      briefing: ["Outage"],
      question: "Stop the server of a / b / c?",
    };
    await runStage(WANTED, fixture);
    assert.deepEqual(fixture.said, ["a warning", "Outage"]);
    assert.deepEqual(fixture.questions, ["Stop the server of a / b / c? Type yes: "]);
  });

  it("prints nothing after the findings if the gate blocks", async () => {
    fixture.previewCode = 255;
    fixture.screen = { findings: ["a problem"], briefing: [] };
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.refused);
    assert.deepEqual([fixture.said, fixture.ends], [["a problem"], []]);
  });

  it("refuses, without starting Pulumi, a stage that the stack's file does not name", async () => {
    fixture.stageInFile = "network";
    assert.equal(await runStage({ ...WANTED, yes: true }, fixture), STAGE_EXIT.refused);
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.refused);
    assert.deepEqual(verbs(), []);
  });

  it("ends with the status, and writes the report before it in stage land", async () => {
    await runStage(WANTED, fixture);
    fixture.configStage = "land";
    await runStage({ ...WANTED, stage: "land" }, fixture);
    assert.deepEqual(fixture.ends, ["status", "report", "status"]);
  });

  it("shows the errors and the status, and exits with 1, if the update fails", async () => {
    fixture.upCode = 255;
    assert.equal(await runStage(WANTED, fixture), STAGE_EXIT.failed);
    assert.deepEqual(fixture.ends, ["errors", "status"]);
  });

  it("prints only the gate's report with --json, whether the gate blocks or not, and runs no update", async () => {
    assert.equal(await runStage({ ...WANTED, json: true }, fixture), STAGE_EXIT.done);
    fixture.previewCode = 255;
    assert.equal(await runStage({ ...WANTED, json: true }, fixture), STAGE_EXIT.refused);
    assert.deepEqual(fixture.printed, ['{"a":1}', '{"a":1}']);
    assert.deepEqual(verbs(), ["preview", "preview"]);
  });
});

describe("a question on the terminal", () => {
  const streams = (isTTY: boolean) => ({
    input: Object.assign(new PassThrough(), { isTTY }),
    output: new PassThrough(),
  });
  const ask = async (hidden: boolean, keys: string) => {
    const { input, output } = streams(true);
    const answer = askUser("Question: ", { hidden }, { input, output });
    input.write(keys);
    return { answer: await answer, shown: await text(output.end()) };
  };

  it("shows what is typed, unless it is a secret", async () => {
    const open = await ask(false, "yes\r");
    assert.deepEqual([open.answer, open.shown.includes("yes")], ["yes", true]);
    assert.deepEqual(await ask(true, "secret\r"), { answer: "secret", shown: "Question: \n" });
  });

  it("ignores complete and partial lines that were typed before it was asked", async () => {
    const terminal = streams(true);
    terminal.input.write("yes\r\rye");
    await discardTypedAhead(terminal);
    const answer = askUser("Question: ", { hidden: false }, terminal);
    terminal.input.write("no\r");
    assert.equal(await answer, "no");
  });

  it("ends the command after Ctrl-C", async () => {
    for (const hidden of [true, false]) await assert.rejects(ask(hidden, "ye\x03"), Interrupted);
  });

  it("has no answer after Ctrl-D, or without a terminal", async () => {
    assert.equal((await ask(true, "\x04")).answer, undefined);
    assert.equal(await askUser("Question: ", { hidden: true }, streams(false)), undefined);
  });
});

describe("the arguments of npm run stage", () => {
  it("are accepted if they are a stack, a stage and known flags", () => {
    assert.deepEqual(parseStageArguments(["prod", "backup"]), WANTED);
    assert.equal(parseStageArguments(["prod", "backup", "--verbose"]).verbose, true);
    assert.equal(
      parseStageArguments(["--yes", "org/openbao-migration/prod", "land"]).stack,
      "org/openbao-migration/prod",
    );
  });

  it("are refused with the usage text if they are missing, unknown, contradictory or an invalid stack name", () => {
    for (const argv of [
      [],
      ["prod"],
      ["prod", "moon"],
      ["prod", "backup", "more"],
      ["prod", "backup", "--force"],
      ["prod", "backup", "--yes", "--json"],
      ["../x", "backup"],
      ["a b", "backup"],
      ["-prod", "backup"],
      ["$(id)", "backup"],
      ["a/../b", "backup"],
    ]) {
      assert.throws(() => parseStageArguments(argv), /npm run stage -- STACK STAGE/, argv.join(" "));
    }
  });
});
