import assert from "node:assert/strict";
import { landPlan } from "../../../../components/checkout/landPlan.ts";
import { chartConfig } from "../../../../components/openbao/config/chartConfig.ts";
import { observedStage } from "../../../../components/gate/derived/progress.ts";
import { blocks } from "../../../../components/gate/report.ts";
import { stepsForConfig } from "../../../../components/run/plan.ts";
import { alertRules } from "../../../../components/stages/resources/alertRules.ts";
import { ReplicasStage } from "../../../../components/stages/replicasStage.ts";
import { soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import { recordResources } from "../../../support/program/recordResources.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  raftFixture,
  standaloneFixture,
} from "../../../support/fixtures/gateFixture.ts";

const config = configOf({
  stage: "land",
  replicas: 1,
  git: { checkout: "/platform", helmRelease: "hr.yaml" },
});

describe("a migration with replicas: 1", () => {
  it("has the same steps as with three nodes, except those for the followers", () => {
    const ids = stepsForConfig(config).map(({ id }) => id);
    const larger = stepsForConfig({ ...config, replicas: 3 }).map(({ id }) => id);
    assert.deepEqual(
      larger.filter((id) => !ids.includes(id)),
      ["follower-1", "follower-2", "rollback-set-aside-1", "rollback-set-aside-2"],
    );
  });

  it("writes the replica count 1 into the Helm values in stage replicas", async () => {
    const seen = await recordResources(true, () => new ReplicasStage("replicas", { config }));
    const { inputs } = seen.find(({ type }) => type.startsWith("kubernetes:"))!;
    assert.deepEqual(inputs["spec"], { values: { server: { ha: { replicas: 1 } } } });
  });

  it("lists three nodes in retry_join, so that adding replicas later needs no new server config", () => {
    const source = 'storage "file" {\n  path = "/data"\n}\nlistener "tcp" {\n  tls_disable = 1\n}\n';
    const text = String(chartConfig(source, {}, { release: "openbao", namespace: "openbao", replicas: 1 }));
    assert.deepEqual(text.match(/openbao-\d\.openbao-internal/g), [
      "openbao-0.openbao-internal",
      "openbao-1.openbao-internal",
      "openbao-2.openbao-internal",
    ]);
  });

  it("keeps OpenBao's exemption from the policy for minimum replicas in Git", () => {
    const git = { ...config.git!, replicaFloor: "floor.yaml" };
    assert.equal(landPlan(git, config, []).replicaFloor, undefined);
    assert.equal(landPlan(git, { ...config, replicas: 3 }, []).replicaFloor, "floor.yaml");
  });

  it("has no alerts about voters, but has the alert for a missing leader", () => {
    const { groups } = alertRules({ namespace: "openbao", release: "openbao", replicas: 1 });
    const alerts = groups.flatMap(({ rules }) => rules).map(({ alert }) => alert);
    assert.deepEqual(
      alerts.filter((alert) => alert.includes("Voter")),
      [],
    );
    assert.ok(alerts.includes("OpenBaoNoLeader"));
  });

  it("passes the gate on a single Kubernetes node, even if network policies close Raft's ports", async () => {
    const fixture = standaloneFixture();
    for (const node of ["node-1", "node-2"]) fixture.kube.drop(`/api/v1/nodes/${node}`);
    const settings = { ...config, git: undefined, stage: "verify" as const };
    const { report } = await fixture.gate(settings);
    assert.equal(blocks(report), false);
    assert.deepEqual(
      report.rows.filter(({ outcome }) => ["WARN", "LATER"].includes(outcome)).map(({ check }) => check.id),
      ["backup-off-volume", "one-node"],
    );
  });

  it("passes the gate when replicas is raised to 3 after stage land and the new followers are still sealed", async () => {
    const fixture = raftFixture();
    const steps = stepsForConfig(config).filter(({ stage }) => stage !== "rollback" && stage !== "cleanup");
    const done = steps.flatMap(({ id }) => [[id, "act"] as const, [id, "done"] as const]);
    fixture.kube.put(JOURNAL, journalOf(...done));
    fixture.servers["openbao-0"]!.peers = fixture.servers["openbao-0"]!.peers!.slice(0, 1);
    for (const pod of ["openbao-1", "openbao-2"]) {
      const server = fixture.servers[pod]!;
      Object.assign(server, { health: 501, seal: { ...server.seal, initialized: false, sealed: true } });
    }
    const { report } = await fixture.gate(configOf({ stage: "land", replicas: 3 }));
    const stopped = report.rows.filter(({ outcome }) => ["FAIL", "UNKNOWN"].includes(outcome));
    assert.deepEqual(
      stopped.map(({ check, judgement }) => `${check.id}: ${judgement.found}`),
      [],
    );
  });

  it("counts stage replicas as done with one Raft voter, unlike a migration with replicas: 3", async () => {
    const fixture = soleRaftFixture();
    assert.equal(observedStage(await fixture.readState(config)), "replicas");
    assert.equal(observedStage(await fixture.readState({ ...config, replicas: 3 })), "cutover");
  });
});
