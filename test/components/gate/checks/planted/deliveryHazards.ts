import { helmFixture, RELEASE, STATEFUL_SET } from "../../../../support/fixtures/gateFixture.ts";
import { OF_THE_RELEASE } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const deliveryHazards: readonly PlantedHazard[] = [
  {
    check: "delivery-fits",
    title: "a release that plain Helm installed, although the config says delivery flux (I1)",
    fixture: helmFixture,
    plant: () => undefined,
    found: /Helm itself installed the release \(revision 3, deployed\)/,
    beside: ["helm-release-exists", ...OF_THE_RELEASE],
  },
  {
    check: "delivery-fits",
    title: "a server that a HelmRelease installed, although the config says delivery helm (I38)",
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
    // That check needs Helm, which does not run in a unit test.
    beside: ["helm-renders-same"],
  },
  {
    check: "delivery-fits",
    title: "that another HelmRelease than the configured one installs the server (I1)",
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
    check: "chart-around-openbao",
    title: "server values that are nested under the name of a chart dependency (I4)",
    plant: (fixture) => {
      const { server } = fixture.kube.peek<{ spec: { values: { server: object } } }>(RELEASE)!.spec.values;
      fixture.patch(RELEASE, { spec: { values: { server: null, openbao: { server } } } });
    },
    found: /^the server's values are at spec\.values\.openbao\.server$/,
    beside: ["server-config"],
  },
  {
    check: "chart-around-openbao",
    title: "an umbrella chart that contains the official chart as a dependency (I4)",
    plant: (fixture) => {
      const history = [{ chartName: "platform-bao", chartVersion: "1.2.0", status: "deployed" }];
      fixture.patch(RELEASE, { status: { history } });
      const labels = { "helm.sh/chart": "openbao-0.29.2" };
      fixture.patch(STATEFUL_SET, { spec: { template: { metadata: { labels } } } });
    },
    found: /^the installed chart is platform-bao-1\.2\.0, which contains openbao-0\.29\.2 as a dependency$/,
  },
];
