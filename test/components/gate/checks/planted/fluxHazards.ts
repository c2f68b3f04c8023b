import { OWNER, RELEASE, type GateFixture } from "../../../../support/fixtures/gateFixture";
import type { PlantedHazard } from "./plantedHazard";
import { RESOURCE_SET, SET_LABELS, SET_RECONCILE } from "../../../../support/fakes/fakeOperator";

/** Puts the HelmRelease into the template of a ResourceSet with these annotations. */
function inTemplate({ kube }: GateFixture, annotations: Record<string, string>): void {
  const release = kube.peek<{ metadata: object }>(RELEASE)!;
  kube.put(RELEASE, { ...release, metadata: { ...release.metadata, labels: SET_LABELS } });
  kube.put(RESOURCE_SET, { metadata: { annotations } });
}

export const fluxHazards: readonly PlantedHazard[] = [
  {
    check: "owners-known",
    title: "an owner that is gone (I38)",
    plant: ({ kube }) => kube.drop(OWNER),
    found: /infra/,
  },
  {
    check: "owners-known",
    title: "a ResourceSet above the Kustomization that is gone (I38)",
    plant: (fixture) => fixture.patch(OWNER, { metadata: { labels: SET_LABELS } }),
    found: /^ResourceSet flux-system\/platform does not exist/,
  },
  {
    check: "resource-set-template",
    title: "a disabled ResourceSet that applies the HelmRelease (F110)",
    plant: (fixture) => inTemplate(fixture, { [SET_RECONCILE]: "disabled" }),
    found: /ResourceSet flux-system\/platform is disabled/,
  },
  {
    check: "resource-set-template",
    title: "a checkout for a HelmRelease that is in a template (F110)",
    plant: (fixture) => inTemplate(fixture, {}),
    config: { git: { checkout: "/no/such/checkout", helmRelease: "openbao.yaml" } },
    found: /which this program cannot edit/,
  },
  {
    check: "waiting-kustomizations",
    title: "Kustomizations that apply no new commit while the release's is suspended (I38)",
    plant: (fixture) => {
      const put = (name: string, source: string, ...dependsOn: string[]) =>
        fixture.kube.put(OWNER.replace(/infra$/, name), {
          spec: {
            sourceRef: { kind: "GitRepository", name: source },
            dependsOn: dependsOn.map((on) => ({ name: on })),
          },
        });
      put("infra", "platform");
      put("apps", "platform", "infra");
      put("shop", "shop", "apps");
      // It goes by another source, whose newest revision the suspended one need not have.
      put("other", "other", "infra");
    },
    found: /^apps, shop$/,
  },
  {
    check: "flux-remediation",
    title: "remediation by uninstall (I8)",
    plant: (fixture) =>
      fixture.patch(RELEASE, { spec: { upgrade: { remediation: { retries: 3, strategy: "uninstall" } } } }),
    found: /strategy uninstall/,
  },
  {
    check: "values-preserved",
    title: "values that stay after a rollback took them out (F54)",
    plant: (fixture) => fixture.patch(RELEASE, { spec: { upgrade: { preserveValues: true } } }),
    found: /preserveValues: true/,
  },
];
