import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { STAGES, type Stage } from "../../../components/config/configSchema.ts";
import { reseedReport } from "../../../rehearsal/scenarios/reseed.ts";
import { runStages, StageFailed } from "../../../rehearsal/pulumi/runStages.ts";
import type { RehearsalOptions } from "../../../rehearsal/options/options.ts";
import type { Claim } from "../../../rehearsal/claims/claim.ts";
import type { PulumiRun, PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { failedReport } from "../../../rehearsal/report/failedReport.ts";
import { stagesClaim } from "../../../rehearsal/claims/runClaims.ts";
import { finishRun, writeReport } from "../../../rehearsal/report/finishRun.ts";
import { verdict } from "../../../rehearsal/report/runReport.ts";
import { evidence, PLAN } from "../../support/fixtures/evidenceBuilder.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const GOOD: PulumiRun = { code: 0, seconds: 1, output: "    + 3 created\n" };
const BAD: PulumiRun = {
  code: 255,
  seconds: 1,
  output: `{"step":"voters","result":"failed","why":"the voters are two [I7]"}\n${"more\n".repeat(2000)}npm run stage -- dev cutover`,
};

/** The stack's methods for a run that is to be killed, but has already ended by itself. */
const KILLED = {
  startUp: () => ({ child: { exitCode: 0 }, done: Promise.resolve(GOOD) }),
  cancel: () => Promise.resolve(),
};

const FACTS = {
  title: "t",
  startedAt: "2026-01-01T00:00:00.000Z",
  keys: 10,
  seed: "1",
  machine: "m",
  versions: { openbao: "2.6.2" },
};

/**
 * Returns a stack whose `pulumi up` fails in the stage `failing`, and which exports evidence for the stages
 * `passed`.
 */
function stackThatFails(failing: string, passed: readonly Stage[] = STAGES): PulumiStack {
  let stage = "";
  const stack = {
    select: (name: string) => Promise.resolve(void (stage = name)),
    stage: () => Promise.resolve([GOOD, stage === failing ? BAD : GOOD]),
    outputs: () => Promise.resolve({ evidence: evidence("2026-01-01T00:00:00.000Z", PLAN, passed) }),
    up: () => Promise.resolve(GOOD),
  };
  return stack as unknown as PulumiStack;
}

async function failureOf(failing: string, passed?: readonly Stage[]): Promise<StageFailed> {
  const how = { kill: false, method: "migrate" } as const;
  const moved = runStages(stackThatFails(failing, passed), new FakeKube(), how, () => undefined);
  return await moved.then(
    () => assert.fail("a failed stage was taken for passed"),
    (error: unknown) => {
      assert.ok(error instanceof StageFailed);
      return error;
    },
  );
}

describe("a rehearsal that runs the stages", () => {
  const load = { prefix: "", attempts: [] };

  it("names the stage that failed, its cause, and the stages that passed before it", async () => {
    const failed = await failureOf("cutover");
    assert.equal(failed.stage, "cutover");
    assert.deepEqual(
      failed.before.map((stage) => stage.name),
      ["network", "backup"],
    );
    assert.equal(failed.message, "Step voters failed: the voters are two [I7]");
  });

  it("treats a stage as failed if it exports no evidence, because production would refuse that stage", async () => {
    const failed = await failureOf("none", ["network", "backup"]);
    assert.equal(failed.stage, "cutover");
    assert.match(
      failed.message,
      /stage cutover passed, but the stack exported no evidence for it: found network, backup/,
    );
  });

  it("repeats a stage that failed because the cluster changed since the preview, but only with --kill", async () => {
    const moved = {
      ...BAD,
      output: "Updating (dev):\nFix these first:\n- changed since the preview: pod openbao-0: uid b",
    };
    for (const kill of [true, false]) {
      let runs = 0;
      const stack = Object.assign(stackThatFails("none"), {
        stage: () => Promise.resolve([GOOD, ++runs === 1 ? moved : GOOD]),
        ...KILLED,
      });
      const how = { kill, method: "migrate", until: "network" } as const;
      const ended = runStages(stack, new StepFixture("stop").kube, how, () => undefined);
      if (kill) assert.equal((await ended).length, 1);
      else await assert.rejects(ended, /changed since the preview/);
    }
  });

  it("fails if a run with one key share too few succeeds, or does not say that it waited for the key holders (F24)", async () => {
    const move = async (inVain: PulumiRun) => {
      let isOneAway = false;
      const up = () => Promise.resolve(isOneAway ? inVain : { ...GOOD, output: "    3 unchanged\n" });
      const stack = Object.assign(stackThatFails("none"), { up, ...KILLED });
      const withoutOne = <T>(work: () => Promise<T>) => {
        isOneAway = true;
        return work().finally(() => (isOneAway = false));
      };
      const how = { kill: true, method: "migrate", until: "cutover", keyHolders: { withoutOne } } as const;
      const said: string[] = [];
      await runStages(stack, new StepFixture("stop").kube, how, (line) => void said.push(line));
      return said.join("\n");
    };
    const why = "waited 120 s for the key holders to unseal openbao-0";
    const output = `error: exit status 11: running "unseal":\n{"why":"${why}"}\n`;
    assert.ok(
      (await move({ ...BAD, output })).includes(
        `cutover: one key share was missing, and the run ended with: ${why}`,
      ),
    );
    await assert.rejects(move(GOOD), /with too few key shares, pulumi up ended with 0/);
    await assert.rejects(move(BAD), /with too few key shares, pulumi up ended with 255: the voters are two/);
  });

  it("writes a report with the failed stage and its cause, and without numbers that were not measured", async () => {
    const failed = await failureOf("network");
    const journal = [{ time: "2026-01-01T00:00:01.000Z", step: "network-probe", beat: "act" }];
    const report = failedReport({ facts: { ...FACTS, standIns: [] }, failed, load, journal });
    assert.equal(verdict(report), "failed");
    const dir = tempFolder("failed");
    const paths = await writeReport(report, dir);
    const text = readFileSync(paths.markdown, "utf8");
    assert.match(text, /every stage passed \| FAILS \| stage network failed: Step voters failed/);
    assert.match(text, /Failed stage \| network \|\n\| Cause \| Step voters failed: the voters are two/);
    assert.match(text, /network-probe/);
    assert.doesNotMatch(text, /NaN|1970/);
    const page = readFileSync(paths.html, "utf8");
    assert.match(page, /stage network failed/);
    assert.doesNotMatch(page, /NaN|1970|undefined/, "a number that nobody measured is no number");
  });

  it("claims that every stage passed, and lists the stages, if none failed", () =>
    assert.deepEqual(stagesClaim([{ name: "network" }, { name: "backup" }]), {
      claim: "every stage passed",
      holds: true,
      seen: "network, backup",
    }));
});

describe("a rehearsal of the migration method reseed", () => {
  const claim = { claim: "three voters of one new cluster", holds: true, seen: "3 voters" };
  let dir: string;
  beforeEach(() => (dir = tempFolder("reseed")));

  /** @returns the exit code and the report's text */
  async function rehearsed(failing: string, claims: () => Promise<Claim[]>) {
    const kube = new FakeKube();
    const options = { kill: false, method: "reseed" } as RehearsalOptions;
    const stack = stackThatFails(failing);
    const log = () => undefined;
    const run = { options, kube, stack, facts: { ...FACTS, standIns: [] }, log };
    const code = await finishRun(await reseedReport(run, claims), dir, log);
    const page = readFileSync(join(dir, "report.html"), "utf8");
    assert.doesNotMatch(page, /NaN|1970|undefined/);
    return { code, text: readFileSync(join(dir, "report.md"), "utf8") };
  }

  it("writes a report and exits with a failure if a stage fails", async () => {
    const { code, text } = await rehearsed("replicas", () => assert.fail("nothing to look at yet"));
    assert.equal(code, 1);
    assert.match(
      text,
      /every stage passed \| FAILS \| stage replicas failed: .*passed before it: network, backup, cutover/,
    );
  });

  it("writes a report and exits with a failure if the new store cannot be inspected", async () => {
    const { code, text } = await rehearsed("none", () => Promise.reject(new Error("no active node")));
    assert.equal(code, 1);
    assert.match(text, /could be inspected \| FAILS \| no active node/);
  });

  it("passes without a load client, and reports lost writes as not measured", async () => {
    const { code, text } = await rehearsed("none", () => Promise.resolve([claim]));
    assert.equal(code, 0);
    assert.match(text, /PASSED.*three voters of one new cluster \| holds/s);
    assert.match(text, /writes lost \| not measured/);
  });
});
