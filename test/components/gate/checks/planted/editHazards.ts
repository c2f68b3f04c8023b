import { NS } from "../../../../support/fixtures/gateFixture";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease";
import type { PlantedHazard } from "./plantedHazard";

const manifest =
  "{ apiVersion: v1, kind: Service, metadata: { name: openbao-ui }, spec: { type: ClusterIP } }";

export const editHazards: readonly PlantedHazard[] = [
  {
    check: "live-edits",
    title: "a Service that was patched to NodePort (F102)",
    plant: ({ kube }) =>
      kube
        .put(revisionPath(3), releaseSecret({ revision: 3, manifest }))
        .put(`${NS}/services/openbao-ui`, { spec: { type: "NodePort", ports: [{ nodePort: 30820 }] } }),
    beside: ["sealed-traffic"],
    found: /Service openbao-ui: spec\.type is NodePort, and would become ClusterIP/,
    remedy: /serviceType: NodePort\n\s+serviceNodePort: 30820/,
  },
];
