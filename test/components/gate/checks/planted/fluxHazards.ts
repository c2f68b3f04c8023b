import { OWNER, RELEASE, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { RESOURCE_SET, SET_LABELS, SET_RECONCILE } from "../../../../support/fakes/fakeOperator.ts";

/** Puts the HelmRelease into the template of a ResourceSet with these annotations. */
function inTemplate({ kube }: GateFixture, annotations: Record<string, string>): void {
  const release = kube.peek<{ metadata: object }>(RELEASE)!;
  kube.put(RELEASE, { ...release, metadata: { ...release.metadata, labels: SET_LABELS } });
  kube.put(RESOURCE_SET, { metadata: { annotations } });
}

export const fluxHazards: readonly PlantedHazard[] = [
  {
    check: "owners-known",
    title: "that the Kustomization which owns the HelmRelease does not exist (I38)",
    plant: ({ kube }) => kube.drop(OWNER),
    found: /infra/,
  },
  {
    check: "owners-known",
    title: "that the ResourceSet which owns the Kustomization does not exist (I38)",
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
    title:
      "that the config has a Git checkout, but the HelmRelease is in a ResourceSet's template that cannot be edited (F110)",
    plant: (fixture) => inTemplate(fixture, {}),
    config: { git: { checkout: "/no/such/checkout", helmRelease: "openbao.yaml" } },
    found: /which this program cannot edit/,
  },
  {
    check: "waiting-kustomizations",
    title:
      "dependent Kustomizations that will apply no new commit while OpenBao's Kustomization is suspended (I38)",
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
      // This one has another source, so it does not wait for the suspended Kustomization's revision.
      put("other", "other", "infra");
    },
    found: /^apps, shop$/,
  },
  {
    check: "flux-remediation",
    title: "a HelmRelease whose remediation strategy is uninstall (I8)",
    plant: (fixture) =>
      fixture.patch(RELEASE, { spec: { upgrade: { remediation: { retries: 3, strategy: "uninstall" } } } }),
    found: /strategy uninstall/,
  },
  {
    check: "values-preserved",
    title: "a HelmRelease with preserveValues, which would keep the values that a rollback removes (F54)",
    plant: (fixture) => fixture.patch(RELEASE, { spec: { upgrade: { preserveValues: true } } }),
    found: /preserveValues: true/,
  },
];
