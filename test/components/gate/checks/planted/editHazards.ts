import { NS, RELEASE } from "../../../../support/fixtures/gateFixture.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const manifest =
  "{ apiVersion: v1, kind: Service, metadata: { name: openbao-ui }, spec: { type: ClusterIP } }";
const statefulSet =
  "{ apiVersion: apps/v1, kind: StatefulSet, metadata: { name: openbao }, spec: { replicas: 1 } }";

export const editHazards: readonly PlantedHazard[] = [
  {
    check: "live-edits",
    title: "a Service that somebody changed to NodePort outside of Helm (F102)",
    plant: ({ kube }) =>
      kube
        .put(revisionPath(3), releaseSecret({ revision: 3, manifest }))
        .put(`${NS}/services/openbao-ui`, { spec: { type: "NodePort", ports: [{ nodePort: 30820 }] } }),
    beside: ["sealed-traffic"],
    found: /Service openbao-ui: spec\.type is NodePort, and would become ClusterIP/,
    remedy: /serviceType: NodePort\n\s+serviceNodePort: 30820/,
  },
  {
    check: "live-edits",
    title: "a post-renderer that keeps the StatefulSet at one replica (F102)",
    plant: (fixture) => {
      const patches = [{ patch: statefulSet }];
      fixture.patch(RELEASE, { spec: { postRenderers: [{ kustomize: { patches } }] } });
      fixture.kube.put(revisionPath(3), releaseSecret({ revision: 3, manifest: statefulSet }));
    },
    found: /postRenderers\[0\].* gives StatefulSet openbao 1 replica, expected 3/,
    remedy: /Remove that change from the post-renderer/,
  },
];
