import { REVISION_ANNOTATION } from "../../../../../components/release/helm/plainHelmRelease.ts";
import { pauseSecretPath } from "../../../../../components/release/pause/pauseSecret.ts";
import { helmFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const helmHazards: readonly PlantedHazard[] = [
  {
    check: "no-other-upgrade",
    title: "that somebody else has run helm upgrade since the pause (F53)",
    config: { delivery: "helm" },
    fixture: helmFixture,
    plant: ({ kube }) =>
      kube.put(pauseSecretPath("openbao"), { metadata: { annotations: { [REVISION_ANNOTATION]: "2" } } }),
    found: /somebody else upgraded the Helm release: revision 3 \(deployed\)/,
    // That check needs Helm, which does not run in a unit test.
    beside: ["helm-renders-same"],
  },
  {
    check: "helm-renders-same",
    title: "a chart with subcharts, which Helm does not record (F54)",
    config: { delivery: "helm" },
    fixture: () => helmFixture({ dependencies: ["common"] }),
    plant: () => undefined,
    found: /subcharts \(common\)/,
    beside: ["delivery-fits"],
  },
];
