import assert from "node:assert/strict";
import { parse } from "yaml";
import { LandRefusal } from "../../../components/run/landRefusal.ts";
import { replicaFloorEdit } from "../../../components/checkout/replicaFloorEdit.ts";

const options = { file: "floor.yaml", namespace: "vault", release: "bao" };
const floor = (text: string): string => replicaFloorEdit(text, options);

/** Returns a policy whose only rule has this `exclude` section. */
function policy(exclude: string): string {
  const lines = exclude.split("\n").map((line) => `        ${line}`);
  return [
    "# the floor",
    "apiVersion: kyverno.io/v1",
    "kind: ClusterPolicy",
    "metadata: { name: floor }",
    "spec:",
    "  rules:",
    "    - name: three # replicas",
    "      exclude:",
    ...lines,
    "      validate: { message: too few replicas }",
    "",
  ].join("\n");
}

const NAMESPACES = policy(
  "any:\n  # these cannot\n  - resources:\n      namespaces:\n        - velero # one\n        - vault # two\n        - other",
);

/** Returns the `exclude` section of the policy's only rule. */
function excluded(text: string): unknown {
  return (parse(text) as { spec: { rules: { exclude?: unknown }[] } }).spec.rules[0]!.exclude;
}

describe("the edit that ends OpenBao's exemption from a Kyverno policy for minimum replicas (F69)", () => {
  it("removes the line with OpenBao's namespace, and keeps every other byte", () => {
    assert.equal(floor(NAMESPACES), NAMESPACES.replace("                - vault # two\n", ""));
  });

  it("changes nothing the second time, or if the policy has no exemption", () => {
    const once = floor(NAMESPACES);
    assert.equal(floor(once), once);
    const bare = once.replace(/ {6}exclude:\n[^]*(?= {6}validate)/, "");
    assert.equal(floor(bare), bare);
  });

  it("keeps CRLF line endings, and removes the namespace from a list in brackets", () => {
    const crlf = NAMESPACES.replace(/\n/g, "\r\n");
    assert.equal(floor(crlf), floor(NAMESPACES).replace(/\n/g, "\r\n"));
    const flow = policy("any:\n  - resources: { namespaces: [velero, vault, x], kinds: [StatefulSet] }");
    assert.equal(floor(flow), flow.replace("velero, vault, x", "velero, x"));
    assert.equal(
      floor(flow.replace("velero, vault", "vault, velero")),
      flow.replace("velero, vault", "velero"),
    );
  });

  it("also removes the comment above the entry if it mentions the namespace, and keeps it otherwise", () => {
    const with2 = NAMESPACES.replace(
      "- vault # two",
      "# Vault is one node,\n                # for a while\n                - vault",
    );
    assert.equal(floor(with2), floor(NAMESPACES));
    const heading = NAMESPACES.replace("- vault # two", "# singletons\n                - vault");
    assert.match(floor(heading), /# singletons\n +- other/);
  });

  it("removes the whole exemption if it covers only this server, because an empty list would exempt everything", () => {
    const alone = "- resources:\n      namespaces: [vault]";
    const among = policy(`any:\n  - resources:\n      names: [x]\n  ${alone}`);
    assert.deepEqual(excluded(floor(among)), { any: [{ resources: { names: ["x"] } }] });
    assert.equal(excluded(floor(policy(`any:\n  ${alone}`))), undefined);
    assert.equal(excluded(floor(policy("resources:\n  namespaces:\n    - vault"))), undefined);
    const joint = policy(`all:\n  - resources:\n      kinds: [StatefulSet]\n  ${alone}`);
    assert.equal(excluded(floor(joint)), undefined);
    assert.match(floor(joint), /name: three # replicas\n {6}validate/);
  });

  it("also removes an exemption by the StatefulSet's name", () => {
    const names = policy("any:\n  - resources:\n      names:\n        - x\n        - bao");
    assert.deepEqual(excluded(floor(names)), { any: [{ resources: { names: ["x"] } }] });
    const pair = policy("any:\n  - resources:\n      names: [bao]\n      namespaces: [vault]");
    assert.equal(excluded(floor(pair)), undefined);
  });

  it("recognises the namespace if it is written as a Flux variable", () => {
    const named = NAMESPACES.replace("- vault", "- ${bao_namespace:=x}");
    const edited = replicaFloorEdit(named, { ...options, variables: { bao_namespace: "vault" } });
    assert.equal(edited, floor(NAMESPACES));
    assert.equal(floor(named), named);
  });

  it("keeps exemptions for other kinds, other namespaces, label selectors and users", () => {
    for (const one of [
      "any:\n  - resources:\n      kinds: [Deployment]\n      namespaces: [vault]",
      "any:\n  - resources:\n      names: [bao]\n      namespaces: [other]",
      "any:\n  - resources:\n      namespaces: [vault]\n      selector: { matchLabels: { a: b } }",
      "any:\n  - subjects: [{ kind: User, name: vault }]",
    ])
      assert.equal(floor(policy(one)), policy(one));
  });

  it("keeps the exemptions from the policy's other rules, without which the server's pods might be rejected", () => {
    const other = NAMESPACES.slice(NAMESPACES.indexOf("    - name: three"))
      .replace("three # replicas", "non-root")
      .replace("too few replicas", "no root");
    assert.equal(floor(NAMESPACES + other), floor(NAMESPACES) + other);
  });

  it("keeps an exemption whose combined conditions (all) match only another workload", () => {
    for (const one of ["names: [exporter]", "kinds: [Deployment]", "selector: { matchLabels: { a: b } }"]) {
      const joint = policy(`all:\n  - resources:\n      namespaces: [vault]\n  - resources: { ${one} }`);
      assert.equal(floor(joint), joint);
    }
  });

  const cases: Record<string, [text: string, words: RegExp]> = {
    "a wildcard pattern that matches the namespace": [
      NAMESPACES.replace("- vault #", '- "va*" #'),
      /^floor\.yaml:14: the pattern "va\*" exempts vault/,
    ],
    "an exemption with several names and several namespaces": [
      policy("any:\n  - resources:\n      names: [bao, x]\n      namespaces: [vault, y]"),
      /^floor\.yaml:10: this exemption names several namespaces/,
    ],
    "a list whose YAML anchor is used elsewhere": [
      NAMESPACES.replace("namespaces:", "namespaces: &n") + "x: *n\n",
      /^floor\.yaml:13: another place reads this value by its anchor \(&n\)/,
    ],
    "to remove a list item together with the comment of another item": [
      policy("any:\n  - resources:\n      namespaces: [velero, # one\n        vault]"),
      /^floor\.yaml:\d+: this entry cannot be removed without also removing other text/,
    ],
    "a file without a Kyverno policy": [
      "kind: ConfigMap\nmetadata: { name: a }\n",
      /the file has no Kyverno policy\. It has: ConfigMap a\./,
    ],
    "a file with two policies": [`${NAMESPACES}---\n${NAMESPACES}`, /a Kyverno policy 2 times/],
    "a policy without rules": [
      "apiVersion: kyverno.io/v1\nkind: ClusterPolicy\nspec: {}\n",
      /^floor\.yaml:1: this policy has no list spec\.rules/,
    ],
  };
  for (const [title, [text, words]] of Object.entries(cases)) {
    it(`refuses ${title}, and names the file`, () => {
      assert.throws(
        () => floor(text),
        (error: unknown) => {
          assert.ok(error instanceof LandRefusal, String(error));
          assert.match(error.message, words);
          assert.match(error.message, /^floor\.yaml:/);
          return true;
        },
      );
    });
  }
});
