import { managedBy } from "../../../../support/fakes/fakeFields";
import { RELEASE, STATEFUL_SET } from "../../../../support/fixtures/gateFixture";
import type { PlantedHazard } from "./plantedHazard";

export const fieldHazards: readonly PlantedHazard[] = [
  {
    check: "field-owners",
    title: "a writer that nobody pauses (I1)",
    plant: (fixture) => {
      const path = ["spec", "values", "server", "standalone", "enabled"];
      const managedFields = [managedBy("argocd-controller", "Apply", "2026-11-24T08:00:00Z", [path])];
      return fixture.patch(RELEASE, { metadata: { managedFields } });
    },
    found: /server\.standalone\.enabled by argocd-controller \(Apply, 2026-11-24T08:00:00Z\)$/,
  },
  {
    check: "resumed-by-git",
    title: "a HelmRelease that Git un-suspends by itself (F69)",
    plant: (fixture) => {
      const fields = [
        managedBy("kustomize-controller", "Apply", "2026-11-24T08:00:00Z", [["spec", "suspend"]]),
      ];
      return fixture.patch(RELEASE, { metadata: { managedFields: fields }, spec: { suspend: false } });
    },
    found: /^Git sets spec\.suspend: false on the HelmRelease$/,
  },
  {
    check: "restart-controller",
    title: "Reloader on a StatefulSet with rolling updates (I4)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        metadata: { annotations: { "reloader.stakater.com/auto": "true" } },
        spec: { updateStrategy: { type: "RollingUpdate" } },
      }),
    found: /watched by Reloader, and has updateStrategy RollingUpdate$/,
    beside: ["update-on-delete"],
  },
];
