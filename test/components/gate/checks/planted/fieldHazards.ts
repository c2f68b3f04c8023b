import { managedBy } from "../../../../support/fakes/fakeFields.ts";
import { RELEASE } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { KubeError } from "../../../../../components/cluster/kubeTransport.ts";

export const fieldHazards: readonly PlantedHazard[] = [
  {
    check: "field-owners",
    title: "a field manager of the HelmRelease's values that the migration does not pause (I1)",
    plant: (fixture) => {
      const path = ["spec", "values", "server", "standalone", "enabled"];
      const managedFields = [managedBy("argocd-controller", "Apply", "2026-11-24T08:00:00Z", [path])];
      return fixture.patch(RELEASE, { metadata: { managedFields } });
    },
    found: /server\.standalone\.enabled by argocd-controller \(Apply, 2026-11-24T08:00:00Z\)$/,
  },
  {
    check: "resumed-by-git",
    title: "a HelmRelease for which Git sets spec.suspend: false, which would undo the pause (F69)",
    plant: (fixture) => {
      const fields = [
        managedBy("kustomize-controller", "Apply", "2026-11-24T08:00:00Z", [["spec", "suspend"]]),
      ];
      return fixture.patch(RELEASE, { metadata: { managedFields: fields }, spec: { suspend: false } });
    },
    found: /^Git sets spec\.suspend: false on the HelmRelease$/,
  },
  {
    check: "pause-admitted",
    title: "a mutating policy that turns Flux's remediation back on at every write of the HelmRelease (F54)",
    plant: ({ kube }) =>
      kube.answer("mergePatch", RELEASE, () => ({
        spec: { suspend: true, upgrade: { remediation: { retries: 3, remediateLastFailure: true } } },
      })),
    found:
      /^HelmRelease openbao: .*spec\.upgrade\.remediation of the HelmRelease stays {"retries":3,"remediateLastFailure":true}/,
    remedy: /exclude\.any[^]*- HelmRelease[^]*spec\.matchConditions[^]*request\.name != 'openbao'/,
  },
  {
    check: "pause-admitted",
    title: "a policy that refuses a HelmRelease without remediation (F54)",
    plant: ({ kube }) =>
      kube.answer("mergePatch", RELEASE, (path) => {
        const words = 'admission webhook "validate.kyverno.svc-fail" denied the request';
        throw new KubeError(`PATCH ${path}: HTTP 400  ${words}`, 400, "");
      }),
    found: /^HelmRelease openbao: HTTP 400 +admission webhook "validate\.kyverno/,
    remedy: /names another rule/,
  },
];
