import { PIN_KEY } from "../../../../../components/release/argocd/pinnedRelease.ts";
import { pauseSecretPath, secretData } from "../../../../../components/release/pause/pauseSecret.ts";
import { APPLICATION } from "../../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../../support/fixtures/argocdFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const ARGO = "/apis/argoproj.io/v1alpha1/namespaces/argocd";
const BY_ARGO_CD = { config: { delivery: "argocd" }, fixture: argocdSource };

export const applicationHazards: readonly PlantedHazard[] = [
  {
    ...BY_ARGO_CD,
    check: "application-parent",
    title: "an ApplicationSet that would switch the automatic sync on again (F53)",
    plant: ({ kube }) =>
      kube.patch(APPLICATION, {
        metadata: { ownerReferences: [{ kind: "ApplicationSet", name: "platform" }] },
      }),
    found: /^ApplicationSet argocd\/platform would switch the automatic sync of .* argocd\/openbao on again$/,
  },
  {
    ...BY_ARGO_CD,
    check: "application-parameters",
    title: "a Helm parameter in the Application that overrides server.ha.enabled (F107)",
    plant: ({ kube }) => {
      const parameters = ["openbao.server.ha.enabled", "openbao.server.image.tag"].map((name) => ({ name }));
      kube.patch(APPLICATION, { spec: { source: { helm: { parameters } } } });
    },
    found: /^the parameter openbao\.server\.ha\.enabled$/,
  },
  {
    ...BY_ARGO_CD,
    check: "application-synced",
    title: "a change of the StatefulSet that Argo CD has not synced (F108)",
    plant: ({ kube }) => {
      const set = { group: "apps", kind: "StatefulSet", namespace: "openbao", name: "openbao" };
      kube.patch(APPLICATION, { status: { resources: [{ ...set, status: "OutOfSync" }] } });
    },
    found: /^StatefulSet openbao is not Synced$/,
  },
  {
    ...BY_ARGO_CD,
    check: "application-windows",
    title: "an Argo CD deny window that also blocks manual syncs (F109)",
    plant: ({ kube }) => {
      const window = { kind: "deny", duration: "8h", applications: ["open*"] };
      const syncWindows = [
        { ...window, schedule: "0 22 * * *" },
        { ...window, schedule: "0 1 * * *", manualSync: true },
        { ...window, schedule: "0 2 * * *", applications: ["other"] },
        { ...window, schedule: "0 3 * * *", namespaces: ["other"], andOperator: true },
      ];
      kube.put(`${ARGO}/appprojects/default`, { spec: { syncWindows } });
    },
    found: /^the deny window "0 22 \* \* \*" of AppProject default$/,
  },
  {
    ...BY_ARGO_CD,
    check: "application-paused",
    title: "that somebody has switched Argo CD's automatic sync on again during the pause (F53)",
    plant: ({ kube }) =>
      kube.put(pauseSecretPath("openbao"), {
        data: secretData(PIN_KEY, {
          path: APPLICATION,
          values: {},
          sources: [{}],
          chartSource: 0,
          valuePaths: [[]],
        }),
      }),
    found: /^somebody switched the automatic sync of .* on again/,
  },
];
