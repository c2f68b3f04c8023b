import assert from "node:assert/strict";
import { parse } from "yaml";
import { helmReleaseEdit } from "../../../components/checkout/helmReleaseEdit.ts";
import { renderValues } from "../../../components/checkout/renderedValues.ts";
import { variablesEdit } from "../../../components/checkout/variablesEdit.ts";
import { raftConfig } from "../../../components/openbao/config/raftConfig.ts";
import { HELM_RELEASE, HELM_RELEASE_RAFT, VARIABLES } from "../../support/fixtures/platformFiles.ts";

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
  it("changes only the lines that the migration needs, and keeps comments, quotes, anchors, order and spacing", () => {
    assert.equal(helmReleaseEdit(HELM_RELEASE, OPTIONS), HELM_RELEASE_RAFT);
  });

  it("changes nothing in a file that is already on Raft, even if its Raft config has been edited since", () => {
    assert.equal(helmReleaseEdit(HELM_RELEASE_RAFT, OPTIONS), HELM_RELEASE_RAFT);
    const tuned = HELM_RELEASE_RAFT.replace(
      "setNodeId: true\n          config: |\n            ui = true",
      "setNodeId: true\n          config: |\n            ui = false",
    );
    assert.notEqual(tuned, HELM_RELEASE_RAFT);
    assert.equal(helmReleaseEdit(tuned, OPTIONS), tuned);
  });

  it("adds the Raft values, with the running server's config, to a HelmRelease or values file that has no values", () => {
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

  it("finds the HelmRelease by the name and namespace that it has after Flux's variable substitution", () => {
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
    // The default is not used if a Secret may define the variable.
    const other = named("openbao", "${space:=vault}");
    assert.throws(() => edit(other), refused);
    assert.ok(edit(other, { secretVariables: true }));
    const left = "  annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}\n  labels:\n";
    assert.throws(() => edit(source.replace("  labels:\n", left)), refused);
  });

  it("adds neither standalone nor setNodeId to a file that already selects Raft, because the live values lack them (F69)", () => {
    const raft = `raft: {enabled: true, config: "${HCL.replace("file", "raft")}"}`;
    const text = release(`      ha:\n        enabled: true\n        replicas: 1\n        ${raft}\n`);
    const landed = text.replace("replicas: 1", "replicas: ${openbao_replicas:=1}");
    assert.equal(helmReleaseEdit(text, OPTIONS), landed);
  });

  it("keeps CRLF line endings", () => {
    const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
    assert.equal(helmReleaseEdit(crlf(HELM_RELEASE), OPTIONS), crlf(HELM_RELEASE_RAFT));
  });

  it("writes the replica count as a plain number if no Flux variable is configured for it", () => {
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

  it("edits an existing ha section in place, and replaces the whole of an old Raft config", () => {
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
    it(`adds the Raft values to the empty section ${JSON.stringify(empty)}`, () => {
      const text = release(
        `      standalone:\n        config: "${HCL}"\n      ${empty}      logLevel: info\n`,
      );
      const server = serverOf(helmReleaseEdit(text, OPTIONS));
      assert.deepEqual(Object.keys(server), ["standalone", "ha", "logLevel"]);
      assert.deepEqual(Object.keys(server.ha!), ["enabled", "replicas", "raft"]);
    });
  }

  it("appends the new values correctly to a file that does not end with a line break", () => {
    const text = release(`      standalone:\n        config: "${HCL}"`);
    assert.ok(helmReleaseEdit(text, OPTIONS).includes("standalone:\n        enabled: false\n      ha:\n"));
  });

  it("writes the same Raft config as the cutover if the file ends within the config, without a final line break (F69)", () => {
    const hcl = 'storage "file" { path = "/d" }\n          listener "tcp" { tls_disable = 1 }\n          ';
    const text = release(
      `      standalone:\n        config: |\n          ${hcl}service_registration "kubernetes" {}`,
    );
    const valuesOf = (source: string): unknown =>
      renderValues(source, { ...OPTIONS, helmRelease: OPTIONS.file }, {})["server"];
    // Go's YAML parser adds no final line break in this case, so the live release has none either.
    const live = valuesOf(text) as { standalone: { config: string } };
    assert.ok(live.standalone.config.endsWith("{}"));
    const landed = valuesOf(helmReleaseEdit(text, OPTIONS)) as typeof live & {
      ha: { raft: { config: string } };
    };
    assert.deepEqual(landed.standalone, { enabled: false });
    assert.equal(landed.ha.raft.config, raftConfig(live.standalone.config, OPTIONS));
  });

  it("writes the Raft config as a map if both standalone.config and ha.config are maps, and as JSON text if only standalone.config is", () => {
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

  it("edits only the HelmRelease in a file with several YAML documents", () => {
    const other = "kind: Namespace\nmetadata:\n  name: openbao\n";
    const text = `${other}---\n${HELM_RELEASE.slice(4)}---\n${other}`;
    assert.equal(helmReleaseEdit(text, OPTIONS), `${other}---\n${HELM_RELEASE_RAFT.slice(4)}---\n${other}`);
  });

  it("refuses to change a file that SOPS has encrypted, but accepts such a file if it needs no change", () => {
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
    "a file that has only a HelmRelease with another name": [
      HELM_RELEASE.replace("name: openbao", "name: vault"),
      /the file has no HelmRelease openbao for namespace openbao\. It has: HelmRelease vault for/,
    ],
    "a file whose HelmRelease is for another namespace": [
      HELM_RELEASE.replace("namespace: openbao", "namespace: x"),
      /the file has no HelmRelease openbao .* It has: HelmRelease openbao for namespace x\./,
    ],
    "a file that has the HelmRelease twice": [
      `${HELM_RELEASE}---\n${HELM_RELEASE}`,
      /helm-release\.yaml:\d{2,}: the file has a HelmRelease openbao for namespace openbao 2 times/,
    ],
    "Helm values that are a list": [
      `${HEAD}spec:\n  values:\n    - a\n`,
      /helm-release\.yaml:7: Helm values are expected here/,
    ],
    "values that lack the server's config": [
      release("      standalone:\n        enabled: true\n"),
      /helm-release\.yaml:1: the server's config is neither in this file nor/,
    ],
    "a YAML alias on the path to a value that it must change": [
      release(`      dev: &x\n        ${config}\n      standalone: *x\n`),
      /helm-release\.yaml:10: this value is an alias \(\*x\)/,
    ],
    "to change a value whose YAML anchor is used elsewhere": [
      release(`      standalone: &x\n        ${config}\n      dev: *x\n`),
      /yaml:9: another place reads this value by its anchor \(&x\)/,
    ],
    "to change a map that has a YAML merge key": [
      release(`      <<: {a: 1}\n      standalone:\n        ${config}\n`),
      /yaml:8: this map includes another map through a merge key/,
    ],
    "a list where it expects a single value": [
      release(`      standalone:\n        ${config}\n        enabled: [1]\n`),
      /yaml:10: spec\.values\.server\.standalone\.enabled is a map or a list/,
    ],
    "invalid YAML": [`${HELM_RELEASE}  x: [`, /helm-release\.yaml:53: this is not valid YAML/],
    "a duplicate key": [
      release(`      standalone:\n        ${config}\n      standalone:\n        ${config}\n`),
      /yaml:10: this key appears twice/,
    ],
  };
  for (const [name, [source, message]] of Object.entries(refused)) {
    it(`refuses ${name}, and names the file`, () => {
      assert.throws(() => helmReleaseEdit(source, OPTIONS), message);
      assert.throws(() => helmReleaseEdit(source, OPTIONS), { message: /^k8s\/helm-release\.yaml:/ });
    });
  }
});

describe("variablesEdit", () => {
  const edit = (source: string): string =>
    variablesEdit(source, { file: "vars.yaml", variable: "openbao_replicas", value: "3" });

  it("changes only the replica variable, writes it as a string, and keeps its style of quotes", () => {
    assert.equal(edit(VARIABLES), VARIABLES.replace('"1" # nodes', '"3" # nodes'));
    assert.equal(edit(VARIABLES.replace('"1"', "'1'")), VARIABLES.replace('"1"', "'3'"));
    assert.equal(edit(VARIABLES.replace('"1"', "1")), VARIABLES.replace('"1"', '"3"'));
  });

  it("adds the replica variable if it is missing", () => {
    const without = VARIABLES.replace('  openbao_replicas: "1" # nodes\n', "");
    assert.equal(edit(without), `${without}  openbao_replicas: "3"\n`);
  });

  it("changes nothing the second time", () => assert.equal(edit(edit(VARIABLES)), edit(VARIABLES)));

  it("accepts a SOPS file that already shows the right value, and otherwise advises to remove git.variables (F69)", () => {
    const sops = "sops: {mac: x}\n";
    const set = `${VARIABLES.replace('"1"', '"3"')}${sops}`;
    assert.equal(edit(set), set);
    assert.throws(
      () => edit(`${VARIABLES}${sops}`),
      /Remove "openbao-migration:git\.variables" from the config/,
    );
  });

  it("refuses a file that SOPS has encrypted, and a file without a ConfigMap", () => {
    assert.throws(
      () => edit(`${VARIABLES}sops: {mac: x}\n`),
      /vars\.yaml:\d{2,}: the file is encrypted by SOPS/,
    );
    assert.throws(() => edit("kind: Secret\n"), /the file has no ConfigMap\. It has: Secret\./);
  });
});
