import assert from "node:assert/strict";
import { restart, type RestartIo } from "../../../../components/cli/servers/restartCommand.ts";
import { NS, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { OperatedCluster, podPath } from "./operatedCluster.ts";
import { withTransitMount } from "../../gate/checks/planted/clientHazards.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { LeaseHeld } from "../../../../components/cluster/lease.ts";
import { Refused } from "../../../../components/run/step.ts";
import { EXIT } from "../../../../components/steps/runStep.ts";

const SNAPSHOT = "save openbao-backup.prod.2.4.0.snap";
const IN_TURN = ["delete 1", "key 1", "delete 2", "key 2", "step-down 0", "delete 0", "key 0"];
const EVENT_NAMES: Record<string, string> = {
  "delete 1": "the deletion of the first standby's pod",
  "key 1": "the unsealing of the first standby",
  "delete 2": "the deletion of the second standby's pod",
  "key 2": "the unsealing of the second standby",
  "step-down 0": "the leader's step-down",
  "delete 0": "the deletion of the former leader's pod",
};

function run(cluster: OperatedCluster, io: Partial<RestartIo> = {}): Promise<number> {
  return restart(cluster.command(), {
    ask: () => Promise.resolve("yes"),
    async saveSnapshot({ journal }, observed) {
      await journal.append({ step: "snapshot-command", beat: "done", observed });
      cluster.record(`save ${observed.file}`);
    },
    ...io,
  });
}

const upgraded = (): OperatedCluster => new OperatedCluster().apply("2.10.0");

describe("the command restart", () => {
  it("saves a snapshot for an upgrade, and then replaces the standbys first and the leader last", async () => {
    const cluster = upgraded();
    assert.equal(await run(cluster), EXIT.done);
    assert.deepEqual(cluster.events, [SNAPSHOT, ...IN_TURN]);
  });

  it("refuses before it asks for confirmation if no Kubernetes node could schedule a new pod", async () => {
    const cluster = upgraded();
    for (const { metadata } of await cluster.fixture.kube.list("/api/v1/nodes"))
      cluster.fixture.patch(`/api/v1/nodes/${metadata?.name}`, { spec: { unschedulable: true } });
    await refuses(run(cluster, { ask: () => assert.fail("it has asked") }), "F117", /uncordon/);
    assert.deepEqual(cluster.events, []);
  });

  for (const [tag, type, warns] of [
    ["2.7.4", "kubernetes", true],
    ["2.6.4", "kubernetes", true],
    ["2.6.3", "kubernetes", false],
    ["2.7.4", "approle", false],
  ] as const)
    it(`${warns ? "warns" : "does not warn"} before it asks that ${tag} cannot renew the tokens of 2.4.0, with the auth method ${type}`, async () => {
      const cluster = new OperatedCluster().apply(tag);
      const leader = cluster.fixture.servers["openbao-0"]!;
      leader.data = { ...leader.data, "GET /v1/sys/auth": { "apps/": { type } } };
      await run(cluster, { ask: () => Promise.resolve("no") });
      assert.equal(/tokens of auth\/apps\/ cannot be renewed/.test(cluster.said.join(" ")), warns);
    });

  it("replaces no pod if the new image fails its test, and says how to keep the old one", async () => {
    const cluster = upgraded();
    const saveSnapshot = () => Promise.reject(new Refused("an item is missing", "F23"));
    await refuses(
      run(cluster, { saveSnapshot }),
      "F23",
      /Any pod that restarts gets the new image.*:2\.4\.0 in your Helm values/s,
    );
    assert.deepEqual(cluster.events, []);
  });

  it("saves no snapshot if the image does not change", async () => {
    const cluster = new OperatedCluster().apply("2.4.0");
    await run(cluster);
    assert.deepEqual(cluster.events, IN_TURN);
  });

  it("announces the outage of a single node before it asks, and saves a snapshot before it deletes the pod", async () => {
    const cluster = new OperatedCluster(1).apply("2.4.0");
    await run(cluster, {
      ask: () => Promise.resolve(/NOT AVAILABLE/.test(cluster.said.join()) ? "yes" : "no"),
    });
    assert.deepEqual(cluster.events, [SNAPSHOT, "delete 0", "key 0"]);
  });

  for (const [tag, more, replicas, warns] of [
    ["2.6.2", "", 3, true],
    ["latest", "", 3, true],
    ["2.6.2", "disable_standby_reads = true", 3, false],
    ["2.4.4", "", 3, false],
    ["2.6.2", "", 1, false],
  ] as const)
    it(`${warns ? "warns" : "does not warn"} of stale standby reads before it asks, with ${replicas} node(s) on OpenBao ${tag}${more && ` and ${more}`}`, async () => {
      const cluster = new OperatedCluster(replicas).apply(tag, { more });
      assert.equal(await run(cluster, { ask: () => Promise.resolve("no") }), EXIT.unexpected);
      assert.equal(/OLD\s+DATA[^]*disable_standby_reads = true/.test(cluster.said.join("\n")), warns);
    });

  describe("of a leader with a transit mount, to roll out disable_cache (F118),", () => {
    function rescued(): OperatedCluster {
      const cluster = new OperatedCluster().apply("2.4.0", { more: "disable_cache = true" });
      withTransitMount(cluster.fixture);
      return cluster;
    }
    const waiverUntil = (expires: string) => [
      { check: "transit-cache", reason: "The keys are stored", expires },
    ];
    const io: RestartIo = { ask: () => Promise.resolve("yes"), saveSnapshot: () => assert.fail() };

    it("is refused before the question, with the rescue and the waiver, unless that is still valid", async () => {
      for (const waivers of [[], waiverUntil("2020-01-01")]) {
        const cluster = rescued();
        const refused = restart(cluster.command({ waivers }), { ...io, ask: () => assert.fail() });
        await refuses(refused, "F118", /crypto\/[^]*NAME\/soft-delete-restore[^]*transit-cache/);
        assert.deepEqual(cluster.events, []);
      }
    });

    it("replaces every pod once the user has confirmed that the keys are stored", async () => {
      const cluster = rescued();
      const { input } = new StepFixture("restart-command").with({ replicas: 3, transitCacheWaived: true });
      cluster.overrides = { input };
      await restart(cluster.command({ waivers: waiverUntil("2999-01-01") }), io);
      assert.deepEqual(cluster.events, IN_TURN);
    });

    it("needs no waiver if the leader runs without the cache", async () => {
      const cluster = rescued();
      cluster.server(0).data!["GET /v1/sys/config/state/sanitized"] = { disable_cache: true };
      await run(cluster);
      assert.deepEqual(cluster.events, IN_TURN);
    });
  });

  /**
   * Limits the Service to the leader, as a killed run leaves it. Returns a function that tells whether it is
   * still limited.
   */
  function narrow(cluster: OperatedCluster): () => boolean {
    const { kube } = cluster.fixture;
    kube.put(`${NS}/services/openbao`, {
      metadata: { annotations: { "openbao-raft-migration/leader-only": "true" } },
      spec: { selector: { "openbao-active": "true" } },
    });
    return () => JSON.stringify(kube.peek(`${NS}/services/openbao`)).includes("openbao-active");
  }

  it("keeps a Service that a killed run has limited to the leader while it continues, and restores it after a failure", async () => {
    const cluster = upgraded();
    const isNarrowed = narrow(cluster);
    await assert.rejects(
      run(cluster, { ask: () => assert.fail(`narrowed: ${isNarrowed()}`) }),
      /narrowed: true/,
    );
    assert.equal(isNarrowed(), false);
  });

  for (const last of ["delete 1", "key 2", "step-down 0"])
    it(`restores the Service's selector, and changes no further server, if a signal arrives after ${EVENT_NAMES[last]}`, async () => {
      const cluster = new OperatedCluster().apply("2.4.0");
      const isNarrowed = narrow(cluster);
      const interruption = new AbortController();
      cluster.onEvent = (event) => event === last && interruption.abort();
      await assert.rejects(run(cluster, { signal: interruption.signal }), { name: "AbortError" });
      assert.deepEqual([isNarrowed(), cluster.events.at(-1)], [false, last]);
    });

  it("only restores a Service that was limited to the leader, and restarts nothing, if no pod is outdated", async () => {
    const cluster = new OperatedCluster();
    const isNarrowed = narrow(cluster);
    assert.equal(await run(cluster, { ask: () => assert.fail() }), EXIT.done);
    assert.equal(isNarrowed(), false);
    assert.deepEqual(cluster.events, []);
  });

  for (const answer of [undefined, "", "y"])
    it(`does nothing if the user gives ${answer === undefined ? "no answer" : `the answer "${answer}"`} instead of "yes"`, async () => {
      const cluster = upgraded();
      assert.equal(await run(cluster, { ask: () => Promise.resolve(answer) }), EXIT.unexpected);
      assert.deepEqual(cluster.events, []);
    });

  it("stops if a new pod does not catch up with the leader, and notices that even if no client writes", async () => {
    const cluster = new OperatedCluster().apply("2.4.0");
    const { servers } = cluster.fixture;
    servers["openbao-0"]!.onWrappedResponse = () => {
      if (cluster.events.includes("key 1")) servers["openbao-0"]!.applied = servers["openbao-2"]!.applied = 2;
    };
    await assert.rejects(run(cluster), /openbao-1 has applied index 1 of 2/);
    assert.deepEqual(cluster.events, ["delete 1", "key 1"]);
  });

  it("replaces no pod if the restore drill of the snapshot fails", async () => {
    const cluster = upgraded();
    await assert.rejects(run(cluster, { saveSnapshot: () => assert.fail("dead mount") }), /dead mount/);
    assert.deepEqual(cluster.events, []);
  });

  for (const last of IN_TURN.slice(0, -1))
    it(`continues without a second snapshot after a run that was interrupted after ${EVENT_NAMES[last]}`, async () => {
      const cluster = upgraded();
      const assertHeld = () =>
        cluster.events.includes(last) ? Promise.reject(new LeaseHeld("ended")) : Promise.resolve();
      cluster.overrides = { lease: { holder: "me", value: 1, assertHeld } };
      await assert.rejects(run(cluster), /ended/);
      cluster.overrides = {};
      assert.equal(await run(cluster), EXIT.done);
      assert.deepEqual(cluster.events, [SNAPSHOT, ...IN_TURN]);
    });

  it("stops at a pod that does not start again, and replaces that pod first once the values are reverted", async () => {
    const cluster = upgraded();
    cluster.onEvent = (event) => event === "delete 1" && cluster.failToPull(1);
    await refuses(run(cluster), "F43", /ImagePullBackOff/, /OpenBao is available/);
    await refuses(run(cluster), "F43");
    assert.deepEqual(cluster.events.splice(0), [SNAPSHOT, "delete 1"]);
    cluster.onEvent = () => undefined;
    await run(cluster.apply("2.4.0"));
    assert.deepEqual(cluster.events, IN_TURN);
  });

  it("does not even replace a pod that is down if it has lost the Lease", async () => {
    const cluster = new OperatedCluster().failToPull(2).apply("2.4.0");
    cluster.overrides = { lease: { holder: "me", value: 1, assertHeld: () => assert.fail("lost") } };
    await assert.rejects(run(cluster), /lost/);
    assert.deepEqual(cluster.events, []);
  });

  it("does not wait for a standby to become ready if the readiness probe passes only on the leader", async () => {
    const cluster = new OperatedCluster().apply("2.4.0");
    cluster.fixture.kube.put(`${NS}/services/openbao`, { spec: {} });
    const containers = [{ name: "openbao", readinessProbe: { httpGet: { path: "/v1/sys/health" } } }];
    const standby = { spec: { containers }, status: { conditions: [{ type: "Ready", status: "False" }] } };
    cluster.onEvent = (event) => event === "key 1" && cluster.fixture.patch(podPath(1), standby);
    await run(cluster);
    assert.deepEqual(cluster.events, IN_TURN);
  });

  it("does not delete a second pod while the first is not ready", async () => {
    const cluster = upgraded();
    const status = { conditions: [{ type: "Ready", status: "False" }] };
    cluster.onEvent = (event) => event === "key 1" && cluster.fixture.patch(podPath(1), { status });
    cluster.fixture.kube.put(`${NS}/services/openbao`, { spec: {} });
    await assert.rejects(run(cluster), /openbao-1 is not ready/);
    assert.equal(cluster.events.at(-1), "key 1");
  });

  it("stops before it deletes a pod if the StatefulSet's image changes during the run", async () => {
    const cluster = upgraded();
    cluster.onEvent = (event) => event === SNAPSHOT && cluster.apply("2.11.0");
    await refuses(run(cluster), "F111", /during this run/);
    assert.deepEqual(cluster.events, [SNAPSHOT]);
  });

  const rolling = { spec: { updateStrategy: { type: "RollingUpdate" } } };
  for (const [name, spoil, hazard] of [
    ["a downgrade", (one) => one.apply("2.3.9"), "F111"],
    ["a new seal", (one) => one.apply("2.4.0", { more: 'seal "transit" {}' }), "F111"],
    [
      "a StatefulSet with the update strategy RollingUpdate",
      (one) => one.fixture.patch(STATEFUL_SET, rolling),
      "F111",
    ],
    ["the old Helm values", (one) => one.apply("2.4.0", { storage: "file" }), "I4"],
    ["a migration that has not passed stage land", (one) => one.journal(["passed-verify", "done"]), "F72"],
    ["a cluster without a leader", (one) => one.setSealed(1, true).setSealed(2, true), "F70"],
    ["a revoked token", (one) => (one.server(0).token = "another"), "F27"],
    ["too few key shares", (one) => (one.server(0).seal["t"] = 3), "F24"],
  ] satisfies [string, (one: OperatedCluster) => unknown, string][])
    it(`refuses ${name} before it asks for confirmation`, async () => {
      const cluster = upgraded();
      spoil(cluster);
      await refuses(run(cluster, { ask: () => assert.fail() }), hazard);
      assert.deepEqual(cluster.events, []);
    });
});
