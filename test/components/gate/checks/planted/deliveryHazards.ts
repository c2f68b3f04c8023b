import { REVISION_ANNOTATION } from "../../../../../components/release/helm/plainHelmRelease";
import { helmFixture, STATEFUL_SET } from "../../../../support/fixtures/gateFixture";
import { OF_THE_RELEASE } from "./hazardParts";
import type { PlantedHazard } from "./plantedHazard";
import { pauseSecretPath } from "../../../../../components/release/pause/pauseSecret";

export const deliveryHazards: readonly PlantedHazard[] = [
  {
    check: "delivery-fits",
    title: "a Helm release where the config says Flux (I1)",
    fixture: helmFixture,
    plant: () => undefined,
    found: /Helm itself installed the release \(revision 3, deployed\)/,
    beside: ["helm-release-exists", ...OF_THE_RELEASE],
  },
  {
    check: "delivery-fits",
    title: "a HelmRelease of another name where the config says Helm (I38)",
    config: { delivery: "helm" },
    fixture: helmFixture,
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        metadata: {
          labels: {
            "helm.toolkit.fluxcd.io/name": "vault",
            "helm.toolkit.fluxcd.io/namespace": "flux-system",
          },
        },
      }),
    found: /HelmRelease flux-system\/vault installs the server/,
    // No Helm runs in a unit test.
    beside: ["helm-renders-same"],
  },
  {
    check: "delivery-fits",
    title: "a HelmRelease of another name that applies the server, beside the one of the config (I1)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        metadata: {
          labels: {
            "helm.toolkit.fluxcd.io/name": "vault",
            "helm.toolkit.fluxcd.io/namespace": "flux-system",
          },
        },
      }),
    found: /HelmRelease flux-system\/vault installs the server, and not openbao\/openbao/,
  },
  {
    check: "no-other-upgrade",
    title: "somebody's helm upgrade since the pause (F53)",
    config: { delivery: "helm" },
    fixture: helmFixture,
    plant: ({ kube }) =>
      kube.put(pauseSecretPath("openbao"), { metadata: { annotations: { [REVISION_ANNOTATION]: "2" } } }),
    found: /somebody else upgraded the Helm release: revision 3 \(deployed\)/,
    // No Helm runs in a unit test.
    beside: ["helm-renders-same"],
  },
  {
    check: "helm-renders-same",
    title: "a chart with subcharts, which Helm does not record (F54)",
    config: { delivery: "helm" },
    fixture: () => helmFixture({ dependencies: ["common"] }),
    plant: () => undefined,
    found: /subcharts \(common\)/,
  },
];
