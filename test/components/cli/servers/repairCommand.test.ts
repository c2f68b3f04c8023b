import assert from "node:assert/strict";
import { repair } from "../../../../components/cli/servers/repairCommand.ts";
import { own } from "../../../../components/config/commands.ts";
import { diagnose } from "../../../../components/gate/diagnosis/diagnosis.ts";
import { EXIT } from "../../../../components/steps/runStep.ts";
import { STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { refuses } from "../../../support/refuses.ts";
import { LANDED, OperatedCluster, podPath } from "./operatedCluster.ts";

const VERIFIED = ["pause", "unseal-0", "follower-1", "follower-2", "passed-verify"].map(
  (step) => [step, "done"] as const,
);

/**
 * Returns a cluster of three voters before stage land, which somebody's Helm values have scaled down to one
 * pod.
 */
function overwritten(storage = "file", tag = "2.4.0"): OperatedCluster {
  const cluster = new OperatedCluster().journal(...VERIFIED).apply(tag, { storage });
  const managedFields = [
    { manager: "pipeline", operation: "Update", time: "2026-01-02T00:00:00Z", fieldsV1: { "f:spec": {} } },
  ];
  cluster.fixture.patch(STATEFUL_SET, { metadata: { managedFields }, spec: { replicas: 1 } });
  for (const n of [1, 2]) cluster.setSealed(n, true).fixture.kube.drop(podPath(n));
  return cluster;
}

/**
 * Returns a cluster of three voters that has the Raft values again, but in which two servers are still
 * sealed.
 */
function withValuesApplied(): OperatedCluster {
  const cluster = new OperatedCluster()
    .journal(...VERIFIED)
    .start(1)
    .start(2);
  const env = [{ name: "BAO_RAFT_NODE_ID" }];
  const spec = { containers: [{ name: "openbao", image: "quay.io/openbao/openbao:2.4.0", env }] };
  cluster.fixture.patch(STATEFUL_SET, { spec: { template: { spec } } }).patch(podPath(0), { spec });
  return cluster;
}

async function diagnosisOf(cluster: OperatedCluster, delivery = "flux") {
  const command = cluster.command({ delivery });
  return diagnose(await command.readFacts(), command.config);
}

describe("the diagnosis of old Helm values that were applied before stage land", () => {
  for (const delivery of ["flux", "helm", "argocd", "external"])
    for (const storage of ["file", "raft"])
      it(`names who applied them and advises only the command repair, with delivery ${delivery} and applied values that select ${storage} storage`, async () => {
        const { state, served, cause, remedy } = await diagnosisOf(overwritten(storage), delivery);
        const commands = remedy.filter((part) => typeof part !== "string");
        assert.deepEqual([state, served, commands], ["old-values", false, [own("repair")]]);
        assert.match(cause, /^pipeline \(Update, 2026-01-02.* left 1 of 3 Raft voters$/);
      });

  describe("if only the first of two new followers has joined", () => {
    const joined = [...VERIFIED.slice(0, 3), ["follower-2", "act"], ["follower-2", "refused"]] as const;

    it("is not made if the first server leads alone, because the program itself has removed the failed followers", async () => {
      const cluster = overwritten("raft").journal(...joined);
      Object.assign(cluster.server(0), { isLeader: true, health: 200 });
      const { state, served } = await diagnosisOf(cluster);
      assert.notEqual(state, "old-values");
      assert.equal(served, true);
    });

    it("is not made if the first server is sealed", async () => {
      const cluster = overwritten("raft").journal(...joined);
      assert.equal((await diagnosisOf(cluster.setSealed(0, true))).state, "sealed");
    });

    it("is made if Raft has no quorum without that follower", async () => {
      assert.match(
        (await diagnosisOf(overwritten("raft").journal(...joined))).cause,
        /left 1 of 2 Raft voters$/,
      );
    });
  });

  it("is not made during a rollback, which applies the old values on purpose", async () => {
    const cluster = overwritten().journal(...VERIFIED, ["rollback-begin", "act"]);
    assert.notEqual((await diagnosisOf(cluster)).state, "old-values");
  });
});

describe("the command repair", () => {
  async function changesNothing(cluster: OperatedCluster, hazard: string, why: RegExp): Promise<void> {
    await refuses(repair(cluster.command()), hazard, why);
    assert.deepEqual([cluster.fixture.kube.writes, cluster.events], [[], []]);
  }

  it("refuses to run after stage land", () =>
    changesNothing(overwritten().journal(...LANDED), "F72", /until stage land/));

  it("refuses to start the followers on another OpenBao version", () =>
    changesNothing(overwritten("file", "2.6.2"), "F53", /Revert the change/));

  it("refuses to run if somebody has rolled the server back to file storage by hand", () => {
    const cluster = overwritten();
    cluster.server(0).seal["storage_type"] = "file";
    return changesNothing(cluster, "I1", /old store again/);
  });

  it("only unseals the servers if an interrupted run has already applied the Raft values", async () => {
    const cluster = withValuesApplied();
    assert.equal(await repair(cluster.command()), EXIT.done);
    assert.deepEqual(cluster.events, ["key 1", "key 2"]);
  });

  it("changes nothing if it has lost the Lease", async () => {
    const cluster = withValuesApplied();
    cluster.overrides = { lease: { holder: "me", value: 1, assertHeld: () => assert.fail("lost") } };
    await assert.rejects(repair(cluster.command()), /lost/);
    assert.deepEqual([cluster.fixture.kube.writes, cluster.events], [[], []]);
  });
});
