import { OUR_LABELS } from "../../../../../components/cluster/fieldOwners.ts";
import {
  NS,
  openPolicy,
  POLICIES,
  raftFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { template } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const CNP = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies";
const ZONE = "topology.kubernetes.io/zone";
/** Requires the servers to be in different zones, and labels the nodes with these zones. */
const zoned = (fixture: GateFixture, ...zones: readonly (string | undefined)[]) => {
  zones.forEach((zone, n) => {
    if (zone !== undefined)
      fixture.patch(`/api/v1/nodes/node-${n}`, { metadata: { labels: { [ZONE]: zone } } });
  });
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: ZONE }] };
  return fixture.patch(STATEFUL_SET, { spec: { template: { spec: { affinity: { podAntiAffinity } } } } });
};
const SLICE = "/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/openbao-active-x";
const headless = (fixture: GateFixture, spec: object) =>
  fixture.patch(`${NS}/services/openbao-internal`, { spec });

export const networkHazards: readonly PlantedHazard[] = [
  {
    check: "servers-apart",
    title: "a node affinity that replaces the chart's anti-affinity (I42)",
    plant: (fixture) => {
      const matchFields = [{ key: "metadata.name", operator: "In", values: ["node-0"] }];
      const nodeAffinity = {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] },
      };
      fixture.patch(STATEFUL_SET, template({ affinity: { podAntiAffinity: null, nodeAffinity } }));
    },
    found: /all 3 servers would run on the same node, node-0/,
  },
  {
    check: "servers-apart",
    title: "two nodes for three servers without anti-affinity (I42)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, template({ affinity: null })).kube.drop("/api/v1/nodes/node-2"),
    found: /only node-0, node-1 can run them/,
  },
  {
    check: "servers-apart",
    title:
      "servers that may share a node because they have no anti-affinity, although there are enough nodes (I42)",
    plant: (fixture) => fixture.patch(STATEFUL_SET, template({ affinity: null })),
    found: /may run on the same node/,
  },
  {
    check: "nodes-for-replicas",
    title: "a cordoned node that leaves too few nodes for the servers (I42)",
    plant: (fixture) => fixture.patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } }),
    found: /2 of 3 nodes can run a server/,
  },
  {
    check: "nodes-for-replicas",
    title: "a tainted node that leaves too few nodes for the servers (I42)",
    plant: (fixture) =>
      fixture.patch("/api/v1/nodes/node-1", { spec: { taints: [{ key: "gpu", effect: "NoSchedule" }] } }),
    found: /2 of 3 nodes can run a server/,
  },
  {
    check: "nodes-for-replicas",
    title: "only two zones for three servers that must be in different zones (I42)",
    plant: (fixture) => zoned(fixture, "a", "b", "b"),
    found: /3 of 3 nodes can run a server, with 2 values of topology\.kubernetes\.io\/zone/,
  },
  {
    check: "nodes-for-replicas",
    title: "a node without a zone label, when the servers must be in different zones (I42)",
    plant: (fixture) => zoned(fixture, "a", "b", undefined),
    found: /2 values of .*; without that label: node-2/,
  },
  {
    check: "raft-ports",
    title: "that the policy for ports 8200 and 8201 was deleted after the migration (F46)",
    fixture: raftFixture,
    plant: ({ kube }) => kube.drop(`${POLICIES}/openbao-raft`),
    found: /ingress 8200 .*egress 8201/,
  },
  {
    check: "raft-policy-alone",
    title: "that openbao-raft is the only NetworkPolicy left, and so blocks all clients (F46)",
    plant: (fixture) => openPolicy(fixture).kube.drop(`${POLICIES}/default-deny`),
    found: /^NetworkPolicy openbao-raft is the only policy that restricts: ingress, egress$/,
  },
  {
    check: "policy-labels",
    title: "pods that lack a label by which the policy for Raft selects them (F46)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { template: { metadata: { labels: { "app.kubernetes.io/name": null } } } },
      }),
    found: /^no app\.kubernetes\.io\/name$/,
  },
  {
    check: "cilium-isolates",
    title: "an existing CiliumNetworkPolicy named openbao-raft that opens port 8201 but not 8200 (H4)",
    plant: (fixture) =>
      openPolicy(fixture).kube.put(`${CNP}/openbao-raft`, {
        metadata: { labels: { ...OUR_LABELS } },
        spec: {
          endpointSelector: {},
          ingress: [
            {
              fromEndpoints: [{ matchLabels: { "app.kubernetes.io/name": "openbao" } }],
              toPorts: [{ ports: [{ port: "8201", protocol: "TCP" }] }],
            },
          ],
        },
      }),
    found: /^closed although CiliumNetworkPolicy openbao-raft exists: ingress 8200/,
  },
  {
    check: "headless-service",
    title: "a headless Service that does not publish pods that are not ready (F49)",
    plant: (fixture) =>
      fixture.patch(`${NS}/services/openbao-internal`, { spec: { publishNotReadyAddresses: false } }),
    found: /does not publish pods/,
  },
  {
    check: "headless-service",
    title: "an internal Service that has a cluster IP instead of being headless (F49)",
    plant: (fixture) => headless(fixture, { clusterIP: "10.96.0.9" }),
    found: /^the Service has a cluster IP$/,
  },
  {
    check: "headless-service",
    title: "that the headless Service is missing (F49)",
    plant: ({ kube }) => kube.drop(`${NS}/services/openbao-internal`),
    found: /^no Service "openbao-internal"$/,
  },
  {
    check: "active-service",
    title: "an active Service without a pod behind it (I9)",
    fixture: raftFixture,
    plant: ({ kube }) =>
      kube.drop("/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/openbao-active-x"),
    found: /0 behind openbao-active/,
  },
  {
    check: "active-service",
    title: "two pods behind the active Service (I9)",
    fixture: raftFixture,
    plant: (fixture) =>
      fixture.patch(SLICE, {
        endpoints: [{ targetRef: { name: "openbao-0" } }, { targetRef: { name: "openbao-1" } }],
      }),
    found: /^2 behind openbao-active$/,
  },
  {
    check: "host-network",
    title: "pods on the host's network",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, template({ hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" })),
    found: /hostNetwork/,
  },
];
