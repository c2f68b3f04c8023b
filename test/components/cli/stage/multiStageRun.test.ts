import assert from "node:assert/strict";
import { runMultiStage } from "../../../../components/cli/stage/multiStageRun.ts";
import type { StageArguments } from "../../../../components/cli/stage/stageArguments.ts";
import type { Stage } from "../../../../components/config/configSchema.ts";
import type { Screen } from "../../../../components/gate/approval/boundPlan.ts";
import { FINAL_STAGE_VARIABLE } from "../../../../components/gate/approval/finalStage.ts";
import { FakePulumi, positionAt } from "../../../support/fakes/fakePulumi.ts";
import type { Decision } from "../../../../components/gate/approval/decisions.ts";
import { STAGE_EXIT } from "../../../../components/cli/stage/stageRun.ts";

const VERIFY: StageArguments = { stack: "prod", stage: "verify", yes: false, json: false, verbose: false };
const ALL = ["network", "backup", "cutover", "replicas", "verify"];

/** A fake Pulumi whose configured stage follows its arguments, and which has a screen for each stage. */
class MultiStagePulumi extends FakePulumi {
  override position = positionAt("network", 0);
  readonly updated: string[] = [];
  readonly goals: (string | undefined)[] = [];
  readonly discardedAfter: (string | undefined)[] = [];
  screens: Partial<Record<Stage, Partial<Screen>>> = {};
  answers: (string | undefined)[] = [];
  fails: Stage | undefined;
  /** The open decisions. Each of them blocks the preview until the user has made it. */
  open: Decision["id"][] = [];
  override requestsRollback = () => this.shortCalls().includes("set rollback=keep-writes");

  override pulumi(args: readonly string[], env: Readonly<Record<string, string>>): Promise<number> {
    const set = /:stage=(\w+)/.exec(args.join(" "))?.[1] as Stage | undefined;
    const stage = set ?? this.position.configured;
    this.goals.push(env[FINAL_STAGE_VARIABLE]);
    this.configStage = stage;
    const decisions = this.open
      .filter((id) => !this.decided.includes(id))
      .map((id) => ({
        id,
        text: `about ${id}`,
        question: `${id}?`,
        effect: { config: {} },
        ...(id === "no-rehearsal" && { whyRehearse: "no evidence" }),
      }));
    this.screen = {
      findings: [`findings of ${stage}`],
      changes: ["the changes"],
      briefing: [`briefing of ${stage}`],
      question: `${stage}?`,
      stopsServer: stage === "cutover",
      subject: "same",
      ...this.screens[stage],
      ...(decisions.length > 0 && { decisions, findings: ["the refusal"], question: undefined }),
    };
    this.previewCode = this.screen.question === undefined ? 255 : 0;
    this.upCode = stage === this.fails && args.includes("--plan") ? 255 : 0;
    if (args.includes("--plan")) this.updated.push(stage);
    return super.pulumi(args, env);
  }

  override ask(question: string): Promise<string | undefined> {
    this.answer = this.answers.length > 0 ? this.answers.shift() : "yes";
    return super.ask(question);
  }

  override discardTypedAhead(): Promise<void> {
    this.discardedAfter.push(this.updated.at(-1));
    return super.discardTypedAhead();
  }

  text(): string {
    return this.said.join("\n");
  }
}

describe("a multi-stage run", () => {
  let io: MultiStagePulumi;
  beforeEach(() => (io = new MultiStagePulumi().withStackFile()));
  afterEach(() => assert.deepEqual(io.left(), []));

  const CONTINUE = /The same command continues with it[^]*\n {2}npm run stage -- prod verify$/;

  it("runs each stage with one preview and one update, asks for confirmation at the start and before the cutover, and ends with one status", async () => {
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.done);
    assert.deepEqual(io.shortCalls(), [
      "preview",
      "up",
      ...ALL.slice(1).flatMap((stage) => [`draft stage=${stage}`, "preview", `set stage=${stage}`, "up"]),
    ]);
    assert.deepEqual(io.updated, ALL);
    assert.deepEqual(io.goals, Array(10).fill("verify"));
    assert.deepEqual(io.questions, ["network? Type yes: ", "cutover? Type yes: "]);
    assert.deepEqual(io.ends, ["status"]);
    assert.deepEqual(io.text().split(/\n+/), [
      "findings of network",
      "the changes",
      "briefing of network",
      "Stage network (1 of 5)",
      "Stage backup (2 of 5)",
      "Stage cutover (3 of 5)",
      "briefing of cutover",
      "Stage replicas (4 of 5)",
      "Stage verify (5 of 5)",
    ]);
  });

  it("repeats only the briefing's rows about the outage when it asks before the cutover", async () => {
    io.screens = { cutover: { outage: ["the outage"] } };
    await runMultiStage(VERIFY, io);
    assert.match(io.text(), /Stage cutover \(3 of 5\)\n+the outage\nStage replicas/);
  });

  it("discards what was typed during the earlier stages, before it asks about the outage", async () => {
    await runMultiStage(VERIFY, io);
    assert.deepEqual(io.discardedAfter, ["backup"]);
  });

  it("changes nothing if the user answers no to the first question", async () => {
    io.position = positionAt("network", 1);
    io.answers = ["no"];
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual(io.shortCalls(), ["draft stage=backup", "preview"]);
    assert.equal(io.said.at(-1), "Nothing was done.");
  });

  for (const answer of ["no", undefined])
    it(`leaves the config at stage backup if the user ${answer === undefined ? "does not answer" : "declines"} the question before the outage`, async () => {
      io.answers = ["yes", answer];
      assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
      assert.deepEqual(io.shortCalls().slice(-4), [
        "set stage=backup",
        "up",
        "draft stage=cutover",
        "preview",
      ]);
      assert.match(io.text(), CONTINUE);
      assert.doesNotMatch(io.text(), /Nothing was done/);
      assert.deepEqual(io.ends, ["status"]);
    });

  it("continues after the stages that have passed, with one question if the cutover is next", async () => {
    io.position = positionAt("backup", 2);
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.done);
    assert.deepEqual([io.updated, io.questions], [ALL.slice(2), ["cutover? Type yes: "]]);
  });

  it("stops at a stage that fails, and says that the same command continues", async () => {
    io.fails = "backup";
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.failed);
    assert.deepEqual([io.updated, io.ends], [ALL.slice(0, 2), ["errors", "status"]]);
    assert.match(io.text(), CONTINUE);
  });

  it("stops, and shows all findings, if the gate blocks the preview of a later stage", async () => {
    io.screens = { replicas: { question: undefined } };
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual([io.updated, io.ends], [ALL.slice(0, 3), ["status"]]);
    assert.match(io.text(), /findings of replicas\n\nStage replicas has not passed/);
  });

  it("starts no further stage after Ctrl-C, even if Pulumi has finished its update", async () => {
    io.isInterrupted = () => io.updated.length > 0;
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.failed);
    assert.deepEqual(io.shortCalls(), ["preview", "up"]);
    assert.match(io.text(), CONTINUE);
  });

  it("shows a warning that is new in a later stage once, and shows the changes again if they differ from the approved ones", async () => {
    const [old, late] = ["old", "late"].map((key) => ({ key, lines: [`- ${key}`] }));
    io.screens = {
      network: { warnings: [old!] },
      cutover: { warnings: [old!, late!], changes: ["other changes"] },
      verify: { warnings: [late!] },
    };
    await runMultiStage(VERIFY, io);
    assert.deepEqual(io.text().match(/^- .*/gm), ["- late"]);
    assert.match(io.text(), /other changes\n\nbriefing of cutover/);
  });

  it("asks again if the config or the Kubernetes context has changed since the approval", async () => {
    io.screens = { backup: { subject: "another" } };
    io.answers = ["yes", "no"];
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual(io.updated, ["network"]);
    assert.match(io.text(), /findings of backup\n\nThe config or the Kubernetes context has changed/);
  });

  it("asks once for stage land, then sets that stage in the config, and writes the report", async () => {
    io.position = positionAt("verify", 5);
    assert.equal(await runMultiStage({ ...VERIFY, stage: "land" }, io), STAGE_EXIT.done);
    assert.deepEqual(io.shortCalls(), ["draft stage=land", "preview", "set stage=land", "up"]);
    assert.deepEqual([io.questions, io.ends], [["land? Type yes: "], ["report", "status"]]);
  });

  it("refuses stage land without starting Pulumi if the earlier stages have not passed", async () => {
    assert.equal(await runMultiStage({ ...VERIFY, stage: "land" }, io), STAGE_EXIT.refused);
    assert.deepEqual(io.calls, []);
  });

  it("starts again from the first stage after a finished rollback", async () => {
    io.position = { ...positionAt("verify", 0), isRolledBack: true };
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.done);
    assert.deepEqual(io.updated, ALL);
    assert.deepEqual(io.shortCalls().slice(2, 6), [
      "preview",
      "set stage=network",
      "set rollback=false",
      "up",
    ]);
  });

  it("rolls a failed cutover back with --undo-on-failure, and runs no later stage", async () => {
    Object.assign(io, { fails: "cutover", down: true });
    assert.equal(await runMultiStage({ ...VERIFY, undoOnFailure: true }, io), STAGE_EXIT.failed);
    assert.deepEqual(io.shortCalls().slice(-4), [
      "set stage=cutover",
      "up",
      "set rollback=keep-writes",
      "up",
    ]);
    assert.doesNotMatch(io.text(), /The same command continues/);
  });

  it("never changes the config with --yes, with --json or without a terminal", async () => {
    io.stageInFile = "network";
    assert.equal(await runMultiStage({ ...VERIFY, yes: true }, io), STAGE_EXIT.refused);
    assert.equal(await runMultiStage({ ...VERIFY, json: true }, io), STAGE_EXIT.refused);
    io.hasTerminal = false;
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual([io.shortCalls(), io.goals], [["preview"], [undefined]]);
  });
});

describe("a multi-stage run with findings that the user can resolve by a decision", () => {
  const DECISIONS = ["one-node", "retain-volume", "no-rehearsal"] as const;
  let io: MultiStagePulumi;
  beforeEach(() => (io = Object.assign(new MultiStagePulumi().withStackFile(), { open: [...DECISIONS] })));
  afterEach(() => assert.deepEqual(io.left(), []));

  it("asks for the decisions instead of refusing, and then previews again and asks the usual question", async () => {
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.done);
    assert.deepEqual(io.questions.slice(0, 4), [
      ...DECISIONS.map((id) => `${id}? [y/n] `),
      "network? Type yes: ",
    ]);
    assert.deepEqual(io.shortCalls().slice(0, 3), ["preview", "preview", "up"]);
    assert.doesNotMatch(io.text(), /the refusal|Only your answers/);
  });

  it("asks for each decision once, and still shows the refusal if the user declines one", async () => {
    io.answers = ["n", "Y", undefined];
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual([io.decided, io.questions.length, io.updated], [["retain-volume"], 3, []]);
    assert.match(io.text(), /the refusal\nOnly your answers above have taken effect/);
  });

  it("takes neither Enter nor an unrelated word as a yes", async () => {
    Object.assign(io, { open: ["one-node"], answers: ["", "yellow", ""] });
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.deepEqual([io.decided, io.shortCalls()], [[], ["preview"]]);
  });

  const [OFFER, WAIVER, START] = ["Rehearse now? [y/n] ", "no-rehearsal? [y/n] ", "network? Type yes: "];
  for (const [title, answers, result, questions, code] of [
    [
      "continues without a waiver after a rehearsal that has passed",
      ["y"],
      "counts",
      [OFFER, START],
      STAGE_EXIT.done,
    ],
    [
      "offers the waiver if the user declines the rehearsal",
      ["n", "y"],
      undefined,
      [OFFER, WAIVER, START],
      STAGE_EXIT.done,
    ],
    [
      "offers the waiver after a failed rehearsal",
      ["y", "y"],
      "fails",
      [OFFER, WAIVER, START],
      STAGE_EXIT.done,
    ],
    [
      "offers the waiver, and no second rehearsal, if the gate rejects the rehearsal's evidence",
      ["y", "y"],
      "differs",
      [OFFER, WAIVER, START],
      STAGE_EXIT.done,
    ],
    [
      "changes nothing if the user declines both the rehearsal and the waiver",
      ["n", "n"],
      undefined,
      [OFFER, WAIVER],
      STAGE_EXIT.refused,
    ],
  ] as const)
    it(title, async () => {
      let rehearsals = 0;
      Object.assign(io, { open: ["no-rehearsal"], answers: [...answers], rehearsalCluster: () => "kind" });
      io.rehearse = () => {
        rehearsals++;
        if (result === "counts") io.open = [];
        return Promise.resolve(result !== "fails");
      };
      assert.equal(await runMultiStage({ ...VERIFY, stage: "network" }, io), code);
      assert.deepEqual(
        [io.questions, rehearsals, io.decided],
        [questions, result === undefined ? 0 : 1, answers.at(1) === "y" ? ["no-rehearsal"] : []],
      );
    });

  it("does not offer a rehearsal that could not start, and says why", async () => {
    Object.assign(io, { open: ["no-rehearsal"], rehearsalCluster: () => "built" });
    io.rehearsalObstacle = () => ["no bao 2.6.2"];
    await runMultiStage({ ...VERIFY, stage: "network" }, io);
    assert.deepEqual(io.questions, [WAIVER, START]);
    assert.match(io.text(), /cannot start:\nno bao 2.6.2/);
  });

  it("says that the decisions have taken effect if the user then declines the run itself", async () => {
    Object.assign(io, { open: ["retain-volume"], answers: ["y", "no"] });
    await runMultiStage(VERIFY, io);
    assert.match(io.text(), /Stage network was not started.\nOnly your answers/);
  });

  it("shows the error and the refusal if the cluster rejects a decision's change", async () => {
    io.applyDecision = () => Promise.reject(new Error("forbidden"));
    assert.equal(await runMultiStage(VERIFY, io), STAGE_EXIT.refused);
    assert.match(io.text(), /That change failed: forbidden\nthe refusal$/);
  });

  it("asks for no decision with --yes, with --json or without a terminal", async () => {
    const network = { ...VERIFY, stage: "network" } as const;
    assert.equal(await runMultiStage({ ...network, yes: true }, io), STAGE_EXIT.refused);
    assert.equal(await runMultiStage({ ...network, json: true }, io), STAGE_EXIT.refused);
    io.hasTerminal = false;
    assert.equal(await runMultiStage(network, io), STAGE_EXIT.refused);
    assert.deepEqual([io.questions, io.decided], [[], []]);
  });
});
