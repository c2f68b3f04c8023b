import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CommitTree } from "../../../../components/checkout/readers/commitTree";
import { findReaders, type ThisCluster } from "../../../../components/checkout/readers/findReaders";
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
} from "../../../support/fixtures/gitOpsRepository";
import { tempFolder } from "../../../support/tempFolder";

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

describe("the readers of a file, through Kustomize", () => {
  it("are both overlays if no live object shows which is this cluster's", async () => {
    await assertUnknown([PRODUCTION_OVERLAY, STAGING_OVERLAY], BOTH);
  });

  it("are the other overlay if the live owner applies one, whose own patches are listed in their order", async () => {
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
    assert.deepEqual(await readersOf(FILE, files, live(OWNER)), {
      file: FILE,
      others: [PRODUCTION_OVERLAY],
      isOwnUnknown: false,
      isReadHere: true,
      ownOverlays: ["apps/overlays/staging/kustomization.yaml"],
      ownPatches: ["small/first", "old", "last"].map((name) => `apps/overlays/staging/${name}.yaml`),
    });
  });

  it("give the innermost folder that only this cluster reads as its overlay", async () => {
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
    it(`include an overlay with ${JSON.stringify(fields)}, although that file does not exist yet`, async () => {
      const files = {
        ...kustomize("apps/overlays/staging", [path]),
        "apps/overlays/production/Kustomization": [fields],
      };
      await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER), "apps/base/new.yaml");
    });

  it("show that this cluster does not read another overlay's file", async () => {
    const files = { ...BOTH, ...kustomize("apps/overlays/production", ["../../base", "own.yaml"]) };
    const { others, isReadHere } = await readersOf("apps/overlays/production/own.yaml", files, live(OWNER));
    assert.deepEqual({ others, isReadHere }, { others: [PRODUCTION_OVERLAY], isReadHere: false });
  });

  it("include an overlay that builds on this cluster's", async () => {
    const files = { ...STAGING, ...kustomize("apps/overlays/production", ["../staging"]) };
    await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER));
    await assertOthers([STAGING_OVERLAY], STAGING, live(flux("apps", "apps/base")));
  });

  it("include an overlay that lies beside the base in a folder named components", async () => {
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

  it("include the other overlay of a list of all overlays", async () => {
    const files = { ...BOTH, ...kustomize("", ["apps/overlays/staging", "apps/overlays/production"]) };
    await assertOthers([PRODUCTION_OVERLAY], files, live(OWNER));
    await assertUnknown([PRODUCTION_OVERLAY, STAGING_OVERLAY], files);
  });

  it("include an overlay for another namespace that the same owner applies", async () => {
    const files = {
      ...BASE,
      ...kustomize("apps", ["blue", "green"]),
      ...kustomize("apps/blue", ["../base"], { namespace: "openbao" }),
      ...kustomize("apps/green", ["../base"], { namespace: "second" }),
    };
    const { others, ownOverlays } = await readersOf(FILE, files, live(flux("apps", "apps")));
    assert.deepEqual([others, ownOverlays[0]], [["the overlay apps/green"], "apps/blue/kustomization.yaml"]);
  });

  it("leave out lists above the overlay, and unused bases and components", async () => {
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

  it("leave out this cluster's other apps that get their variables from the same component", async () => {
    const files = {
      "settings/variables.yaml": [{ kind: "ConfigMap", data: { REPLICAS: "1" } }],
      ...kustomize("settings", ["variables.yaml"], { kind: "Component" }),
      ...kustomize("apps/openbao", [], { namespace: "openbao", components: ["../../settings"] }),
      ...kustomize("apps/shop", [], { namespace: "shop", components: ["../../settings"] }),
    };
    await assertOthers([], files, live(flux("apps", "apps")), "settings/variables.yaml");
  });

  it("leave out this cluster's other apps that have the same general network policy, but not OpenBao's", async () => {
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

  it("do not rule this cluster out if only its owner is known, and another of its objects may read the file", async () => {
    const files = { ...STAGING, ...kustomize("clusters/staging", ["variables.yaml"]) };
    const found = await readersOf("clusters/staging/variables.yaml", files, { ...NO_OBJECTS, owner: OWNER });
    assert.deepEqual([found.others, found.isReadHere], [[], undefined]);
  });

  it("are found through links to files and folders", async () => {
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

  it("include another environment's link that no manifest uses, but not a link in the docs", async () => {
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

describe("the readers of a file, through Flux", () => {
  const apps = flux("apps", "./apps");
  const samePath = { [FILE]: RELEASE, ...bootstrapped("staging", apps), ...bootstrapped("prod", apps) };
  const inFile = (cluster: string): string => `Kustomization apps (clusters/${cluster}/apps.yaml)`;

  it("do not include the manifest of the live object", async () => {
    const files = { ...STAGING, ...bootstrapped("staging", OWNER) };
    for (const here of [live(OWNER, rootOf("staging")), live(OWNER), NO_OBJECTS])
      await assertOthers([], files, here);
  });

  it("do not include a manifest whose path a patch changes from the base to this cluster's overlay", async () => {
    const files = {
      ...STAGING,
      "clusters/base/apps.yaml": [flux("apps", "apps/base")],
      ...kustomize("clusters/staging", ["../base/apps.yaml"], { patches: [{ patch: "..." }] }),
    };
    await assertOthers([], files, live(OWNER));
  });

  it("name the other cluster's Kustomization with its overlay", async () => {
    const files = {
      ...BOTH,
      ...bootstrapped("staging", OWNER),
      ...bootstrapped("prod", flux("apps", "apps/overlays/production")),
    };
    await assertOthers([`${inFile("prod")} with ${PRODUCTION_OVERLAY}`], files, live(OWNER));
  });

  it("include another cluster's Kustomization with the same path and no overlay", async () => {
    await assertOthers([inFile("prod")], samePath, live(apps, rootOf("staging")));
    assert.equal(
      (await readersOf(FILE, { ...samePath, ...BASE }, live(apps, rootOf("staging")))).ownOverlays[0],
      undefined,
    );
  });

  it("are both of two equal Kustomizations if the live objects fit either", async () => {
    await assertUnknown([inFile("prod"), inFile("staging")], samePath, live(apps));
    await assertUnknown([inFile("prod"), inFile("staging")], samePath);
  });

  it("include the only manifest in Git if the live root shows that it is another cluster's", async () => {
    await assertOthers(
      [inFile("prod")],
      { [FILE]: RELEASE, ...bootstrapped("prod", apps) },
      live(apps, rootOf("staging")),
    );
  });

  it("include another cluster at the top of a chain of Kustomizations", async () => {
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

  it("include another cluster's overlay that includes the same manifest", async () => {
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

  it("are found in an artifact of a subfolder, whose manifests have placeholders, beside a tenant's artifact", async () => {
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

  it("include a Kustomization that reads the file through its components", async () => {
    const files = {
      ...kustomize("apps/overlays/staging", ["../../../extra/release.yaml"]),
      ...kustomize("extra", ["release.yaml"], { kind: "Component" }),
      ...bootstrapped("prod", flux("apps", "empty", { components: ["../extra"] })),
    };
    await assertOthers([inFile("prod")], files, live(OWNER), "extra/release.yaml");
  });

  it("include a live Kustomization for another namespace or cluster, but not a parent", async () => {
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

  it("are named with their namespace if a live one has the name of this release's Kustomization", async () => {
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

  it("include a live Kustomization whose variables give the release another namespace", async () => {
    const into = (name: string): object => flux(name, "apps", { postBuild: { substitute: { NS: name } } });
    const files = { [FILE]: "kind: HelmRelease\nmetadata:\n  namespace: ${NS}\n" };
    await assertOthers(
      ["Kustomization second (in this cluster)"],
      files,
      live(into("openbao"), into("second")),
    );
  });

  it("leave out a Kustomization whose source is another repository", async () => {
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

  it("include the other overlay if each cluster patches its path into one Kustomization", async () => {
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

  it("include a second installation in this cluster that only patches set apart", async () => {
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

  it("do not include the owner's manifest if a kustomization moves it to the only namespace that can be listed", async () => {
    const own = flux("openbao", "apps/base");
    const files = {
      ...BASE,
      "sync/openbao.yaml": [own],
      ...kustomize("sync", ["openbao.yaml"], { namespace: "openbao" }),
      ...bootstrapped("home", flux("sync", "sync")),
    };
    await assertOthers([], files, live({ ...own, metadata: { name: "openbao", namespace: "openbao" } }));
  });

  it("leave out examples, archives and the folder bootstrap, but not a cluster with such a name", async () => {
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

  it("follow the path of a generated artifact into the folder with the artifact's name", async () => {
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

  it("include another cluster's HelmRelease with the same values file", async () => {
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

describe("the readers of a file, through Argo CD", () => {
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
    "a reference to a source": chartWith([values]),
    "a relative path": { path: "chart", helm: { valueFiles: [`../${values}`] } },
    "an absolute path": { path: "chart", helm: { valueFiles: [`/${values}`] } },
    "a pattern": chartWith(["values/*.yaml"]),
    "another branch": { path: "chart", targetRevision: "v1", helm: { valueFiles: [`/${values}`] } },
  }))
    it(`include an Application that has the same values through ${title}`, async () => {
      await assertOthers(inProd, withProd(source), live(own), values);
    });

  it("include an Application of the same chart for values.yaml, but not for the other files beside it", async () => {
    const here = live(application("openbao", { path: "chart", helm: { valueFiles: ["staging.yaml"] } }));
    const files = { ...withProd({ path: "chart" }), "argo/staging.yaml": "" };
    await assertOthers(inProd, files, here, "chart/values.yaml");
    await assertOthers([], files, here, "chart/staging.yaml");
  });

  it("include an Application of a directory only if it recurses and does not exclude the file", async () => {
    const here = live(application("openbao", { path: "apps/base" }));
    const filesWith = (directory: object): Files => ({
      ...withProd({ path: "apps", directory }),
      [FILE]: RELEASE,
    });
    await assertOthers(inProd, filesWith({ recurse: true }), here);
    await assertOthers([], filesWith({}), here);
    await assertOthers([], filesWith({ recurse: true, exclude: "{base/*,other.yaml}" }), here);
  });

  it("leave out an Application of another repository", async () => {
    const source = {
      repoURL: "https://git.example.test/team/shop",
      path: "chart",
      helm: { valueFiles: [`/${values}`] },
    };
    await assertOthers([], withProd(source), live(own), values);
  });

  it("name a live Application for another namespace once, with its manifest if it has one", async () => {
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

  it("show that a values file is only that of another release in this cluster", async () => {
    const prod = application("openbao-prod", chartWith(["prod.yaml"]), { namespace: "prod" });
    const { others, isReadHere } = await readersOf("prod.yaml", { "prod.yaml": VALUES }, live(own, prod));
    assert.deepEqual([others, isReadHere], [["Application openbao-prod (in this cluster)"], false]);
  });

  it("show that a values file without values is only that of another release in this cluster", async () => {
    const prod = application("openbao-prod", chartWith(["prod.yaml"]), { namespace: "prod" });
    for (const text of ["", "{}\n", "---\n# Only for production\n{}\n"]) {
      const { others } = await readersOf("prod.yaml", { "prod.yaml": text }, live(own, prod));
      assert.deepEqual(others, ["Application openbao-prod (in this cluster)"], text);
    }
  });

  it("leave out the parents of an app of apps, and other charts with the same global values", async () => {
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

  it("include another cluster's parent that applies the Application with the inline values", async () => {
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

  it("do not include the live Application's manifest that an overlay patches or a chart renders", async () => {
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
      it(`share a path without parameters among the Applications of a ${title} generator, and no other`, async () => {
        const configs = list.list.elements.map((one) => [`clusters/${one.name}/config.json`, [one]]);
        const files = {
          ...setOf(generator, [values, "values/{{ .name }}.yaml"]),
          ...Object.fromEntries(configs),
        };
        const here = staging([values, "values/staging.yaml"]);
        await assertOthers(["Application openbao-prod (set.yaml)"], files, here, values);
        await assertOthers([], files, here, "values/staging.yaml");
      });

    it("take a clusters generator for a possible reader of a path without parameters", async () => {
      const files = setOf({ clusters: {} }, [values, "values/{{name}}.yaml"]);
      const here = staging([values, "values/staging.yaml"]);
      const expected = ["the other Applications of ApplicationSet fleet (set.yaml)"];
      await assertOthers(expected, files, here, values);
      await assertOthers(expected, files, NO_OBJECTS, values);
      await assertOthers([], files, here, "values/staging.yaml");
    });

    it("are only the live Applications of a clusters generator that runs in this cluster", async () => {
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

    it("still find sharing if the names of the Applications cannot be rendered", async () => {
      const files = setOf(list, [values], "{{ .name | lower }}");
      await assertOthers(
        ["the other Applications of ApplicationSet fleet (set.yaml)"],
        files,
        staging([values]),
        values,
      );
    });

    it("share nothing among one Application for each app's folder, but a base among one for each overlay", async () => {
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

describe("the search for readers", () => {
  const git = (folder: string, ...args: string[]): string =>
    execFileSync("git", ["-C", folder, ...args], { encoding: "utf8" });

  it("reads the commit and not the working tree, with paths from a checkout in a subfolder", async () => {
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

  it("ends although each of 40 levels doubles the names of the resources", async () => {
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

  it("recognises this repository by the clone's remote, also if that is a fork", async () => {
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

  it("cleans names for the terminal", async () => {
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
