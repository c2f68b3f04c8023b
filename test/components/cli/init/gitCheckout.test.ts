import assert from "node:assert/strict";
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseDocument, stringify } from "yaml";
import { askForCheckout, deriveGitConfig } from "../../../../components/cli/init/gitCheckout.ts";
import type { GitSource } from "../../../../components/cli/init/discover.ts";
import type { ServerApplication } from "../../../../components/release/argocd/serverApplication.ts";
import { valuesSource } from "../../../../components/release/argocd/valuesSource.ts";
import { gitIn } from "../../../support/fixtures/gitTemplate.ts";
import { BASE, fluxKustomization, overlayRepository } from "../../../support/fixtures/overlayRepository.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const repoURL = "https://git.example/me/Platform";
const SERVER = "server:\n  standalone:\n    enabled: true\n";
const CHART = { repoURL: "https://charts.example", chart: "openbao" };

function deployedBy(spec: object, dependency?: string): ServerApplication {
  const application = {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name: "bao" },
    spec,
  };
  return { application, chartSource: 0, mayBeCopy: false, ...(dependency && { dependency }) };
}

const withFiles = (valueFiles: string[], helm = {}, url = repoURL): ServerApplication =>
  deployedBy({
    sources: [
      { ...CHART, helm: { valueFiles, ...helm } },
      { repoURL: url, ref: "git" },
    ],
  });
const ONE_FILE = withFiles(["$git/bao/a.yaml"]);
const INLINE = withFiles(["$git/bao/a.yaml"], { values: SERVER });
const MANIFEST = stringify(INLINE.application);

const argoCdSource = (found: ServerApplication): GitSource => ({
  argoCd: valuesSource(found),
  here: { release: "bao", namespace: "bao", objects: [found.application], owner: found.application },
});

function cloneWith(files: Readonly<Record<string, string>> = {}): string {
  const folder = realpathSync(tempFolder("clone"));
  for (const [file, text] of Object.entries({ "bao/a.yaml": SERVER, ...files })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  const git = gitIn(folder);
  git("init", "--quiet");
  git("remote", "add", "origin", "git@alias:me/platform.git");
  git("add", ".");
  git("-c", "user.name=t", "-c", "user.email=t@localhost", "commit", "-qm", "start");
  return folder;
}

describe("the config key git that init derives for Argo CD", () => {
  for (const [title, found, files, expected] of [
    [
      "the values file of a wrapper chart",
      deployedBy({ source: { repoURL, path: "./bao" } }, "openbao"),
      { "bao/values.yaml": "openbao:\n  server: {}\n" },
      { values: "bao/values.yaml" },
    ],
    [
      "a values file whose path is relative to the chart",
      deployedBy({ source: { repoURL, path: "chart", helm: { valueFiles: ["../bao/a.yaml"] } } }),
      { "chart/values.yaml": SERVER },
      { values: "bao/a.yaml" },
    ],
    [
      "the last values file that configures the server",
      withFiles(["$git/bao/a.yaml", "$git/b.yaml", "$git/c.yaml", "$git/gone.yaml"], {
        ignoreMissingValueFiles: true,
      }),
      { "b.yaml": SERVER, "c.yaml": "ui: {}\n" },
      { values: "b.yaml" },
    ],
    [
      "the last match of a glob that configures the server",
      withFiles(["$git/bao/*.yaml"]),
      { "bao/b.yaml": SERVER, "bao/c.yaml": "ui: {}\n", "bao/deeper/d.yaml": SERVER },
      { values: "bao/b.yaml" },
    ],
    [
      "a file with an entry of its own, which a later glob does not read again",
      withFiles(["$git/bao/b.yaml", "$git/bao/a.yaml", "$git/bao/*.yaml"]),
      { "bao/b.yaml": SERVER },
      { values: "bao/a.yaml" },
    ],
    [
      "the match of a later glob that an earlier one has not read",
      withFiles(["$git/bao/b*.yaml", "$git/bao/*.yaml"]),
      { "bao/b.yaml": SERVER },
      { values: "bao/a.yaml" },
    ],
    [
      "the chart's values.yaml if a glob reads it again after another file",
      deployedBy({ source: { repoURL, path: "bao", helm: { valueFiles: ["values*.yaml"] } } }),
      { "bao/values.yaml": SERVER, "bao/values-prod.yaml": SERVER },
      { values: "bao/values.yaml" },
    ],
    [
      "the file before a glob that matches nothing, if Argo CD ignores missing files",
      withFiles(["$git/bao/a.yaml", "$git/gone/*.yaml"], { ignoreMissingValueFiles: true }),
      {},
      { values: "bao/a.yaml" },
    ],
    [
      "a file whose path has the Application's name as a variable",
      deployedBy({ source: { repoURL, path: ".", helm: { valueFiles: ["$ARGOCD_APP_NAME/*.yaml"] } } }),
      {},
      { values: "bao/a.yaml" },
    ],
    [
      "the Application's manifest if its inline values override the file",
      INLINE,
      { "app.yml": MANIFEST },
      { application: "app.yml" },
    ],
  ] as const)
    it(`names ${title}, from any folder of the clone`, async () => {
      const checkout = cloneWith(files);
      assert.deepEqual(await deriveGitConfig(argoCdSource(found), join(checkout, "bao"), "."), {
        checkout,
        ...expected,
      });
      assert.equal(gitIn(checkout)("status", "--porcelain"), "");
    });

  for (const [when, found, files, why] of [
    [
      "the values file is in a repository that is not a remote of the clone",
      withFiles(["$git/bao/a.yaml"], {}, "https://git.example/other"),
      {},
      /"other", which is not a remote/,
    ],
    ["the clone lacks the values file", withFiles(["$git/gone.yaml"]), {}, /has no file gone\.yaml/],
    ["a glob matches nothing", withFiles(["$git/gone/*.yaml"]), {}, /has no file gone\/\*\.yaml/],
    [
      "the path of a values file has an unknown variable",
      withFiles(["$git/bao/a.yaml", "$git/${KUBE_VERSION}/*.yaml"], { ignoreMissingValueFiles: true }),
      {},
      /does not know the variable/,
    ],
    ["the values file comes from a URL", withFiles(["https://git.example/values.yaml"]), {}, /from a URL/],
    [
      "SOPS has encrypted the values file",
      ONE_FILE,
      { "bao/a.yaml": `${SERVER}sops: {}\n` },
      /encrypted by SOPS/,
    ],
    [
      "the Application's manifest is a template",
      INLINE,
      { "app.yaml": `{{- if .Values.bao }}\n${MANIFEST}{{- end }}\n` },
      /A template/,
    ],
    [
      "two files have the Application's manifest",
      INLINE,
      { "eu.yaml": MANIFEST, "us.yaml": MANIFEST },
      /both eu\.yaml and us\.yaml/,
    ],
  ] as const)
    it(`cannot be derived if ${when}, and the error says so`, () =>
      assert.rejects(deriveGitConfig(argoCdSource(found), cloneWith(files), "."), why));

  it("is derived for a clone that contains this project only if Git ignores the project's folder", async () => {
    const checkout = cloneWith({ ".gitignore": "ignored/\n", "ignored/file": "" });
    await assert.rejects(
      deriveGitConfig(argoCdSource(ONE_FILE), checkout, join(checkout, "bao")),
      /inside that clone/,
    );
    assert.equal(
      (await deriveGitConfig(argoCdSource(ONE_FILE), checkout, join(checkout, "ignored"))).checkout,
      checkout,
    );
  });
});

describe("the branch that init proposes", () => {
  it("has a new name if an earlier migration has left its branch in the clone or on the remote", async () => {
    const checkout = cloneWith();
    gitIn(checkout)("branch", "openbao-raft");
    gitIn(checkout)("update-ref", "refs/remotes/origin/openbao-raft-2", "HEAD");
    assert.equal((await deriveGitConfig(argoCdSource(ONE_FILE), checkout, ".")).branch, "openbao-raft-3");
  });
});

describe("init's question for the path of the Git clone", () => {
  async function answering(...typed: string[]) {
    const screen: string[] = [];
    const answer = await askForCheckout(argoCdSource(ONE_FILE), ".", {
      ask: (question) => (screen.push(question), Promise.resolve(typed.shift())),
      show: (text) => void screen.push(...text.split("\n")),
    });
    return { answer, screen };
  }

  it("takes three lines of at most 80 characters, and names the file that will be edited", async () => {
    const { screen } = await answering(cloneWith());
    assert.deepEqual(screen.slice(2), ["It will edit bao/a.yaml."]);
    assert.ok(screen.every((line) => line.length <= 80));
  });

  it("leaves the commit to the user if the user only presses Enter", async () =>
    assert.equal((await answering("", cloneWith())).answer, undefined));

  it("is asked again after a folder that is not a Git clone", async () => {
    const { answer, screen } = await answering(join(tempFolder("empty"), "missing"), cloneWith());
    assert.match(screen.join(" "), /it is not a Git clone/);
    assert.equal(answer?.values, "bao/a.yaml");
  });
});

describe("the config key git that init proposes for Flux (F121)", () => {
  async function propose(files: Record<string, string | undefined> = {}, path = "./apps/staging") {
    const owner = fluxKustomization(path);
    const here = { release: "openbao", namespace: "openbao", objects: [owner], owner };
    const typed = [overlayRepository(files).checkout];
    const screen: string[] = [];
    const answer = await askForCheckout({ here }, ".", {
      ask: () => Promise.resolve(typed.shift()),
      show: (text) => void screen.push(text),
    });
    return {
      files: answer && [answer.helmRelease, answer.patch],
      screen: screen.join(" ").replace(/\s+/g, " "),
    };
  }

  it("has a patch in this cluster's overlay if another overlay reads the HelmRelease", async () => {
    const { files, screen } = await propose();
    assert.deepEqual(files, [BASE, "apps/staging/openbao-raft-patch.yaml"]);
    assert.match(screen, /also read by .*apps\/production\. So the last stage will leave that file alone/);
  });

  it("has only the HelmRelease's file if the repository has one cluster", async () => {
    assert.deepEqual((await propose({ "apps/production/kustomization.yaml": undefined })).files, [
      BASE,
      undefined,
    ]);
  });

  it("names this cluster's copy if each cluster has its own HelmRelease", async () => {
    const copy = readFileSync(join(overlayRepository().checkout, BASE), "utf8");
    const own = {
      "apps/staging/kustomization.yaml": "resources: [bao.yaml]\n",
      "apps/staging/bao.yaml": copy,
    };
    assert.deepEqual((await propose(own)).files, ["apps/staging/bao.yaml", undefined]);
  });

  it("names this HelmRelease, and not one with the same name in another namespace", async () => {
    const copy = readFileSync(join(overlayRepository().checkout, BASE), "utf8");
    const second = {
      "apps/staging/kustomization.yaml": "resources: [../base, second.yaml]\n",
      "apps/staging/second.yaml": copy.replace("namespace: openbao", "namespace: second"),
    };
    assert.equal((await propose(second)).files?.[0], BASE);
  });

  it("names a HelmRelease whose spec.chart has the kind OCIRepository", async () => {
    const release = parseDocument(readFileSync(join(overlayRepository().checkout, BASE), "utf8"));
    const spec = { url: "oci://registry.example/charts/openbao", ref: { tag: "0.29.6" } };
    release.setIn(["spec", "chart"], { kind: "OCIRepository", spec });
    assert.equal((await propose({ [BASE]: String(release) })).files?.[0], BASE);
  });

  it("is left out if the clone does not have the HelmRelease", async () => {
    const { files, screen } = await propose({ [BASE]: undefined });
    assert.equal(files, undefined);
    assert.match(screen, /no file from which this cluster gets HelmRelease openbao/);
  });
});
