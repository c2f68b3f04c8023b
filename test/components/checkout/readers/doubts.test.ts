import assert from "node:assert/strict";
import { join } from "node:path";
import { findReaders, type ThisCluster } from "../../../../components/checkout/readers/findReaders.ts";
import { publishForArgoCd } from "../../../../rehearsal/argoCd/gitRepository.ts";
import { fluxObjects, OWNER } from "../../../../rehearsal/flux/objects.ts";
import { makePlatformCheckout } from "../../../../rehearsal/source/platformCheckout.ts";
import {
  HELM_RELEASE_FILE,
  OVERLAY_FILES,
  VALUES_FILE,
  VARIABLES_FILE,
} from "../../../../rehearsal/source/platformFiles.ts";
import { chartFor } from "../../../../rehearsal/source/sourceChart.ts";
import {
  application,
  applicationSet,
  chartWith,
  flux,
  kustomize,
  live,
  readersOf,
  RELEASE,
  URL,
  VALUES,
  type Files,
} from "../../../support/fixtures/gitOpsRepository.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const FILE = "charts/openbao/values.yaml";
const OWN = application("openbao", { path: "charts/openbao" });
const ROOT = application("root", { path: "argo" }, { namespace: "argocd" });
const CHART = { [FILE]: VALUES, "charts/openbao/Chart.yaml": "name: openbao\n" };
const WITHOUT_ROOT = { ...CHART, "argo/openbao.yaml": [OWN] };
const ONE_CLUSTER = { ...WITHOUT_ROOT, "root.yaml": [ROOT] };

async function doubtsOf(files: Files, here: ThisCluster = live(OWN, ROOT), file = FILE): Promise<string> {
  const { others, doubts } = await readersOf(file, files, here);
  assert.deepEqual(others, []);
  return doubts.join("; ");
}

function template(source: string, name = "{{ .Values.env }}-app"): string {
  return `apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata:\n  name: ${name}\nspec:\n  source:\n${source.replace(/^/gm, "    ")}\n`;
}

describe("a manifest that the search for other readers cannot follow", () => {
  for (const [title, text] of Object.entries({
    "names the chart's folder": template("path: charts/openbao"),
    "names the folder with the server's Application": template('path: "./argo/"'),
    "has an expression in its path": template("path: charts/{{ .name }}"),
    "parses, but has an expression as its path": template('path: "{{ .path }}"', "app"),
    "names the values file from another source": template(
      `chart: openbao\nhelm:\n  valueFiles:\n    {{- if .a }}\n    - $values/${FILE}\n    {{- end }}`,
    ),
    "names the values file from another folder": template(
      "path: charts/other\nhelm:\n  valueFiles: [../openbao/{{ .file }}]",
    ),
    "gets its whole source from the chart's values": template("{{- toYaml .source | nindent 4 }}"),
  }))
    it(`leaves a doubt if it ${title}`, async () => {
      const files = { ...ONE_CLUSTER, "fleet/templates/app.yaml": text };
      assert.match(await doubtsOf(files), /^fleet\/templates\/app\.yaml may lead there[^;]*$/);
    });

  for (const [title, text] of Object.entries({
    "is another kind of object": "kind: Deployment\nmetadata:\n  name: {{ .Release.Name }}-shop\n",
    "is an Argo Rollout": "apiVersion: argoproj.io/v1alpha1\nkind: Rollout\nmetadata:\n  name: {{ .a }}-b\n",
    "names another app's folder": template(
      "path: charts/shop\nhelm:\n  valueFiles:\n    - {{ .Values.env }}.yaml",
    ),
    "installs another chart with inline values": template(
      "chart: shop\nhelm:\n  values: |\n    path: /\n    a: {{ .a }}",
    ),
  }))
    it(`leaves no doubt if it ${title}`, async () => {
      assert.equal(await doubtsOf({ ...ONE_CLUSTER, "fleet/templates/app.yaml": text }), "");
    });

  it("leaves a doubt if it is a kustomization that names the base, and only then", async () => {
    const doubtsWith = (resource: string) => {
      const base = { "apps/base/release.yaml": RELEASE, ...kustomize("apps/base", ["release.yaml"]) };
      const broken = {
        "apps/eu/kustomization.yaml": `namePrefix: {{ .a }}-b\nresources:\n  - ${resource}\n`,
      };
      const files = { ...base, ...kustomize("apps/prod", ["../base"]), ...broken };
      return doubtsOf(files, live(flux("apps", "apps/prod")), "apps/base/release.yaml");
    };
    assert.match(await doubtsWith("../base"), /^apps\/eu\/kustomization\.yaml may lead there/);
    assert.equal(await doubtsWith("shop.yaml"), "");
  });
});

describe("a layout that cannot show other clusters", () => {
  const generated = {
    ...OWN,
    metadata: {
      name: "openbao",
      namespace: "argocd",
      ownerReferences: [{ kind: "ApplicationSet", name: "fleet" }],
    },
  };
  const withSet = (generator: object): Files => ({
    ...CHART,
    "root.yaml": [ROOT],
    "argo/set.yaml": [applicationSet([generator], OWN)],
  });

  it("is an ApplicationSet that takes its clusters from Argo CD, or that is not in Git", async () => {
    for (const files of [withSet({ clusters: {} }), CHART])
      assert.match(await doubtsOf(files, live(generated, ROOT)), /for which clusters ApplicationSet fleet/);
  });

  it("is not an ApplicationSet that takes its Applications from Git", async () => {
    const files = withSet({ git: { repoURL: URL, directories: [{ path: "charts/*" }] } });
    assert.equal(await doubtsOf(files, live(generated, ROOT)), "");
  });

  it("is a root that has no manifest in Git", async () => {
    assert.match(await doubtsOf(WITHOUT_ROOT), /^Application root has no manifest in Git/);
    assert.match(await doubtsOf(CHART, live(OWN)), /^Application openbao has no manifest in Git/);
    assert.equal(await doubtsOf(ONE_CLUSTER), "");
  });

  it("is not such a root for a file in the folder of one environment", async () => {
    const files = { "common.yaml": VALUES, "envs/prod/values.yaml": VALUES };
    const here = live(application("openbao", chartWith(Object.keys(files))));
    assert.equal(await doubtsOf(files, here, "envs/prod/values.yaml"), "");
    assert.match(await doubtsOf(files, here, "common.yaml"), /has no manifest in Git/);
  });

  it("is not the root of a Flux Operator that Git configures", async () => {
    const doubtsWith = (more: Files) =>
      doubtsOf({ "apps/bao.yaml": RELEASE, ...more }, live(flux("flux-system", "apps")), "apps/bao.yaml");
    assert.match(await doubtsWith({}), /Kustomization flux-system has no manifest/);
    assert.equal(await doubtsWith({ "apps/flux.yaml": "kind: FluxInstance\n" }), "");
  });
});

describe("the rehearsal's repository", () => {
  async function assertNothingOpen(checkout: string, files: string[], here: ThisCluster): Promise<void> {
    for (const { file, others, doubts, isReadHere } of await findReaders(checkout, "HEAD", files, here))
      assert.deepEqual(
        { others, doubts, isMissed: isReadHere === false },
        { others: [], doubts: [], isMissed: false },
        file,
      );
  }

  it("leaves no doubt under Flux", async () => {
    const checkout = tempFolder("platform");
    await makePlatformCheckout(checkout);
    const root = fluxObjects("http://127.0.0.1", "platform.git").at(-1)!.object;
    const here = live(flux(OWNER, "./k8s/providers/hetzner/infrastructure/controllers"), root);
    await assertNothingOpen(checkout, [HELM_RELEASE_FILE, OVERLAY_FILES.patch], here);
    const others = await findReaders(
      checkout,
      "HEAD",
      [VARIABLES_FILE, ...Object.values(OVERLAY_FILES)],
      here,
    );
    assert.deepEqual(
      others.flatMap(({ doubts }) => doubts),
      [],
    );
  });

  it("leaves no doubt under Argo CD", async () => {
    const folder = tempFolder("platform");
    const checkout = join(folder, "platform");
    await makePlatformCheckout(checkout, { delivery: "argocd" });
    const { server, parent } = await publishForArgoCd(checkout, chartFor(undefined, folder), folder);
    for (const here of [live(server, parent), live(server)])
      await assertNothingOpen(checkout, [VALUES_FILE], here);
  });
});
