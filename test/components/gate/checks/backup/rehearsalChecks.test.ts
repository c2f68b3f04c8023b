import assert from "node:assert/strict";
import { planPartsOf } from "../../../../../components/gate/derived/planParts.ts";
import type { RehearsalView } from "../../../../../components/gate/read/backup/readRehearsal.ts";
import { blocks } from "../../../../../components/gate/report.ts";
import type { PlanParts } from "../../../../../components/run/evidence/planDigest.ts";
import { evidence, PLAN } from "../../../../support/fixtures/evidenceBuilder.ts";
import {
  configOf,
  inProduction,
  helmFixture,
  journalled,
  NS,
  openPolicy,
  raftFixture,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { STAGES } from "../../../../../components/config/configSchema.ts";
import { rehearsedStages } from "../../../../../components/gate/checks/backup/rehearsalChecks.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { passed } from "../../../../../components/steps/passed.ts";
import { StepFixture } from "../../../../support/fixtures/stepContext.ts";
import { landed } from "../../../../support/fixtures/movedStates.ts";

const JOURNAL = `${NS}/configmaps/openbao-raft-migration-journal`;
/** The fixtures' present time is 2026-11-24T09:00:00Z. */
const RECENT = "2026-11-24T08:30:00.000Z";
const STACK = { rehearsal: { stack: "organization/openbao-migration/dev" } };

/** Returns evidence of a rehearsal of the fixture's own plan, with the changes in `part`. */
async function rehearsed(
  fixture: GateFixture,
  passedAt = RECENT,
  part: Partial<PlanParts> = {},
  runId?: string,
) {
  const config = configOf();
  const plan = { ...planPartsOf(await fixture.readState(config), config), ...part };
  return (stages?: Parameters<typeof evidence>[2]): RehearsalView => ({
    stack: "dev",
    evidence: evidence(passedAt, plan, stages, runId),
  });
}

async function ask(
  fixture: GateFixture,
  view: RehearsalView | undefined,
  values: Record<string, unknown> = {},
) {
  if (view !== undefined) inProduction(fixture, view);
  const { report } = await fixture.gate(configOf({ stage: "cutover", ...STACK, ...values }));
  const row = report.rows.find((one) => one.check.id === "rehearsal-evidence")!;
  return { outcome: row.outcome, found: row.judgement.found, blocked: blocks(report) };
}

describe("the check rehearsal-evidence", () => {
  it("passes if the same plan was rehearsed", async () => {
    const fixture = standaloneFixture();
    const answer = await ask(fixture, (await rehearsed(fixture))());
    assert.equal(answer.outcome, "PASS", answer.found);
    assert.match(answer.found, /network, backup, cutover/);
  });

  for (const [delivery, type, outcome] of [
    ["flux", "shamir", "FAIL"],
    ["flux", "transit", "NONE"],
    ["argocd", "shamir", "NONE"],
    ["external", "shamir", "NONE"],
  ])
    it(`${outcome === "FAIL" ? "requires a" : "requires no"} rehearsal of stage harden with delivery ${delivery} and a ${type} seal`, async () => {
      const fixture = landed();
      for (const { seal } of Object.values(fixture.servers)) seal["type"] = type;
      const values = { stage: "harden", delivery, harden: { rootToken: "revoke" } };
      const answer = await ask(fixture, { fault: "there is none" }, values);
      assert.equal(answer.outcome, outcome, answer.found);
    });

  it("does not apply to the rehearsal itself", async () => {
    assert.equal((await ask(standaloneFixture(), undefined)).outcome, "NONE");
  });

  it("blocks a stack that is configured as a rehearsal if the namespace is not labelled as disposable (F64)", async () => {
    for (const label of [null, "false", ""]) {
      const labels = { "openbao-raft-migration/rehearsal": label };
      const answer = await ask(
        standaloneFixture().patch("/api/v1/namespaces/openbao", { metadata: { labels } }),
        undefined,
      );
      assert.deepEqual([answer.outcome, answer.blocked], ["FAIL", true]);
      assert.match(
        answer.found,
        /^rehearsal.throwAway is true, but namespace "openbao" is not labelled as disposable/,
      );
    }
    const gone = standaloneFixture();
    gone.kube.drop("/api/v1/namespaces/openbao");
    assert.equal((await ask(gone, undefined)).outcome, "UNKNOWN");
  });

  it("blocks a production stack without evidence, even in a namespace that is labelled as disposable", async () => {
    assert.equal((await ask(standaloneFixture(), { fault: "no rehearsal is named" })).blocked, true);
  });

  it("blocks a stack that names no rehearsal, unless the check is waived with a reason", async () => {
    const view = { fault: "no rehearsal is named" };
    assert.equal((await ask(standaloneFixture(), view)).blocked, true);
    const waivers = [{ check: "rehearsal-evidence", reason: "one cluster only", expires: "2026-12-01" }];
    const waived = await ask(standaloneFixture(), view, { waivers });
    assert.deepEqual([waived.outcome, waived.blocked], ["WAIVED", false]);
  });

  it("fails if the rehearsal has passed the earlier stages, but not the requested stage (F64)", async () => {
    const fixture = standaloneFixture();
    const answer = await ask(fixture, (await rehearsed(fixture))(["network", "backup"]));
    assert.equal(answer.outcome, "FAIL");
    assert.match(answer.found, /^stage cutover was not passed in run run-a$/);
  });

  it("rejects evidence that is older than rehearsal.maxAgeHours (F64)", async () => {
    const fixture = standaloneFixture();
    const week = (await rehearsed(fixture, "2026-11-17T08:30:00.000Z"))();
    const answer = await ask(fixture, week);
    assert.match(answer.found, /stage network was passed 168 h ago/);
    assert.equal(answer.blocked, true);
    const longer = await ask(fixture, week, { rehearsal: { ...STACK.rehearsal, maxAgeHours: 169 } });
    assert.equal(longer.outcome, "PASS");
  });

  it("rejects evidence that is dated in the future (F60, F64)", async () => {
    const fixture = standaloneFixture();
    const answer = await ask(fixture, (await rehearsed(fixture, "2026-11-24T09:30:00.000Z"))());
    assert.match(answer.found, /passed in the future/);
    assert.deepEqual([answer.outcome, answer.blocked], ["FAIL", true]);
  });

  for (const part of Object.keys(PLAN) as (keyof PlanParts)[]) {
    it(`fails if the field "${part}" of the migration plan differs from the rehearsal's, and names both values (F64, F66)`, async () => {
      const fixture = standaloneFixture();
      const answer = await ask(fixture, (await rehearsed(fixture, RECENT, { [part]: "other" }))());
      assert.equal(answer.outcome, "FAIL");
      assert.match(answer.found, new RegExp(`^${part}: rehearsed other, here `));
    });
  }

  describe("compares the chart's version with the rehearsal's, and", () => {
    const asks = (version: string | null, ...history: readonly [chartVersion: string, status: string][]) =>
      standaloneFixture().patch(RELEASE, {
        spec: { chart: { spec: { version } } },
        status: { history: history.map(([chartVersion, status]) => ({ chartVersion, status })) },
      });

    it("passes if the same version range has installed the same version in both", async () => {
      const fixture = () => asks("0.x", ["0.29.2", "deployed"]);
      assert.equal((await ask(fixture(), (await rehearsed(fixture()))())).outcome, "PASS");
    });

    it("passes if the rehearsal pinned the version that a range has installed here, and fails for other versions", async () => {
      const view = (await rehearsed(standaloneFixture()))();
      assert.equal((await ask(asks("0.x", ["0.29.2", "deployed"]), view)).outcome, "PASS");
      assert.equal((await ask(asks("0.x", ["0.29.1", "deployed"]), view)).outcome, "FAIL");
      assert.equal((await ask(asks("0.30.0", ["0.29.2", "deployed"]), view)).outcome, "FAIL");
    });

    it("fails if the same version range has installed another version here than in the rehearsal (F64)", async () => {
      for (const range of ["0.x", ">=0.29.0", null]) {
        const view = (await rehearsed(asks(range, ["0.29.1", "deployed"])))();
        const answer = await ask(asks(range, ["0.29.2", "deployed"], ["0.29.1", "superseded"]), view);
        assert.deepEqual([answer.outcome, answer.blocked], ["FAIL", true]);
        assert.match(answer.found, /^chart: rehearsed .*running 0\.29\.1, here .*running 0\.29\.2$/);
      }
    });

    it("rejects a version range whose installed version is unknown, even if the rehearsal had the same range (F64)", async () => {
      const answer = await ask(asks("0.x"), (await rehearsed(asks("0.x")))());
      assert.equal(answer.found, "chart: openbao 0.x, which version runs is not known");
      assert.equal(answer.blocked, true);
    });

    it("uses the deployed version, and not that of a failed upgrade", async () => {
      const view = (await rehearsed(asks("0.x", ["0.29.1", "deployed"])))();
      const failed = asks("0.x", ["0.29.2", "failed"], ["0.29.1", "deployed"]);
      assert.equal((await ask(failed, view)).outcome, "PASS");
    });

    it("ignores a leading v, and the build suffix that Flux adds to a chart from an OCI registry", async () => {
      const view = (await rehearsed(standaloneFixture()))();
      assert.equal((await ask(asks("v0.29.2", ["0.29.2+1a2b3c", "deployed"]), view)).outcome, "PASS");
      assert.equal((await ask(asks("0.29.2", ["0.29.2+1a2b3c", "deployed"]), view)).outcome, "PASS");
      assert.equal((await ask(asks("0.29.2", ["0.29.1", "deployed"]), view)).outcome, "FAIL");
    });

    it("uses the running chart, without the artifact's digest, if spec.chartRef names an OCIRepository", async () => {
      const fixture = standaloneFixture().patch(RELEASE, {
        spec: { chart: null, chartRef: { kind: "OCIRepository", name: "bao-chart" } },
        status: {
          history: [{ chartName: "openbao", chartVersion: "0.29.2+1a2b3c4d5e6f", status: "deployed" }],
        },
      });
      const config = configOf();
      assert.equal(planPartsOf(await fixture.readState(config), config).chart, "openbao 0.29.2");
    });

    it("uses the exact version in Helm's release record with delivery helm", async () => {
      const config = configOf({ delivery: "helm" });
      const fixture = helmFixture();
      assert.match(planPartsOf(await fixture.readState(config), config).chart, /^openbao \d+\.\d+\.\d+$/);
    });
  });

  it("accepts a rehearsal with the test build for every release of 2.7, and a release only for itself", async () => {
    const running = (tag: string) =>
      standaloneFixture().patch(STATEFUL_SET, {
        spec: { template: { spec: { containers: [{ name: "openbao", image: `openbao/openbao:${tag}` }] } } },
      });
    const outcome = async (rehearsedTag: string, tag: string) =>
      (await ask(running(tag), (await rehearsed(running(rehearsedTag)))())).outcome;
    assert.equal(await outcome("2.7.3-dev", "2.7.0"), "PASS");
    assert.equal(await outcome("2.7.3-dev", "2.7.4"), "PASS");
    assert.equal(await outcome("2.7.3-dev", "2.6.6"), "FAIL");
    assert.equal(await outcome("2.7.3-dev", "2.8.0"), "FAIL");
    assert.equal(await outcome("2.7.3", "2.7.4"), "FAIL");
  });

  it("reports a chart version or an OpenBao version that differs from the rehearsal's (F64)", async () => {
    const view = (await rehearsed(standaloneFixture()))();
    const chart = standaloneFixture().patch(RELEASE, { spec: { chart: { spec: { version: "0.30.0" } } } });
    assert.match((await ask(chart, view)).found, /chart: rehearsed openbao 0.29.2, here openbao 0.30.0/);
    const image = standaloneFixture().patch(STATEFUL_SET, {
      spec: {
        template: { spec: { containers: [{ name: "openbao", image: "quay.io/openbao/openbao:2.6.0" }] } },
      },
    });
    assert.match((await ask(image, view)).found, /openbao: rehearsed .*, here 2.6.0/);
  });

  it("rejects evidence that was made on the same cluster (F64)", async () => {
    const fixture = standaloneFixture();
    fixture.kube.put(JOURNAL, { metadata: { uid: "run-a" } });
    const answer = await ask(fixture, (await rehearsed(fixture))());
    assert.match(answer.found, /made on this same cluster/);
    assert.deepEqual([answer.outcome, answer.blocked], ["FAIL", true]);
  });

  it("does not apply to a stage that is done, nor in the middle of a cutover", async () => {
    const nothing = { fault: "no rehearsal is named" };
    assert.equal((await ask(raftFixture(), nothing, { stage: "replicas" })).outcome, "NONE");
    assert.equal((await ask(raftFixture(), nothing, { stage: "verify" })).outcome, "FAIL");
    const under = openPolicy(standaloneFixture()).patch(RELEASE, {
      metadata: { annotations: { "openbao-raft-migration/paused": "me" } },
      spec: { suspend: true },
    });
    assert.equal((await ask(under, nothing)).outcome, "NONE");
  });

  it("does not apply while stage land waits for its merge, even if the evidence has become too old (F64, F69)", async () => {
    const [fixture, late] = [raftFixture(), { stage: "land" }];
    const old = (await rehearsed(fixture, "2026-11-15T08:30:00.000Z"))();
    assert.match((await ask(fixture, old, late)).found, /stage land was passed 216 h ago/);
    assert.equal((await ask(journalled(fixture, "land-git", {}), old, late)).outcome, "NONE");
  });

  describe("uses the evidence that an earlier run has recorded in the journal, and", () => {
    /** Returns the outcome for a colleague without evidence, after the first operator has passed stage network. */
    async function outcome(fixture: GateFixture, view: RehearsalView, values: Record<string, unknown>) {
      const state = await inProduction(standaloneFixture(), view).readState();
      const input = {
        plan: planPartsOf(state, configOf()),
        rehearsed: rehearsedStages(state, configOf()),
        stageSteps: [],
      };
      const { observed } = await runPhases(passed, new StepFixture("passed-network").with(input));
      return (await ask(journalled(fixture, "passed-network", observed), { fault: "no file" }, values))
        .outcome;
    }

    it("lets a colleague without the evidence file run stage land", async () =>
      assert.equal(
        await outcome(raftFixture(), (await rehearsed(standaloneFixture()))(STAGES), { stage: "land" }),
        "PASS",
      ));

    it("does not accept that evidence for the cutover, for stage harden, for another plan, or for a stage that was not rehearsed", async () => {
      const view = await rehearsed(standaloneFixture());
      const outcomes = [
        await outcome(standaloneFixture(), view(STAGES), { stage: "cutover" }),
        await outcome(raftFixture(), view(STAGES), { stage: "harden" }),
        await outcome(raftFixture(), view(STAGES), { stage: "land", performanceMultiplier: 7 }),
        await outcome(raftFixture(), view(STAGES.slice(0, 5)), { stage: "land" }),
      ];
      assert.deepEqual(outcomes, ["FAIL", "FAIL", "FAIL", "FAIL"]);
    });
  });

  it("compares a plan that is the same before, during and after the migration", async () => {
    const config = configOf();
    const parts = async (fixture: GateFixture) => planPartsOf(await fixture.readState(config), config);
    assert.deepEqual(await parts(raftFixture()), await parts(standaloneFixture()));
    const down = standaloneFixture().patch(STATEFUL_SET, { spec: { replicas: 0 } });
    down.kube.drop(`${NS}/pods/openbao-0`);
    assert.deepEqual(await parts(down), await parts(standaloneFixture()));
  });

  it("leaves the names of the release and the namespace out of the compared plan", async () => {
    const state = await standaloneFixture().readState();
    const other = configOf({ release: "vault", namespace: "vault" });
    assert.deepEqual(planPartsOf(state, other), planPartsOf(state, configOf()));
  });
});
