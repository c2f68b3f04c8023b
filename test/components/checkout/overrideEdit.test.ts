import assert from "node:assert/strict";
import { parse, parseAllDocuments } from "yaml";
import { applicationEdit, valuesFileEdit } from "../../../components/checkout/overrideEdit.ts";
import { at } from "../../../components/cluster/fields.ts";
import type { ValuesOverride } from "../../../components/release/landing.ts";
import { raftLayer } from "../../../components/release/values/raftLayer.ts";

const values = raftLayer('storage "raft" {\n  path = "/openbao/data"\n}\n', "argocd");
const override = (more: Partial<ValuesOverride> = {}): ValuesOverride => ({
  values,
  valuePaths: [[]],
  application: "openbao",
  sourcePath: ["spec", "source"],
  ...more,
});
const manifest = (helm: string, name = "openbao") =>
  `kind: Application\nmetadata:\n  name: ${name}\nspec:\n  source:\n    chart: openbao # pinned\n${helm}`;

describe("the edit of a values file that Argo CD reads", () => {
  const either = override({ valuePaths: [["bao"], []] });

  it("writes below the name of the wrapper chart's OpenBao dependency, keeps the rest, and changes nothing the second time", () => {
    const source = "# ours\nbao:\n  ui:\n    enabled: true # for the team\n";
    const edited = valuesFileEdit(source, "values.yaml", either);
    assert.ok(edited.startsWith(source));
    assert.deepEqual(parse(edited), { bao: { ui: { enabled: true }, ...values } });
    assert.equal(valuesFileEdit(edited, "values.yaml", either), edited);
  });

  it("ends the file with a line break, without which Helm 4.0 to 4.2 may drop the last line", () => {
    assert.match(valuesFileEdit("server: {}\nlast: line", "values.yaml", either), /last: line\n$/);
  });

  it("writes at the top level if the file shows that the chart is a copy of OpenBao's", () => {
    assert.deepEqual(parse(valuesFileEdit("server: {}\n", "values.yaml", either)), values);
  });

  it("writes only the replica count for a server that was already on Raft", () => {
    const replicas = override({ values: { server: { ha: { replicas: 3 } } } });
    assert.equal(
      valuesFileEdit("server:\n  ha:\n    replicas: 1\n", "f", replicas),
      "server:\n  ha:\n    replicas: 3\n",
    );
  });

  it("writes a config with a credential only into a file that already contains that credential", () => {
    const seal = 'seal "transit" { token = "s.secret" }\n';
    const secret = override({ values: raftLayer(`storage "raft" {}\n${seal}`, "argocd") });
    const hasIt = (config: string) => `server:\n  standalone:\n    config: ${JSON.stringify(config)}\n`;
    for (const source of ["server: {}\n", hasIt(seal.replace("s.secret", "{{ .Values.token }}"))])
      assert.throws(
        () => valuesFileEdit(source, "values.yaml", secret),
        ({ message }: Error) => /contains a credential/.test(message) && !message.includes("s.secret"),
      );
    assert.match(valuesFileEdit(hasIt(seal), "values.yaml", secret), /raft:[^]*s\.secret/);
  });
});

describe("the edit of an Application's inline values", () => {
  const helmOf = (text: string) => at(parse(text), "spec", "source", "helm");

  it("edits the YAML inside helm.values, and keeps its comments", () => {
    const source = manifest("    helm:\n      values: |\n        # ours\n        ui: {enabled: true}\n");
    const edited = applicationEdit(source, "app.yaml", override());
    assert.ok(edited.startsWith(source));
    assert.deepEqual(parse(at(helmOf(edited), "values") as string), { ui: { enabled: true }, ...values });
  });

  it("edits valuesObject if both are set, because Argo CD then ignores helm.values", () => {
    const source = manifest('    helm:\n      values: "a: 1"\n      valuesObject:\n        b: 2\n');
    assert.deepEqual(helmOf(applicationEdit(source, "app.yaml", override())), {
      values: "a: 1",
      valuesObject: { b: 2, ...values },
    });
  });

  it("adds valuesObject to the right Application of a file with several", () => {
    const edited = applicationEdit(`${manifest("", "other")}---\n${manifest("")}`, "app.yaml", override());
    assert.deepEqual(
      parseAllDocuments(edited).map((one) => at(one.toJS(), "spec", "source", "helm")),
      [undefined, { valuesObject: values }],
    );
  });

  it("refuses a file that lacks the Application, or whose Application lacks the expected source", () => {
    assert.throws(
      () => applicationEdit(manifest("", "other"), "app.yaml", override()),
      /has no Application openbao/,
    );
    const second = override({ sourcePath: ["spec", "sources", 1] });
    assert.throws(
      () => applicationEdit(manifest(""), "app.yaml", second),
      /spec\.sources\.1, but this manifest/,
    );
  });
});
