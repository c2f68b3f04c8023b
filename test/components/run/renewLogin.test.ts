import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { WATCHER_FILE } from "../../../components/run/unwatched.ts";
import { stop } from "../../../components/steps/cutover/stop.ts";
import { rollbackStop } from "../../../components/steps/rollback/rollbackStop.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import { isStartTest } from "../../support/fakes/startTests.ts";
import { obeyed } from "../../support/fixtures/obeyedFixture.ts";
import { moved } from "../../support/fixtures/rollbackFixture.ts";
import { RELEASE, SCALE, STATEFUL_SET, StepFixture } from "../../support/fixtures/stepContext.ts";
import { fixtures } from "../../support/fixtures/stepFixtures.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";

/** Calls `work` whenever the login is renewed. */
function onRenewal({ kube }: StepFixture, work: () => unknown): void {
  Object.assign(kube.config, {
    pluginAuthenticator: { isAuthProvider: () => false, renew: async () => void work() },
  });
}

describe("the renewal of the Kubernetes login, which can take two minutes,", () => {
  keepEnvironment(WATCHER_FILE);

  it("comes before step stop checks for the last time that the terminal is open", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    const context = obeyed(fixture, MIGRATION_METHODS.migrate);
    onRenewal(fixture, () => (process.env[WATCHER_FILE] = "/no/such/file"));
    await assert.rejects(runPhases(stop, context), /terminal of this run was closed/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });

  it("is repeated after step stop has applied the Helm values, which can take minutes", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    const context = obeyed(fixture, MIGRATION_METHODS.migrate);
    const earlier = () => fixture.kube.writes.filter(({ path }) => path.includes("helmreleases")).length;
    const applied: number[] = [];
    onRenewal(fixture, () => applied.push(earlier()));
    await runPhases(stop, context);
    assert.ok(applied.at(-1)! > applied[0]!, applied.join());
  });

  for (const [method, strategy] of [
    ["migrate", "RollingUpdate"],
    ["migrate", "Recreate"],
    ["reseed", "OnDelete"],
  ] as const)
    it(`is repeated after the last checks of step stop, before it applies the Helm values or stops the server, with the data path ${method} and the update strategy ${strategy}`, async () => {
      const fixture = await fixtures["paused"]!(new StepFixture("stop"));
      await fixture.done("reseed-check");
      fixture.kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: strategy } } });
      const context = obeyed(fixture, MIGRATION_METHODS[method]);
      const reads: number[] = [];
      onRenewal(fixture, () => {
        if (reads.push(fixture.kube.reads.length) === 2) throw new Error("the second renewal");
      });
      await assert.rejects(runPhases(stop, context), /the second renewal/);
      assert.ok(reads[1]! > reads[0]!);
      assert.deepEqual([...fixture.kube.writesTo(RELEASE), ...fixture.kube.writesTo(SCALE)], []);
    });

  it("is not repeated in step stop if RollingUpdate has already replaced the pod, because that would prolong the outage", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    fixture.kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "RollingUpdate" } } });
    const context = obeyed(fixture, MIGRATION_METHODS.migrate);
    fixture.rendered("raft").servers["openbao-0"]!.up = false;
    let renewals = 0;
    onRenewal(fixture, () => renewals++);
    await runPhases(stop, context);
    assert.equal(renewals, 1);
  });

  it("comes after step rollback-stop has run its test pod, which can take minutes", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    fixture.statefulSet(1).pod("openbao-0", "uid-0");
    const testPods = () =>
      fixture.kube.writes.filter((one) => one.verb === "create" && isStartTest(one) && !one.query?.["dryRun"])
        .length;
    const seen: number[] = [];
    onRenewal(fixture, () => seen.push(testPods()));
    await fixture.run(rollbackStop);
    assert.deepEqual([seen, testPods()], [[1], 1]);
  });

  it("comes before step rollback-stop looks for volumes to keep attached during the outage", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    fixture.statefulSet(1).pod("openbao-0", "uid-0");
    const readsClaims = () => /persistentvolumeclaims"/.test(JSON.stringify(fixture.kube.reads));
    onRenewal(fixture, () => (fixture.kube.reads.length = 0));
    await fixture.run(rollbackStop);
    assert.ok(readsClaims());
  });
});
