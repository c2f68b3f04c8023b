import assert from "node:assert/strict";
import { alertRules } from "../../../../components/stages/resources/alertRules";
import { alertChecks } from "../../../../components/gate/checks/cluster/alertChecks";
import { configOf, standaloneFixture } from "../../../support/fixtures/gateFixture";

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

  it("uses the maximum of a pod's unsealed gauges, because an unsealed OpenBao 2.4.0 still exports its old 0", () => {
    assert.equal(
      expr("OpenBaoSealed"),
      'max by (namespace, pod) (vault_core_unsealed{namespace="vault",pod=~"bao-[0-9]+"}) == 0',
    );
  });

  it("detects a missing leader by comparing with the last day, because the chart has only the active server scraped", () => {
    const active = 'vault_core_active{namespace="vault",pod=~"bao-[0-9]+"}';
    assert.equal(
      expr("OpenBaoNoLeader"),
      `max by (namespace) (max_over_time(${active}[1d])) == 1 unless max by (namespace) (${active}) == 1`,
    );
  });

  it("compares the leader's count of Raft peers with the configured replicas", () => {
    const pods = '{namespace="vault",pod=~"bao-[0-9]+"}';
    assert.equal(
      expr("OpenBaoVoterLost"),
      `max by (namespace) (vault_raft_peers${pods} and on (namespace, pod) (max by (namespace, pod) (vault_core_active${pods}) == 1)) < 5`,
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

describe("gate check alert-rules", () => {
  const judge = async (enabled: boolean, served: boolean) => {
    const fixture = standaloneFixture();
    if (served) fixture.kube.serve("/apis/monitoring.coreos.com/v1/namespaces/openbao/prometheusrules");
    const config = configOf({ alerts: { enabled } });
    return alertChecks[0]!.judge(await fixture.readState(config), config).verdict;
  };

  it("passes if the cluster has the kind PrometheusRule, fails if not, and does not apply if alerts are off", async () => {
    assert.equal(await judge(true, true), "pass");
    assert.equal(await judge(true, false), "fail");
    assert.equal(await judge(false, false), "not-applicable");
  });
});
