import { APPLICATION, application, externalSource } from "../../../../support/fixtures/externalFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const ARGO = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications";
const OWNED_BY_SET = { ownerReferences: [{ kind: "ApplicationSet", name: "platform" }] };

export const argoHazards: readonly PlantedHazard[] = [
  {
    check: "argo-applications",
    title: "an Argo CD Application that automatically syncs OpenBao's namespace (F53)",
    plant: ({ kube }) =>
      kube.put(`${ARGO}/openbao`, {
        metadata: { namespace: "argocd" },
        spec: { destination: { namespace: "openbao" }, syncPolicy: { automated: { selfHeal: true } } },
      }),
    found: /^argocd\/openbao$/,
  },
  {
    check: "argo-applications",
    title:
      "an ApplicationSet's Application that has another destination, but manages objects in OpenBao's namespace (I38)",
    plant: ({ kube }) =>
      kube.put(`${ARGO}/all`, {
        metadata: { namespace: "argocd", ...OWNED_BY_SET },
        spec: { destination: { namespace: "default" }, syncPolicy: { automated: {} } },
        status: { resources: [{ kind: "HelmRelease", namespace: "openbao" }] },
      }),
    found: /argocd\/all \(ApplicationSet platform would turn the sync on again/,
  },
  {
    check: "argo-sync",
    title:
      "an ApplicationSet that would switch the automatic sync on again while the server is stopped (F53)",
    config: { delivery: "external" },
    fixture: externalSource,
    plant: ({ kube }) => kube.put(APPLICATION, application({ automated: {} }, OWNED_BY_SET)),
    // That check warns that Argo CD keeps no Helm record to compare with.
    beside: ["live-edits"],
    found: /ApplicationSet argocd\/platform would turn the automated sync of argocd\/openbao on again/,
  },
];
