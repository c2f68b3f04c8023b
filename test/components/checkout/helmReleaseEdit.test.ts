import assert from "node:assert/strict";
import { parse } from "yaml";
import { helmReleaseEdit } from "../../../components/checkout/helmReleaseEdit";
import { renderValues } from "../../../components/checkout/renderedValues";
import { variablesEdit } from "../../../components/checkout/variablesEdit";
import { raftConfig } from "../../../components/openbao/config/raftConfig";
import { HELM_RELEASE, HELM_RELEASE_RAFT, VARIABLES } from "../../support/fixtures/platformFiles";

const OPTIONS = {
  file: "k8s/helm-release.yaml",
  release: "openbao",
  namespace: "openbao",
  replicas: 3,
  replicasVariable: "openbao_replicas",
};

const HEAD = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata:\n  name: openbao\n";
const HCL = 'storage \\"file\\" { path = \\"/d\\" } listener \\"tcp\\" { tls_disable = 1 }';
const release = (server: string): string => `${HEAD}spec:\n  values:\n    server:\n${server}`;
const serverOf = (text: string): Record<string, never> =>
  (parse(text) as { spec: { values: { server: Record<string, never> } } }).spec.values.server;

describe("helmReleaseEdit", () => {
  it("changes the owned lines only: comments, quotes, anchors, order and spacing stay", () => {
    assert.equal(helmReleaseEdit(HELM_RELEASE, OPTIONS), HELM_RELEASE_RAFT);
  });

  it("changes nothing the second time, also where the Raft config was edited since", () => {
    assert.equal(helmReleaseEdit(HELM_RELEASE_RAFT, OPTIONS), HELM_RELEASE_RAFT);
    const tuned = HELM_RELEASE_RAFT.replace(
      "setNodeId: true\n          config: |\n            ui = true",
      "setNodeId: true\n          config: |\n            ui = false",
    );
    assert.notEqual(tuned, HELM_RELEASE_RAFT);
    assert.equal(helmReleaseEdit(tuned, OPTIONS), tuned);
  });

  it("writes the values where the HelmRelease has none: it runs on the chart's, or takes them from elsewhere", () => {
    const running = 'storage "raft" {}\n';
    const server =
      "    server:\n      standalone:\n        enabled: false\n      ha:\n        enabled: true\n        replicas: 3\n" +
      `        raft:\n          enabled: true\n          setNodeId: true\n          config: |\n            ${running}`;
    const { replicasVariable: _, ...rest } = { ...OPTIONS, runningConfig: running };
    const from = "  valuesFrom:\n    - kind: ConfigMap\n      name: values\n";
    for (const values of ["", "  values:\n", "  values: {}\n"]) {
      const edited = helmReleaseEdit(`${HEAD}spec:\n${from}${values}`, rest);
      assert.equal(edited, `${HEAD}spec:\n${from}  values:\n${server}`);
      assert.equal(helmReleaseEdit(edited, rest), edited);
    }
    for (const none of ["", "{}\n"]) {
      const plain = helmReleaseEdit(none, { ...rest, plainValues: true });
      assert.equal(plain, server.replace(/^ {4}/gm, ""));
    }
  });

  it("knows the release by its name after substitution, as Flux does", () => {
    const named = (name: string, namespace: string): string =>
      HELM_RELEASE.replace("name: openbao", `name: ${name}`).replace(
        "namespace: openbao",
        `namespace: ${namespace}`,
      );
    const edit = (source: string, more: object = {}): string =>
      helmReleaseEdit(source, { ...OPTIONS, ...more });
    const refused = { name: "LandRefusal", message: /no HelmRelease openbao/ };
    const source = named("open${what}", "${space:=openbao}");
    assert.match(edit(source), /^ {2}namespace: \$\{space:=openbao\}\n[^]*storage "raft"/m);
    assert.throws(() => edit(source, { variables: { space: "vault" } }), refused);
    assert.throws(() => edit(source, { variables: { what: "shift" } }), refused);
    // A default is not what counts where a Secret may hold the variable.
    const other = named("openbao", "${space:=vault}");
    assert.throws(() => edit(other), refused);
    assert.ok(edit(other, { secretVariables: true }));
    const left = "  annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}\n  labels:\n";
    assert.throws(() => edit(source.replace("  labels:\n", left)), refused);
  });

  it("adds no standalone and no setNodeId to a file that says Raft by itself: the live values have none (F69)", () => {
    const raft = `raft: {enabled: true, config: "${HCL.replace("file", "raft")}"}`;
    const text = release(`      ha:\n        enabled: true\n        replicas: 1\n        ${raft}\n`);
    const landed = text.replace("replicas: 1", "replicas: ${openbao_replicas:=1}");
    assert.equal(helmReleaseEdit(text, OPTIONS), landed);
  });

  it("keeps CRLF line ends", () => {
    const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
    assert.equal(helmReleaseEdit(crlf(HELM_RELEASE), OPTIONS), crlf(HELM_RELEASE_RAFT));
  });

  it("writes the number where no variables file is configured", () => {
    const { replicasVariable: _, ...options } = OPTIONS;
    const text = helmReleaseEdit(HELM_RELEASE, options);
    assert.equal(
      text,
      HELM_RELEASE_RAFT.replace(
        "ha:\n        enabled: true\n        replicas: ${openbao_replicas:=1}",
        "ha:\n        enabled: true\n        replicas: 3",
      ),
    );
  });

  it("edits what is there of ha, and replaces an old Raft config whole", () => {
    const text = release(
      `      standalone: {enabled: true, config: "${HCL}"}\n` +
        `      ha: # off\n        enabled: false\n        replicas: "5" # five\n        raft:\n          config: |- # old\n            x = 1\n\n            y = 2\n\n          enabled: false\n`,
    );
    const edited = helmReleaseEdit(text, OPTIONS);
    assert.ok(
      edited.includes(
        `      standalone: {enabled: false, config: "${HCL}"}\n      ha: # off\n        enabled: true\n        replicas: \${openbao_replicas:=1} # five\n        raft:\n          config: | # old\n            storage "raft" {`,
      ),
    );
    assert.ok(
      edited.endsWith("disable_standby_reads = true\n\n          enabled: true\n          setNodeId: true\n"),
    );
  });

  for (const empty of ["ha:\n", "ha: {}\n", "ha: ~\n", "ha: # none yet\n"]) {
    it(`fills ${JSON.stringify(empty)}`, () => {
      const text = release(
        `      standalone:\n        config: "${HCL}"\n      ${empty}      logLevel: info\n`,
      );
      const server = serverOf(helmReleaseEdit(text, OPTIONS));
      assert.deepEqual(Object.keys(server), ["standalone", "ha", "logLevel"]);
      assert.deepEqual(Object.keys(server.ha!), ["enabled", "replicas", "raft"]);
    });
  }

  it("finishes a last line without a line break", () => {
    const text = release(`      standalone:\n        config: "${HCL}"`);
    assert.ok(helmReleaseEdit(text, OPTIONS).includes("standalone:\n        enabled: false\n      ha:\n"));
  });

  it("renders, of a file that ends in the config without a line break, what the cutover put on the release (F69)", () => {
    const hcl = 'storage "file" { path = "/d" }\n          listener "tcp" { tls_disable = 1 }\n          ';
    const text = release(
      `      standalone:\n        config: |\n          ${hcl}service_registration "kubernetes" {}`,
    );
    const valuesOf = (source: string): unknown =>
      renderValues(source, { ...OPTIONS, helmRelease: OPTIONS.file }, {})["server"];
    // Go gives the text no line break there, and so it is on the live release.
    const live = valuesOf(text) as { standalone: { config: string } };
    assert.ok(live.standalone.config.endsWith("{}"));
    const landed = valuesOf(helmReleaseEdit(text, OPTIONS)) as typeof live & {
      ha: { raft: { config: string } };
    };
    assert.deepEqual(landed.standalone, { enabled: false });
    assert.equal(landed.ha.raft.config, raftConfig(live.standalone.config, OPTIONS));
  });

  it("writes a map config as a map beside another one, and else as text, by which the chart renders it", () => {
    const map = '{ui: true, listener: {tcp: {tls_disable: 1}}, storage: {file: {path: "/d"}}}';
    const source = release(`      standalone:\n        config: ${map}\n`);
    const configIn = (text: string): unknown =>
      (serverOf(helmReleaseEdit(text, OPTIONS)).ha as unknown as { raft: { config: unknown } }).raft.config;
    const written = configIn(`${source}      ha:\n        config: {}\n`) as {
      storage: { raft: { path: string } };
    };
    assert.equal(written.storage.raft.path, "/d");
    assert.deepEqual(JSON.parse(String(configIn(source))), written);
  });

  it("edits the release's own document among others", () => {
    const other = "kind: Namespace\nmetadata:\n  name: openbao\n";
    const text = `${other}---\n${HELM_RELEASE.slice(4)}---\n${other}`;
    assert.equal(helmReleaseEdit(text, OPTIONS), `${other}---\n${HELM_RELEASE_RAFT.slice(4)}---\n${other}`);
  });

  it("refuses to change a file with encrypted values: its authentication code would fit no more", () => {
    const sops = "sops:\n  mac: ENC[AES256_GCM,data:x]\n";
    assert.throws(
      () => helmReleaseEdit(`${HELM_RELEASE}${sops}`, OPTIONS),
      /helm-release\.yaml:\d{2,}: the file is encrypted by SOPS/,
    );
    const landed = `${HELM_RELEASE_RAFT}${sops}`;
    assert.equal(helmReleaseEdit(landed, OPTIONS), landed);
  });

  const config = `config: "${HCL}"`;
  const refused: Record<string, [source: string, message: RegExp]> = {
    "a file without the release": [
      HELM_RELEASE.replace("name: openbao", "name: vault"),
      /the file has no HelmRelease openbao for namespace openbao\. It has: HelmRelease vault for/,
    ],
    "another namespace": [
      HELM_RELEASE.replace("namespace: openbao", "namespace: x"),
      /the file has no HelmRelease openbao .* It has: HelmRelease openbao for namespace x\./,
    ],
    "the release twice": [
      `${HELM_RELEASE}---\n${HELM_RELEASE}`,
      /helm-release\.yaml:\d{2,}: the file has a HelmRelease openbao for namespace openbao 2 times/,
    ],
    "values that are a list": [
      `${HEAD}spec:\n  values:\n    - a\n`,
      /helm-release\.yaml:7: Helm values are expected here/,
    ],
    "no config": [
      release("      standalone:\n        enabled: true\n"),
      /helm-release\.yaml:1: the server's config is neither in this file nor/,
    ],
    "an alias on the way": [
      release(`      dev: &x\n        ${config}\n      standalone: *x\n`),
      /helm-release\.yaml:10: this value is an alias \(\*x\)/,
    ],
    "a shared anchor": [
      release(`      standalone: &x\n        ${config}\n      dev: *x\n`),
      /yaml:9: another place reads this value by its anchor \(&x\)/,
    ],
    "a merge key": [
      release(`      <<: {a: 1}\n      standalone:\n        ${config}\n`),
      /yaml:8: this map includes another map through a merge key/,
    ],
    "a list for a value": [
      release(`      standalone:\n        ${config}\n        enabled: [1]\n`),
      /yaml:10: spec\.values\.server\.standalone\.enabled is a map or a list/,
    ],
    "broken YAML": [`${HELM_RELEASE}  x: [`, /helm-release\.yaml:53: this is not valid YAML/],
    "a key twice": [
      release(`      standalone:\n        ${config}\n      standalone:\n        ${config}\n`),
      /yaml:10: this key appears twice/,
    ],
  };
  for (const [name, [source, message]] of Object.entries(refused)) {
    it(`refuses ${name}, by file and line`, () =>
      assert.throws(() => helmReleaseEdit(source, OPTIONS), message));
  }
});

describe("variablesEdit", () => {
  const edit = (source: string): string =>
    variablesEdit(source, { file: "vars.yaml", variable: "openbao_replicas", value: "3" });

  it("changes the one value, as a string, in its own quotes", () => {
    assert.equal(edit(VARIABLES), VARIABLES.replace('"1" # nodes', '"3" # nodes'));
    assert.equal(edit(VARIABLES.replace('"1"', "'1'")), VARIABLES.replace('"1"', "'3'"));
    assert.equal(edit(VARIABLES.replace('"1"', "1")), VARIABLES.replace('"1"', '"3"'));
  });

  it("adds the variable where it is missing", () => {
    const without = VARIABLES.replace('  openbao_replicas: "1" # nodes\n', "");
    assert.equal(edit(without), `${without}  openbao_replicas: "3"\n`);
  });

  it("changes nothing the second time", () => assert.equal(edit(edit(VARIABLES)), edit(VARIABLES)));

  it("takes an encrypted file that says so in the open, and else names a way that ends (F69)", () => {
    const sops = "sops: {mac: x}\n";
    const set = `${VARIABLES.replace('"1"', '"3"')}${sops}`;
    assert.equal(edit(set), set);
    assert.throws(
      () => edit(`${VARIABLES}${sops}`),
      /Remove "openbao-migration:git\.variables" from the config/,
    );
  });

  it("refuses an encrypted file, and one without a ConfigMap", () => {
    assert.throws(
      () => edit(`${VARIABLES}sops: {mac: x}\n`),
      /vars\.yaml:\d{2,}: the file is encrypted by SOPS/,
    );
    assert.throws(() => edit("kind: Secret\n"), /the file has no ConfigMap\. It has: Secret\./);
  });
});
