import { POLICIES, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export function plantRule(fixture: GateFixture, labels: object = {}): GateFixture {
  const path = "/apis/monitoring.coreos.com/v1/namespaces/openbao/prometheusrules/openbao-raft";
  fixture.kube.put(path, { metadata: { labels: { ...labels } }, spec: { groups: [] } });
  return fixture;
}

export const nameHazards: readonly PlantedHazard[] = [
  {
    check: "policy-name-free",
    title: "a NetworkPolicy of the user's with the name openbao-raft (F5)",
    plant: ({ kube }) =>
      kube.put(`${POLICIES}/openbao-raft`, {
        spec: { podSelector: {}, ingress: [{ ports: [{ port: 9102 }] }] },
      }),
    found: /^the NetworkPolicy openbao-raft was not created by this program$/,
    remedy: /name: openbao-raft-[0-9a-f]{8}[^]*port: 9102[^]*delete networkpolicy openbao-raft /,
  },
  {
    check: "alert-name-free",
    title: "a PrometheusRule of the user's with the name of this program's (I34)",
    config: { alerts: { enabled: true } },
    plant: plantRule,
    found: /^the PrometheusRule openbao-raft was not created by this program$/,
    beside: ["alert-rules"],
  },
];
