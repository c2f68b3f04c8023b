import { textAt } from "../../../../../components/cluster/fields.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { base64, NS, RELEASE, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const OTHER = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/infra/helmreleases/storage";
const CHART = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/helmcharts/openbao-openbao";
const CONTROLLER = "/apis/apps/v1/namespaces/flux-system/deployments/helm-controller";
const REVIEWS = "/apis/authorization.k8s.io/v1/namespaces/openbao/localsubjectaccessreviews";

interface Review {
  readonly spec: {
    readonly user: string;
    readonly resourceAttributes: { readonly verb: string; readonly resource: string };
  };
}

/** Makes the API server answer the access reviews for ServiceAccount openbao/tenant with `may`. */
function tenant(fixture: GateFixture, may: (verb: string, resource: string) => boolean): GateFixture {
  fixture.kube.answer("create", REVIEWS, (_path, _query, body) => {
    const { user, resourceAttributes: asked } = (body as Review).spec;
    const allowed = user === "system:serviceaccount:openbao:tenant" && may(asked.verb, asked.resource);
    return { status: { allowed } };
  });
  return fixture;
}

const dependsOn = (fixture: GateFixture) =>
  fixture.patch(RELEASE, { spec: { dependsOn: [{ name: "storage", namespace: "infra" }] } });

export const fluxUpgradeHazards: readonly PlantedHazard[] = [
  {
    check: "flux-needs",
    title: "that a HelmRelease in dependsOn is not ready (F54)",
    plant: (fixture) => {
      dependsOn(fixture).kube.put(OTHER, {
        metadata: { generation: 2 },
        status: { observedGeneration: 2, conditions: [{ type: "Ready", status: "False" }] },
      });
    },
    found: /^HelmRelease infra\/storage is not ready$/,
  },
  {
    check: "flux-needs",
    title: "that a HelmRelease in dependsOn is missing (F54)",
    plant: dependsOn,
    found: /^HelmRelease infra\/storage is missing$/,
  },
  {
    check: "flux-needs",
    title: "a chart that Flux could not fetch (F54)",
    plant: (fixture) => {
      fixture.patch(RELEASE, { status: { helmChart: "flux-system/openbao-openbao" } });
      fixture.kube.put(CHART, { metadata: { generation: 1 }, status: { observedGeneration: 1 } });
    },
    found: /^HelmChart flux-system\/openbao-openbao is not ready$/,
  },
  {
    check: "flux-needs",
    title: "that the OCIRepository which Flux creates from spec.chart is missing (F54)",
    plant: (fixture) =>
      fixture.patch(RELEASE, { status: { helmChart: "OCIRepository/openbao/openbao-openbao" } }),
    found: /^OCIRepository openbao\/openbao-openbao is missing$/,
    remedy: /ocirepositories/,
  },
  {
    check: "flux-needs",
    title: "that the kind of the chart's source is unknown (F54)",
    plant: (fixture) => fixture.patch(RELEASE, { status: { helmChart: "Bundle/openbao/openbao-openbao" } }),
    found: /not known whether Bundle openbao\/openbao-openbao is ready/,
    remedy: /waive this check/,
  },
  {
    check: "flux-account",
    title: "that the HelmRelease's ServiceAccount may not create Roles (F59)",
    plant: (fixture) => {
      fixture.patch(RELEASE, { spec: { serviceAccountName: "tenant" } });
      tenant(fixture, (verb, resource) => !resource.startsWith("role") && verb !== "escalate");
    },
    found: /^ServiceAccount openbao\/tenant may not get roles\.rbac.*, create roles\.rbac/,
  },
  {
    check: "flux-account",
    title: "that Flux's default ServiceAccount lacks the permissions that the chart's Role grants (F59)",
    plant: (fixture) => {
      const args = ["--log-level=info", "--default-service-account=tenant"];
      fixture.kube.put(CONTROLLER, { spec: { template: { spec: { containers: [{ args }] } } } });
      tenant(fixture, (verb, resource) => resource !== "pods" && !["escalate", "bind"].includes(verb));
    },
    found:
      /^ServiceAccount openbao\/tenant may not get pods, list pods, watch pods, update pods, patch pods$/,
  },
  {
    check: "values-from",
    title: "a valuesFrom entry that names a missing ConfigMap (I40)",
    plant: (fixture) =>
      fixture.patch(RELEASE, { spec: { valuesFrom: [{ kind: "ConfigMap", name: "extra" }] } }),
    found: /^not read: ConfigMap\/extra \(missing\)$/,
  },
  {
    check: "values-written-win",
    title: "a replica count in valuesFrom whose targetPath overrides spec.values (I35)",
    plant: (fixture) => {
      const from = { kind: "Secret", name: "size", valuesKey: "count", targetPath: "server.ha.replicas" };
      fixture.patch(RELEASE, { spec: { valuesFrom: [from] } });
      fixture.kube.put(`${NS}/secrets/size`, { data: { count: base64("3") } });
    },
    found: /^Secret\/size at server\.ha\.replicas$/,
  },
  {
    check: "values-from-secret",
    title: "a server config with a credential that only a Secret in valuesFrom has (F69)",
    plant: (fixture) => {
      const { values } = fixture.kube.peek<{ spec: { values: object } }>(RELEASE)!.spec;
      const config = `${textAt(values, "server", "standalone", "config")}telemetry {\n  circonus_api_token = "abc"\n}\n`;
      const secret = JSON.stringify({ server: { standalone: { config } } });
      fixture.kube.put(`${NS}/secrets/values`, { data: { "values.yaml": base64(secret) } });
      fixture.patch(RELEASE, { spec: { valuesFrom: [{ kind: "Secret", name: "values" }] } });
      fixture.patch(RELEASE, { spec: { values: { server: { standalone: { config: null } } } } });
    },
    found: /comes from spec\.valuesFrom, and contains a credential$/,
  },
  {
    check: "chart-other-parts",
    title: "another StatefulSet in the same Helm release (I40)",
    config: { helmRelease: { dependency: "bao" } },
    plant: (fixture) => {
      const { values } = fixture.kube.peek<{ spec: { values: object } }>(RELEASE)!.spec;
      fixture.patch(RELEASE, { spec: { values: { server: null, bao: values } } });
      const manifest = ["charts/bao/templates/server", "templates/database"]
        .map(
          (file, n) =>
            `---\n# Source: platform/${file}.yaml\napiVersion: apps/v1\nkind: StatefulSet\nmetadata: { name: set-${n} }\n`,
        )
        .join("");
      fixture.kube.put(revisionPath(1), releaseSecret({ revision: 1, manifest }));
      for (const n of [0, 1]) fixture.kube.put(`/apis/apps/v1/namespaces/openbao/statefulsets/set-${n}`, {});
    },
    found: /^StatefulSet\/set-1$/,
  },
];
