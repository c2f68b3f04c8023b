import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  commandPlugin,
  ensureTools,
  kubernetesPlugin,
  lackingTools,
  toolPath,
} from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

const MICROMAMBA = `while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"; echo '#!/bin/sh' > "$2/bin/helm"; chmod +x "$2/bin/helm"`;
const GO = `[ "$1" != version ] || { echo go version go1.27.0; exit; }
while [ "$1" != -o ]; do shift; done; echo '#!/bin/sh' > "$2"; chmod +x "$2"`;
const PULUMI = `[ "$1" != version ] || { echo v3.259.0; exit; }
to="$PULUMI_HOME/plugins/resource-$4-v$5"; mkdir -p "$to"; echo '#!/bin/sh' > "$to/pulumi-resource-$4"; chmod +x "$to"/*`;
const PLUGINS = ["pulumi-resource-kubernetes", "pulumi-resource-command"];

describe("downloading the rehearsal's tools", () => {
  const before = { ...process.env };
  let dir: string;
  let lines: string[];
  const log = (line: string) => void lines.push(line);
  const program = (name: string, text: string) =>
    writeFileSync(join(dir, "bin", name), `#!/bin/sh\necho "$*" >> ${dir}/${name}.calls\n${text}\n`, {
      mode: 0o755,
    });
  const calls = (name: string) =>
    existsSync(join(dir, `${name}.calls`)) ? readFileSync(join(dir, `${name}.calls`), "utf8") : "";

  beforeEach(() => {
    dir = tempFolder("downloads");
    lines = [];
    mkdirSync(join(dir, "bin"));
    for (const name of ["mkdir", "chmod"]) symlinkSync(`/bin/${name}`, join(dir, "bin", name));
    Object.assign(process.env, { PATH: join(dir, "bin"), HOME: dir, XDG_CACHE_HOME: join(dir, "cache") });
    process.env["PULUMI_HOME"] = join(dir, "pulumi");
    delete process.env["PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION"];
  });
  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });

  it("fetches the pinned version of Helm from conda-forge only, without Go, and only once", async () => {
    assert.equal(lackingTools(["helm"]).length, 1);
    program("micromamba", MICROMAMBA);
    assert.deepEqual(lackingTools(["helm"]), []);
    await ensureTools(log, ["helm"]);
    await ensureTools(log, ["helm"]);
    assert.match(
      calls("micromamba"),
      /^create .* --override-channels --channel conda-forge kubernetes-helm==3\.19\.0\n$/,
    );
    assert.match(toolPath("helm"), /tools\/helm-3\.19\.0\/helm$/);
  });

  needs("Linux").it("builds Helm with Go if micromamba fails, and keeps using that build", async () => {
    program("micromamba", "echo no such package; exit 1");
    program("go", GO);
    await ensureTools(log, ["helm"]);
    assert.match(lines.join("\n"), /The download failed: [^]*no such package\nBuilding 1 of 1: helm/);
    program("micromamba", MICROMAMBA);
    await ensureTools(log, ["helm"]);
    assert.match(toolPath("helm"), /tools\/helm-3\.19\.5\/helm$/);
  });

  it("fetches Argo CD only from conda-forge, and continues without it if that fails, so that its stand-in is used", async () => {
    program("argocd", "echo v3.4.3");
    program("micromamba", "echo no such package; exit 1");
    await ensureTools(log, ["argocd"]);
    assert.throws(() => toolPath("argocd"), /was not found/);
    program("micromamba", MICROMAMBA.replaceAll("helm", "argocd"));
    await ensureTools(log, ["argocd"]);
    await ensureTools(log, ["argocd"]);
    assert.match(calls("micromamba"), /^(?:create .* --channel conda-forge argocd-cli==3\.4\.3\n){2}$/);
    assert.match(toolPath("argocd"), /tools\/argocd-cli-3\.4\.3\/argocd$/);
  });

  it("lets the user's Pulumi install the kubernetes and command plugins", async () => {
    program("pulumi", PULUMI);
    await ensureTools(log, PLUGINS);
    assert.match(
      calls("pulumi"),
      /plugin install resource kubernetes 4\.34\.2\nplugin install resource command 1\.2\.1\n/,
    );
    assert.deepEqual([kubernetesPlugin(), commandPlugin()], ["real", "real"]);
  });

  needs("Linux").it(
    "builds an older Kubernetes plugin if the download fails, and calls it a stand-in",
    async () => {
      program("pulumi", `[ "$1" = version ] && echo v3.259.0`);
      const module = join(dir, "module", "cmd", "pulumi-resource-kubernetes");
      mkdirSync(module, { recursive: true });
      writeFileSync(join(module, "schema.json"), "{}");
      program("go", `[ "$1" != mod ] || { echo '{"Dir": "${dir}/module"}'; exit; }\n${GO}`);
      await ensureTools(log, PLUGINS);
      assert.equal(kubernetesPlugin(), "stand-in");
      assert.match(calls("go"), /-X main\.version=4\.34\.2\+built-from-4\.25\.0 /);
      const plugins = join(dir, "cache/openbao-raft-migration/pulumi-home/plugins");
      assert.ok(existsSync(join(plugins, "resource-kubernetes-v4.34.2/pulumi-resource-kubernetes")));
    },
  );

  it("fails with the command that installs a plugin, if Pulumi's automatic plugin installation is disabled", async () => {
    program("pulumi", PULUMI);
    process.env["PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION"] = "true";
    await assert.rejects(ensureTools(log, PLUGINS), /pulumi plugin install resource kubernetes 4\.34\.2/);
    assert.doesNotMatch(calls("pulumi"), /install/);
  });

  it("reports only Pulumi as missing if Pulumi is absent, because it provides the language host and the plugins", () => {
    const lacks = lackingTools(["pulumi", "pulumi-language-nodejs", ...PLUGINS]);
    assert.deepEqual(
      lacks.map(({ what }) => what),
      ["pulumi >=3.259.0 <4"],
    );
  });
});
