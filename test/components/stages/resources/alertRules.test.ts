import assert from "node:assert/strict";
import { alertRules } from "../../../../components/stages/resources/alertRules.ts";

const rules = alertRules({ namespace: "vault", release: "bao", replicas: 5 }).groups.flatMap(
  (group) => group.rules,
);
const expr = (alert: string): string => rules.find((one) => one.alert === alert)!.expr;

describe("the PrometheusRule of stage verify", () => {
  it("alerts if the data or audit volume of any node is nearly full (I34, F34, F35)", () => {
    const claims = '{namespace="vault",persistentvolumeclaim=~"(data|audit)-bao-[0-9]+"}';
    assert.equal(
      expr("OpenBaoVolumeNearlyFull"),
      `kubelet_volume_stats_available_bytes${claims} / kubelet_volume_stats_capacity_bytes${claims} < 0.1`,
    );
  });

  it("treats a server as sealed unless it reports vault_core_unsealed = 1, because a sealed server's gauge expires and it refuses a token", () => {
    const pods = '{namespace="vault",pod=~"bao-[0-9]+"}';
    assert.equal(
      expr("OpenBaoSealed"),
      `max by (namespace, pod) (up${pods} and on (namespace, job) max_over_time(vault_core_unsealed${pods}[1d])) unless max by (namespace, pod) (vault_core_unsealed${pods}) == 1`,
    );
  });

  it("detects a missing leader by comparing with the last day, because the chart has only the active server scraped", () => {
    const active = 'vault_core_active{namespace="vault",pod=~"bao-[0-9]+"}';
    assert.equal(
      expr("OpenBaoNoLeader"),
      `max by (namespace) (max_over_time(${active}[1d])) == 1 unless max by (namespace) (${active}) == 1`,
    );
  });

  it("compares both the leader's count of Raft peers, which expires, and autopilot's nodes with the configured replicas", () => {
    const pods = '{namespace="vault",pod=~"bao-[0-9]+"}';
    const onLeader = `${pods} and on (namespace, pod) (max by (namespace, pod) (vault_core_active${pods}) == 1)`;
    assert.equal(
      expr("OpenBaoVoterLost"),
      `max by (namespace) (vault_raft_peers${onLeader}) < 5 or count by (namespace) (max by (namespace, node_id) (vault_autopilot_node_healthy${onLeader})) < 5`,
    );
  });

  it("has the seven expected alerts, each limited to the namespace and with a duration, a summary and a description", () => {
    assert.deepEqual(
      rules.map(({ alert }) => alert),
      [
        "OpenBaoVolumeFilling",
        "OpenBaoVolumeNearlyFull",
        "OpenBaoSealed",
        "OpenBaoNoLeader",
        "OpenBaoVoterUnhealthy",
        "OpenBaoVoterLost",
        "OpenBaoMetricsAbsent",
      ],
    );
    for (const rule of rules) {
      assert.ok(rule.expr.includes('namespace="vault"'), rule.alert);
      assert.match(rule.for, /^\d+m$/);
      assert.ok(rule.annotations.summary !== "" && rule.annotations.description !== "");
    }
  });
});
