import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { CommitTree } from "../../../../components/checkout/readers/commitTree.ts";
import { findReaders, type ThisCluster } from "../../../../components/checkout/readers/findReaders.ts";
import {
  application,
  applicationSet,
  chartWith,
  flux,
  kustomize,
  live,
  NO_OBJECTS,
  readersOf,
  RELEASE,
  repository,
  URL,
  VALUES,
  type Files,
} from "../../../support/fixtures/gitOpsRepository.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const FILE = "apps/base/release.yaml";
const BASE = { [FILE]: RELEASE, ...kustomize("apps/base", ["release.yaml"]) };
const STAGING = { ...BASE, ...kustomize("apps/overlays/staging", ["../../base"]) };
const BOTH = { ...STAGING, ...kustomize("apps/overlays/production", ["../../base"]) };
const [STAGING_OVERLAY, PRODUCTION_OVERLAY] = ["staging", "production"].map(
  (one) => `the overlay apps/overlays/${one}`,
);
const OWNER = flux("apps", "./apps/overlays/staging");
const REMOTE = { server: "https://prod.example.test" };

async function assertOthers(
  expected: unknown[],
  files: Files,
  here?: ThisCluster,
  file = FILE,
): Promise<void> {
  const { others, isOwnUnknown } = await readersOf(file, files, here);
  assert.deepEqual({ others, isOwnUnknown }, { others: expected, isOwnUnknown: false });
}

async function assertUnknown(
  expected: unknown[],
  files: Files,
  here?: ThisCluster,
  file = FILE,
): Promise<void> {
  const { others, isOwnUnknown, ownOverlays } = await readersOf(file, files, here);
  assert.deepEqual(
    { others, isOwnUnknown, ownOverlays },
    { others: expected, isOwnUnknown: true, ownOverlays: [] },
  );
}

/** The folder that `flux bootstrap` creates, with more manifests beside it. */
function bootstrapped(cluster: string, ...manifests: object[]): Files {
  return {
    ...kustomize(`clusters/${cluster}/flux-system`, ["gotk-sync.yaml"]),
    [`clusters/${cluster}/flux-system/gotk-sync.yaml`]: [rootOf(cluster)],
    [`clusters/${cluster}/apps.yaml`]: manifests,
  };
}

function rootOf(cluster: string): object {
  return flux("flux-system", `./clusters/${cluster}`);
}

describe("the search for other installations that read a file through Kustomize", () => {
  it("reports both overlays if no live object shows which of them belongs to this cluster", async () => {
    await assertUnknown([PRODUCTION_OVERLAY, STAGING_OVERLAY], BOTH);
  });

  it("reports only the other overlay if the live Kustomization applies one of two, and lists this cluster's patches in order", async () => {
    const patches = ["last.yaml", "json.yaml", "../../common.yaml"].map((path) => ({ path }));
    const files = {
      ...BASE,
      ...kustomize("apps/overlays/production", ["../../base"], { patches: [{ path: "../../common.yaml" }] }),
      ...kustomize("apps/overlays/staging", ["../../base"], {
        patches,
        patchesStrategicMerge: ["old.yaml"],
        components: ["small"],
      }),
      ...kustomize("apps/overlays/staging/small", [], {
        kind: "Component",
        patches: [{ path: "first.yaml" }],
      }),
      "apps/overlays/staging/json.yaml": "- op: remove\n",
    };
    const { levels: _levels, ...found } = await readersOf(FILE, files, live(OWNER));
    assert.deepEqual(found, {
      file: FILE,
      doubts: [],
      others: [PRODUCTION_OVERLAY],
      isOwnUnknown: false,
      isReadHere: true,
      ownOverlays: ["apps/overlays/staging/kustomization.yaml"],
      ownPatches: ["small/first", "old", "last"].map((name) => `apps/overlays/staging/${name}.yaml`),
    });
  });

  it("takes the innermost folder that only this cluster reads as this cluster's overlay", async () => {
    const files = {
      ...BOTH,
      ...kustomize("apps/overlays/staging", ["openbao"]),
      ...kustomize("apps/overlays/staging/openbao", ["../../../base"]),
    };
    assert.equal(
      (await readersOf(FILE, files, live(OWNER))).ownOverlays[0],
      "apps/overlays/staging/openbao/kustomization.yaml",
    );
  });

  const path = "../../base/new.yaml";
  for (const fields of [
    { bases: [path] },
    { patches: [{ path }] },
    { patchesStrategicMerge: [path] },
    { patchesJson6902: [{ path }] },
    { configMapGenerator: [{ files: [`values.yaml=${path}`] }] },
    { secretGenerator: [{ envs: [path] }] },
    { helmCharts: [{ valuesFile: path }] },
    { helmCharts: [{ additionalValuesFiles: [path] }] },
    { transformers: [path] },
    { replacements: [{ path }] },
  ])
    it(`reports an overlay whose kustomization names the file in ${JSON.stringify(fields)}, although the file does not exist yet`, async () => {
      const files = {
        ...kustomize("apps/overlays/staging", [path]),
        "apps/overlays/production/Kustomization": [fields],
      };
      await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER), "apps/base/new.yaml");
    });

  it("recognises that this cluster does not read a file that belongs to another overlay", async () => {
    const files = { ...BOTH, ...kustomize("apps/overlays/production", ["../../base", "own.yaml"]) };
    const { others, isReadHere } = await readersOf("apps/overlays/production/own.yaml", files, live(OWNER));
    assert.deepEqual({ others, isReadHere }, { others: [PRODUCTION_OVERLAY], isReadHere: false });
  });

  it("reports an overlay that builds on this cluster's overlay", async () => {
    const files = { ...STAGING, ...kustomize("apps/overlays/production", ["../staging"]) };
    await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER));
    await assertOthers([STAGING_OVERLAY], STAGING, live(flux("apps", "apps/base")));
  });

  for (const folder of ["apps/overlays/shared", "apps/shared", "apps/overlays/common"])
    it(`reports the overlay ${folder}, because a cluster can have that name`, async () => {
      const files = { ...STAGING, ...kustomize(folder, [posix.relative(folder, "apps/base")]) };
      await assertOthers([`the overlay ${folder}`], files, live(OWNER));
    });

  it("ignores a shared layer between the base and this cluster's overlay", async () => {
    const layers = {
      ...kustomize("apps/shared", ["../base"]),
      ...kustomize("apps/overlays/staging", ["../../shared"]),
    };
    await assertOthers([], { ...BASE, ...layers }, live(OWNER));
  });

  it("reports an overlay that is beside the base in a folder named components", async () => {
    const files = {
      ...kustomize("components/bao/base", ["release.yaml"]),
      ...kustomize("components/bao/eu", ["../base"]),
      ...kustomize("components/bao/us", ["../base"]),
    };
    await assertOthers(
      ["the overlay components/bao/us"],
      files,
      live(flux("apps", "components/bao/eu")),
      "components/bao/base/release.yaml",
    );
  });

  it("reports the other overlay even if one kustomization lists all overlays", async () => {
    const files = { ...BOTH, ...kustomize("", ["apps/overlays/staging", "apps/overlays/production"]) };
    await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER));
    await assertUnknown([PRODUCTION_OVERLAY, STAGING_OVERLAY], files);
  });

  it("reports an overlay for another namespace that the same Flux Kustomization applies", async () => {
    const files = {
      ...BASE,
      ...kustomize("apps", ["blue", "green"]),
      ...kustomize("apps/blue", ["../base"], { namespace: "openbao" }),
      ...kustomize("apps/green", ["../base"], { namespace: "second" }),
    };
    const { others, ownOverlays } = await readersOf(FILE, files, live(flux("apps", "apps")));
    assert.deepEqual([others, ownOverlays[0]], [["the overlay apps/green"], "apps/blue/kustomization.yaml"]);
  });

  it("ignores kustomizations that only list this cluster's overlay, and unused bases and components", async () => {
    const files = {
      ...STAGING,
      ...kustomize("", ["apps"]),
      ...kustomize("apps", ["overlays/staging"]),
      ...kustomize("validate", ["../apps/overlays/staging"]),
      ...kustomize("clusters/staging", ["../../apps/overlays/staging"]),
      ...kustomize("bases/all", ["../../apps/base"]),
      ...kustomize("unused", ["../apps/base"], { kind: "Component" }),
    };
    await assertOthers([], files, live(OWNER));
  });

  it("ignores this cluster's other apps that get their variables from the same component", async () => {
    const files = {
      "settings/variables.yaml": [{ kind: "ConfigMap", data: { REPLICAS: "1" } }],
      ...kustomize("settings", ["variables.yaml"], { kind: "Component" }),
      ...kustomize("apps/openbao", [], { namespace: "openbao", components: ["../../settings"] }),
      ...kustomize("apps/shop", [], { namespace: "shop", components: ["../../settings"] }),
    };
    await assertOthers([], files, live(flux("apps", "apps")), "settings/variables.yaml");
  });

  it("ignores another app that shares a general network policy, but reports it if the shared policy is OpenBao's", async () => {
    const filesWith = (name: string): Files => ({
      "policy/policy.yaml": [{ kind: "NetworkPolicy", metadata: { name } }],
      ...kustomize("policy", ["policy.yaml"]),
      ...kustomize("apps/one", ["../../policy"], { namespace: "openbao" }),
      ...kustomize("apps/two", ["../../policy"], { namespace: "two" }),
    });
    const here = live(flux("apps", "apps"));
    await assertOthers([], filesWith("default-deny"), here, "policy/policy.yaml");
    await assertOthers(["the overlay apps/two"], filesWith("openbao"), here, "policy/policy.yaml");
  });

  it("leaves open whether this cluster reads a file if the only known Kustomization is the release's own, which does not read the file", async () => {
    const files = { ...STAGING, ...kustomize("clusters/staging", ["variables.yaml"]) };
    const found = await readersOf("clusters/staging/variables.yaml", files, { ...NO_OBJECTS, owner: OWNER });
    assert.deepEqual([found.others, found.isReadHere], [[], undefined]);
  });

  it("follows symbolic links to files and folders", async () => {
    for (const link of [
      { "apps/overlays/production/linked": { link: "../../base" } },
      { "apps/overlays/production/linked": { link: "../../base/release.yaml" } },
    ])
      await assertOthers(
        [PRODUCTION_OVERLAY],
        { ...STAGING, ...kustomize("apps/overlays/production", ["linked"]), ...link },
        live(OWNER),
      );
  });

  it("reports another environment's symbolic link even if no manifest uses it, but ignores a link in the docs", async () => {
    const link = { link: "../staging/values.yaml" };
    const file = "envs/staging/values.yaml";
    await assertOthers(
      ["the link envs/prod/values.yaml"],
      { [file]: VALUES, "envs/prod/values.yaml": link },
      NO_OBJECTS,
      file,
    );
    await assertOthers([], { ...STAGING, "docs/release.yaml": { link: `../${FILE}` } }, live(OWNER));
  });
});

describe("the search for other installations that read a file through Flux", () => {
  const apps = flux("apps", "./apps");
  const samePath = { [FILE]: RELEASE, ...bootstrapped("staging", apps), ...bootstrapped("prod", apps) };
  const inFile = (cluster: string): string => `Kustomization apps (clusters/${cluster}/apps.yaml)`;

  it("does not report the manifest of this cluster's own Kustomization", async () => {
    const files = { ...STAGING, ...bootstrapped("staging", OWNER) };
    for (const here of [live(OWNER, rootOf("staging")), live(OWNER), NO_OBJECTS])
      await assertOthers([], files, here);
  });

  it("does not report a manifest whose path a patch changes from the base to this cluster's overlay", async () => {
    const files = {
      ...STAGING,
      "clusters/base/apps.yaml": [flux("apps", "apps/base")],
      ...kustomize("clusters/staging", ["../base/apps.yaml"], { patches: [{ patch: "..." }] }),
    };
    await assertOthers([], files, live(OWNER));
  });

  it("reports another cluster's Kustomization together with its overlay", async () => {
    const files = {
      ...BOTH,
      ...bootstrapped("staging", OWNER),
      ...bootstrapped("prod", flux("apps", "apps/overlays/production")),
    };
    await assertOthers([`${inFile("prod")} with ${PRODUCTION_OVERLAY}`], files, live(OWNER));
  });

  it("reports another cluster's Kustomization that has the same path and no overlay", async () => {
    await assertOthers([inFile("prod")], samePath, live(apps, rootOf("staging")));
    assert.equal(
      (await readersOf(FILE, { ...samePath, ...BASE }, live(apps, rootOf("staging")))).ownOverlays[0],
      undefined,
    );
  });

  it("reports both of two identical Kustomizations if the live objects match either of them", async () => {
    await assertUnknown([inFile("prod"), inFile("staging")], samePath, live(apps));
    await assertUnknown([inFile("prod"), inFile("staging")], samePath);
  });

  it("reports the only manifest in Git if the live root Kustomization shows that it belongs to another cluster", async () => {
    await assertOthers(
      [inFile("prod")],
      { [FILE]: RELEASE, ...bootstrapped("prod", apps) },
      live(apps, rootOf("staging")),
    );
  });

  it("reports another cluster that reaches the file through a chain of Kustomizations", async () => {
    const layer = flux("layer", "layer");
    const files = {
      [FILE]: RELEASE,
      "layer/apps.yaml": [apps],
      ...bootstrapped("staging", layer),
      ...bootstrapped("prod", layer),
    };
    await assertOthers(
      [
        "Kustomization apps (layer/apps.yaml) through Kustomization flux-system (clusters/prod/flux-system/gotk-sync.yaml)",
      ],
      files,
      live(apps, layer, rootOf("staging")),
    );
  });

  it("reports another cluster's overlay that includes the same Kustomization manifest", async () => {
    const files = {
      [FILE]: RELEASE,
      "clusters/base/apps.yaml": [apps],
      ...kustomize("clusters/base", ["apps.yaml"]),
      ...kustomize("clusters/staging", ["../base"]),
      ...kustomize("clusters/prod", ["../base"]),
    };
    const through = (cluster: string): string => `${inFile("base")} through the overlay clusters/${cluster}`;
    await assertOthers([through("prod")], files, live(apps, rootOf("staging")));
    await assertUnknown([through("prod"), through("staging")], files, live(apps));
  });

  it("finds the other overlay if the OCI artifact holds a subfolder, its paths have placeholders, and a tenant has another artifact", async () => {
    const artifact = (name: string): object => ({ sourceRef: { kind: "OCIRepository", name } });
    const tenant = flux("tenant", ".", { ...artifact("tenant"), targetNamespace: "tenant" });
    const files = {
      ...BOTH,
      "clusters/apps.yaml": [flux("apps", "overlays/__CLUSTER__", artifact("fleet")), tenant],
    };
    await assertOthers(
      [PRODUCTION_OVERLAY],
      files,
      live(flux("apps", "overlays/staging", artifact("fleet")), tenant),
    );
  });

  it("reports a Kustomization that reads the file through its components", async () => {
    const files = {
      ...kustomize("apps/overlays/staging", ["../../../extra/release.yaml"]),
      ...kustomize("extra", ["release.yaml"], { kind: "Component" }),
      ...bootstrapped("prod", flux("apps", "empty", { components: ["../extra"] })),
    };
    await assertOthers([inFile("prod")], files, live(OWNER), "extra/release.yaml");
  });

  it("reports a live Kustomization for another namespace or cluster, but not a parent Kustomization", async () => {
    const second = ["Kustomization second (in this cluster)"];
    const own = flux("apps", "apps/base");
    await assertOthers(second, BASE, live(own, flux("second", "apps/base", { targetNamespace: "second" })));
    await assertOthers(
      second,
      BASE,
      live(own, flux("second", "apps/base", { kubeConfig: { secretRef: { name: "prod" } } })),
    );
    await assertOthers([], BASE, live(own, flux("parent", "./")));
  });

  it("adds the namespace to a reported Kustomization that has the same name as this release's Kustomization", async () => {
    const namesake = {
      ...flux("apps", "apps/base", { targetNamespace: "second" }),
      metadata: { name: "apps", namespace: "second" },
    };
    await assertOthers(
      ["Kustomization second/apps (in this cluster)"],
      BASE,
      live(flux("apps", "apps/base"), namesake),
    );
  });

  it("reports a live Kustomization whose variables put the release into another namespace", async () => {
    const into = (name: string): object => flux(name, "apps", { postBuild: { substitute: { NS: name } } });
    const files = { [FILE]: "kind: HelmRelease\nmetadata:\n  namespace: ${NS}\n" };
    await assertOthers(
      ["Kustomization second (in this cluster)"],
      files,
      live(into("openbao"), into("second")),
    );
  });

  it("ignores a Kustomization whose source is another repository", async () => {
    const source = (name: string, url: string): object => ({
      kind: "GitRepository",
      metadata: { name },
      spec: { url },
    });
    const filesWith = (url: string): Files => ({
      ...BASE,
      "sources.yaml": [source("flux-system", URL), source("theirs", url)],
      "theirs.yaml": [flux("theirs", "apps", { sourceRef: { kind: "GitRepository", name: "theirs" } })],
    });
    await assertOthers([], filesWith("https://git.example.test/others/fleet"), live(apps));
    await assertOthers(
      ["Kustomization theirs (theirs.yaml)"],
      filesWith("ssh://git@git.example.test:22/team/fleet"),
      live(apps),
    );
  });

  it("reports the other overlay if each cluster patches its own path into a shared Kustomization", async () => {
    const tenant = (cluster: string): Files => ({
      ...kustomize(`tenants/${cluster}`, ["../base/sync.yaml"], { patches: [{ patch: "..." }] }),
      ...bootstrapped(cluster, flux("tenants", `tenants/${cluster}`)),
    });
    const files = {
      ...BOTH,
      "tenants/base/sync.yaml": [flux("apps", "./")],
      ...tenant("staging"),
      ...tenant("production"),
    };
    await assertOthers(
      [PRODUCTION_OVERLAY],
      files,
      live(OWNER, flux("tenants", "tenants/staging"), rootOf("staging")),
    );
  });

  it("reports a second installation in this cluster that differs only through patches", async () => {
    const patched = (name: string): Files =>
      kustomize(`apps/${name}`, ["../base"], { patches: [{ path: "names.yaml" }] });
    const files = { ...BASE, ...patched("blue"), ...patched("green") };
    const both = live(flux("blue", "apps/blue"), flux("green", "apps/green"));
    await assertOthers(["Kustomization green (in this cluster) with the overlay apps/green"], files, both);
    const listed = { ...files, ...kustomize("apps", ["blue", "green"]) };
    await assertUnknown(["the overlay apps/blue", "the overlay apps/green"], listed, live(apps));

    const patches = [{ patch: "[{ op: add, path: /spec/targetNamespace, value: second }]" }];
    await assertOthers(
      ["Kustomization second (in this cluster)"],
      BASE,
      live(apps, flux("second", "apps", { patches })),
    );
  });

  it("does not report this release's own Kustomization if Kustomize moves it to the only namespace that can be listed", async () => {
    const own = flux("openbao", "apps/base");
    const files = {
      ...BASE,
      "sync/openbao.yaml": [own],
      ...kustomize("sync", ["openbao.yaml"], { namespace: "openbao" }),
      ...bootstrapped("home", flux("sync", "sync")),
    };
    await assertOthers([], files, live({ ...own, metadata: { name: "openbao", namespace: "openbao" } }));
  });

  it("ignores examples, docs, archives and the folder bootstrap, but reports a cluster with such a name", async () => {
    const files = {
      ...STAGING,
      ...bootstrapped("staging", OWNER),
      ...kustomize("examples/minimal", ["../../apps/base"]),
      ...kustomize("bootstrap", ["../apps/base"], { namespace: "openbao" }),
      ".archive/apps.yaml": [OWNER],
      "docs/apps.yaml": [OWNER],
    };
    for (const here of [live(OWNER, rootOf("staging")), live(OWNER), NO_OBJECTS])
      await assertOthers([], files, here);
    await assertOthers(
      [inFile("docs")],
      { ...files, ...bootstrapped("docs", OWNER) },
      live(OWNER, rootOf("staging")),
    );
  });

  it("resolves the path of an ExternalArtifact within the folder that has the artifact's name", async () => {
    const from = (name: string, path: string): object =>
      flux(name, path, { sourceRef: { kind: "ExternalArtifact", name } });
    const cluster = (name: string): Files => ({
      ...kustomize(`apps/${name}`, []),
      ...kustomize(`infrastructure/${name}`, ["../../apps/base"]),
      ...bootstrapped(name, from("infrastructure", `./${name}`)),
    });
    const here = live(from("infrastructure", "./staging"), rootOf("staging"));
    const found = await readersOf(FILE, { ...BASE, ...cluster("staging"), ...cluster("prod") }, here);
    assert.deepEqual(
      [found.others, found.ownOverlays],
      [
        ["Kustomization infrastructure (clusters/prod/apps.yaml) with the overlay infrastructure/prod"],
        ["infrastructure/staging/kustomization.yaml"],
      ],
    );
  });

  it("reports another cluster's HelmRelease that uses the same values file", async () => {
    const chart = {
      spec: {
        chart: "./chart",
        valuesFiles: ["./values.yaml"],
        sourceRef: { kind: "GitRepository", name: "flux-system" },
      },
    };
    const release = [{ ...RELEASE[0], spec: { chart } }];
    const files = {
      "values.yaml": VALUES,
      "clusters/staging/bao.yaml": release,
      "clusters/prod/bao.yaml": release,
    };
    await assertOthers(
      ["HelmRelease openbao (clusters/prod/bao.yaml)"],
      files,
      live(rootOf("staging")),
      "values.yaml",
    );
  });
});

describe("the search for other installations that read a file through Argo CD", () => {
  const values = "values/common.yaml";
  const own = application("openbao", chartWith([values]));
  const inProd = ["Application openbao-prod (argo/prod.yaml)"];
  const withProd = (source: object | object[]): Files => ({
    [values]: VALUES,
    "chart/Chart.yaml": "name: openbao\n",
    "argo/staging.yaml": [own],
    "argo/prod.yaml": [application("openbao-prod", source, REMOTE)],
  });

  for (const [title, source] of Object.entries({
    "a reference to another source": chartWith([values]),
    "a relative path": { path: "chart", helm: { valueFiles: [`../${values}`] } },
    "an absolute path": { path: "chart", helm: { valueFiles: [`/${values}`] } },
    "a pattern": chartWith(["values/*.yaml"]),
    "another branch": { path: "chart", targetRevision: "v1", helm: { valueFiles: [`/${values}`] } },
  }))
    it(`reports an Application that uses the same values file through ${title}`, async () => {
      await assertOthers(inProd, withProd(source), live(own), values);
    });

  it("reports an Application of the same chart for the chart's values.yaml, but not for other files in the chart's folder", async () => {
    const here = live(application("openbao", { path: "chart", helm: { valueFiles: ["staging.yaml"] } }));
    const files = { ...withProd({ path: "chart" }), "argo/staging.yaml": "" };
    await assertOthers(inProd, files, here, "chart/values.yaml");
    await assertOthers([], files, here, "chart/staging.yaml");
  });

  it("reports a directory Application only if it recurses into subfolders and does not exclude the file", async () => {
    const here = live(application("openbao", { path: "apps/base" }));
    const filesWith = (directory: object): Files => ({
      ...withProd({ path: "apps", directory }),
      [FILE]: RELEASE,
    });
    await assertOthers(inProd, filesWith({ recurse: true }), here);
    await assertOthers([], filesWith({}), here);
    await assertOthers([], filesWith({ recurse: true, exclude: "{base/*,other.yaml}" }), here);
  });

  it("ignores an Application of another repository", async () => {
    const source = {
      repoURL: "https://git.example.test/team/shop",
      path: "chart",
      helm: { valueFiles: [`/${values}`] },
    };
    await assertOthers([], withProd(source), live(own), values);
  });

  it("reports a live Application for another namespace only once, and names its manifest if Git has one", async () => {
    const prod = application("openbao-prod", chartWith([values]), { namespace: "prod" });
    await assertOthers(
      inProd,
      { "argo/prod.yaml": [prod], "argo/staging.yaml": [own] },
      live(own, prod),
      values,
    );
    await assertOthers(
      ["Application openbao-prod (in this cluster)"],
      { [values]: VALUES },
      live(own, prod),
      values,
    );
  });

  it("recognises that a values file is read only by another release in this cluster", async () => {
    const prod = application("openbao-prod", chartWith(["prod.yaml"]), { namespace: "prod" });
    const { others, isReadHere } = await readersOf("prod.yaml", { "prod.yaml": VALUES }, live(own, prod));
    assert.deepEqual([others, isReadHere], [["Application openbao-prod (in this cluster)"], false]);
  });

  it("recognises that an empty values file is read only by another release in this cluster", async () => {
    const prod = application("openbao-prod", chartWith(["prod.yaml"]), { namespace: "prod" });
    for (const text of ["", "{}\n", "---\n# Only for production\n{}\n"]) {
      const { others } = await readersOf("prod.yaml", { "prod.yaml": text }, live(own, prod));
      assert.deepEqual(others, ["Application openbao-prod (in this cluster)"], text);
    }
  });

  it("ignores the parents in an app of apps, and other charts that share the same global values", async () => {
    const root = application("root", { path: ".", directory: { recurse: true } }, { namespace: "argocd" });
    const shop = application("shop", chartWith([values], "shop"), { namespace: "shop" });
    const files = {
      [values]: "global: {}\n",
      "argo/all.yaml": [own, shop],
      "root.yaml": [root],
      "bootstrap/root.yaml": [root],
    };
    for (const here of [live(own, root, shop), live(own), NO_OBJECTS])
      await assertOthers([], files, here, values);
  });

  it("reports another cluster's parent Application that applies the same Application manifest", async () => {
    const inline = application("openbao", { repoURL: "https://charts.example.test", chart: "openbao" });
    const root = application("root", { path: "argo" }, { namespace: "argocd" });
    const files = { "argo/bao.yaml": [inline], "staging/root.yaml": [root] };
    await assertOthers([], files, live(inline, root), "argo/bao.yaml");
    const prod = { "prod/root.yaml": [application("root-prod", { path: "argo" }, { namespace: "argocd" })] };
    await assertOthers(
      ["Application root-prod (prod/root.yaml)"],
      { ...files, ...prod },
      live(inline, root),
      "argo/bao.yaml",
    );
  });

  it("does not report the live Application's own manifest if an overlay patches it or a chart renders it", async () => {
    const patched = {
      "argo/bao.yaml": [application("openbao", chartWith([values]), { namespace: "replaced" })],
      ...kustomize("argo", ["bao.yaml"], { patches: [{ patch: "..." }] }),
    };
    await assertOthers([], patched, live(own), values);
    const template = application("{{ .Values.name }}", chartWith([values]), {
      server: "{{ .Values.server }}",
    });
    const chart = {
      "argo/templates/bao.yaml": `{{- if .Values.bao }}\n${JSON.stringify(template)}\n{{- end }}\n`,
    };
    await assertOthers([], chart, live(own), values);
  });

  describe("with an ApplicationSet", () => {
    const list = {
      list: { elements: ["staging", "prod"].map((name) => ({ name, url: `https://${name}.example.test` })) },
    };
    const staging = (files: string[]): ThisCluster =>
      live(application("openbao-staging", chartWith(files), { server: "https://staging.example.test" }));
    const setOf = (generator: object, files: string[], name = "{{name}}"): Files => ({
      "set.yaml": [
        applicationSet([generator], application(`openbao-${name}`, chartWith(files), { server: "{{url}}" })),
      ],
    });

    for (const [title, generator] of Object.entries({
      list,
      "Git files": { git: { repoURL: URL, files: [{ path: "clusters/**/config.json" }] } },
      matrix: { matrix: { generators: [{ list: { elements: [{ app: "openbao" }] } }, list] } },
    }))
      it(`reports the other Applications of a ${title} generator for a fixed path, but not for a path with parameters`, async () => {
        const configs = list.list.elements.map((one) => [`clusters/${one.name}/config.json`, [one]]);
        const files = {
          ...setOf(generator, [values, "values/{{ .name }}.yaml"]),
          ...Object.fromEntries(configs),
        };
        const here = staging([values, "values/staging.yaml"]);
        await assertOthers(["Application openbao-prod (set.yaml)"], files, here, values);
        await assertOthers([], files, here, "values/staging.yaml");
      });

    it("assumes that a clusters generator has other Applications that read a fixed path, but not a path with parameters", async () => {
      const files = setOf({ clusters: {} }, [values, "values/{{name}}.yaml"]);
      const here = staging([values, "values/staging.yaml"]);
      const expected = ["the other Applications of ApplicationSet fleet (set.yaml)"];
      await assertOthers(expected, files, here, values);
      await assertOthers(expected, files, NO_OBJECTS, values);
      await assertOthers([], files, here, "values/staging.yaml");
    });

    it("reports only the Applications that really exist if the clusters generator runs in this cluster", async () => {
      const generated = (name: string, destination?: object): object => ({
        ...application(name, chartWith([values]), destination),
        metadata: { name, namespace: "argocd", ownerReferences: [{ kind: "ApplicationSet", name: "fleet" }] },
      });
      const files = setOf({ clusters: {} }, [values]);
      const local = generated("openbao-in-cluster");
      await assertOthers([], files, live(local), values);
      const { others } = await readersOf(values, files, live(local, generated("openbao-prod", REMOTE)));
      assert.match(others.join(), /^Application openbao-prod [^,]*$/);

      const withCopy = { ...files, "prod/set.yaml": files["set.yaml"]! };
      assert.match((await readersOf(values, withCopy, live(local))).others.join(), /prod\/set\.yaml/);
    });

    it("still reports a shared file if the names of the Applications cannot be rendered", async () => {
      const files = setOf(list, [values], "{{ .name | lower }}");
      await assertOthers(
        ["the other Applications of ApplicationSet fleet (set.yaml)"],
        files,
        staging([values]),
        values,
      );
    });

    it("reports nothing if each app's folder gets an Application, but reports a shared base if each overlay gets one", async () => {
      const template = application(
        "{{path.basename}}",
        { path: "{{.path.path}}" },
        { namespace: "{{path.basename}}" },
      );
      const over = (path: string): Files => ({
        "set.yaml": [applicationSet([{ git: { repoURL: URL, directories: [{ path }] } }], template)],
      });
      const owner = (path: string, name: string): ThisCluster =>
        live(application(name, { path }, { namespace: name }));
      await assertOthers(
        [],
        { ...BASE, "apps/shop/shop.yaml": "", ...over("apps/*") },
        owner("apps/base", "base"),
      );
      await assertOthers(
        [`Application production (set.yaml) with ${PRODUCTION_OVERLAY}`],
        { ...BOTH, ...over("apps/overlays/*") },
        owner("apps/overlays/staging", "staging"),
      );
    });
  });
});

describe("the search for other installations that read a file", () => {
  const git = (folder: string, ...args: string[]): string =>
    execFileSync("git", ["-C", folder, ...args], { encoding: "utf8" });

  it("reads the commit and not the working tree, and gives paths relative to a checkout in a subfolder", async () => {
    const checkout = join(
      repository({ ...BOTH, "clusters/prod.yaml": [flux("apps", "apps/overlays/production")] }),
      "apps",
    );
    mkdirSync(join(checkout, "overlays/production"), { recursive: true });
    writeFileSync(join(checkout, "overlays/production/kustomization.yaml"), "resources: []\n");
    const [found] = await findReaders(checkout, "main", ["base/release.yaml"], live(OWNER));
    assert.deepEqual(found?.others, [
      "Kustomization apps (../clusters/prod.yaml) with the overlay overlays/production",
    ]);
    assert.equal(found.ownOverlays[0], "overlays/staging/kustomization.yaml");
  });

  it("survives broken, binary and huge files, cycles, and paths that leave the repository", async () => {
    const aliases = Array.from(
      { length: 40 },
      (_, index) => `a${index + 1}: &a${index + 1} [*a${index}, *a${index}]`,
    );
    const files = {
      ...BOTH,
      ...kustomize("apps/base", [
        "release.yaml",
        ".",
        "../loop",
        "../../../out",
        "/etc",
        "https://example.test/a",
        "../ring/a",
      ]),
      ...kustomize("apps/loop", ["../base"]),
      "apps/ring": { link: "ring/ring" },
      "apps/up": { link: ".." },
      "broken/kustomization.yaml": "resources: [\n",
      "odd/kustomization.yaml": [{ resources: 1, patches: [null, 2], configMapGenerator: [{ files: [{}] }] }],
      "binary.yaml": "\0argoproj.io/v1 kind: Application\0",
      "deep.yaml": `apiVersion: argoproj.io/v1\nkind: Application\nspec: ${"[".repeat(100_000)}`,
      "huge.yaml": "kind: GitRepository\n".repeat(500_000),
      "aliases.yaml": `a0: &a0 x\n${aliases.join("\n")}\napiVersion: argoproj.io/v1\nkind: Application\nspec: {source: *a40, sources: *a40}`,
    };
    const here = { ...live(OWNER), objects: [OWNER, null, 3, { spec: [] }] };
    const found = await findReaders(repository(files), "main", [FILE, "../out", "apps/ring/a"], here);
    assert.deepEqual(
      found.map(({ others }) => others),
      [[PRODUCTION_OVERLAY], [], []],
    );
  });

  it("terminates even if each of 40 nested kustomizations doubles the number of name prefixes", async () => {
    const levels = Array.from({ length: 40 }, (_, level) =>
      ["a", "b"].map((name) =>
        kustomize(
          `${name}${level}`,
          level === 39 ? ["../apps/base"] : [`../a${level + 1}`, `../b${level + 1}`],
          { namePrefix: name },
        ),
      ),
    );
    const { others } = await readersOf(
      FILE,
      Object.assign({}, BASE, ...levels.flat()),
      live(flux("apps", "a0")),
    );
    assert.ok(others.length > 0);
  });

  it("recognises this repository by the clone's remote, even if the remote is a fork", async () => {
    const shop = application(
      "shop",
      { repoURL: "https://git.example.test/team/shop", path: "apps/base" },
      { namespace: "shop" },
    );
    const checkout = repository({
      ...BASE,
      "argo.yaml": [
        application("one", { path: "apps/base" }),
        application("two", { path: "apps/base" }, REMOTE),
        shop,
      ],
    });
    git(checkout, "remote", "add", "origin", "git@git.example.test:someone/fleet.git");
    const [found] = await findReaders(checkout, "main", [FILE], NO_OBJECTS);
    assert.deepEqual(found?.others, ["Application one (argo.yaml)", "Application two (argo.yaml)"]);
  });

  it("replaces terminal control characters in the names that it reports", async () => {
    const files = { ...STAGING, ...kustomize("apps/overlays/\u001b[2J", ["../../base"]) };
    await assertOthers(["the overlay apps/overlays/?[2J"], files, live(OWNER));
  });

  it("refuses a partial clone that lacks files, and fetches none of them", async () => {
    const origin = repository(BOTH);
    const clone = tempFolder("partial");
    git(origin, "config", "uploadpack.allowFilter", "true");
    git(clone, "clone", "--quiet", "--no-checkout", "--filter=blob:none", `file://${origin}`, ".");
    const before = git(clone, "count-objects", "-v");
    await assert.rejects(findReaders(clone, "HEAD", [FILE], NO_OBJECTS), {
      name: "LandRefusal",
      message: /partial clone/,
    });
    assert.equal(git(clone, "count-objects", "-v"), before);
  });

  it("refuses a repository with more files than its limit", async () => {
    await assert.rejects(CommitTree.open(repository(BOTH), "main", 3), {
      name: "LandRefusal",
      message: /has 4 files.*limited to 3/,
    });
  });
});
