import { POLICIES } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const policyHazards: readonly PlantedHazard[] = [
  {
    check: "server-egress",
    title: "a NetworkPolicy that lets the servers reach DNS, but not the API server (I10)",
    plant: (fixture) =>
      fixture.patch(`${POLICIES}/default-deny`, {
        spec: { egress: [{ ports: [{ port: 53, protocol: "UDP" }] }] },
      }),
    found:
      /^no rule lets openbao-0, openbao-1, openbao-2 reach the API server\. .* NetworkPolicy default-deny$/,
  },
  {
    check: "cilium-deny",
    title: "a Cilium deny rule for Raft's port 8201 (F44)",
    plant: ({ kube }) =>
      kube.put("/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies/x", {
        spec: { endpointSelector: {}, ingressDeny: [{ toPorts: [{ ports: [{ port: "8201" }] }] }] },
      }),
    found: /CiliumNetworkPolicy x/,
  },
  {
    check: "policies-per-pod",
    title: "a NetworkPolicy that closes Raft's port on the first server only (F46)",
    plant: ({ kube }) =>
      kube.drop(`${POLICIES}/default-deny`).put(`${POLICIES}/first`, {
        spec: {
          podSelector: { matchLabels: { "statefulset.kubernetes.io/pod-name": "openbao-0" } },
          ingress: [{ ports: [{ port: 8200 }] }],
        },
      }),
    found: /^NetworkPolicy first closes ingress 8201 of openbao-0$/,
  },
];
