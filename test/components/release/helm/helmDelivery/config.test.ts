import assert from "node:assert/strict";
import { parse } from "yaml";
import { parseConfig } from "../../../../../config.ts";
import { withChart } from "../../../../../components/release/helm/helmChart.ts";
import { changedObjects, isRecent } from "../../../../../components/gate/deliveries/helm/readHelm.ts";
import { helmReleaseEdit } from "../../../../../components/checkout/helmReleaseEdit.ts";
import { pullRequestText } from "../../../../../components/checkout/pullRequest.ts";
import { renderValues } from "../../../../../components/checkout/renderedValues.ts";
import { wantsRaft } from "../../../../../components/release/release.ts";
import { parseOptions } from "../../../../../rehearsal/options/parseOptions.ts";
import { helmValuesText, platformObjects } from "../../../../../rehearsal/source/platformFiles.ts";
import { recordsOf } from "../../../../../components/cluster/stepRecords.ts";

const FILE = "helm/values.yaml";
const about = {
  file: FILE,
  release: "openbao",
  namespace: "openbao",
  replicas: 3,
  plainValues: true,
} as const;
const files = { helmRelease: FILE, plainValues: true, release: "openbao", namespace: "openbao" } as const;

function findings(git: object, more: object = { delivery: "helm" }): string[] {
  const result = parseConfig({ stage: "land", git: { checkout: ".", ...git }, ...more });
  return result.ok ? [] : result.findings.map(({ key, expected }) => `${key}: ${expected}`);
}

describe("the config keys for the delivery", () => {
  it("require git.values, and refuse Flux's keys, with delivery helm", () => {
    assert.deepEqual(findings({ values: FILE }), []);
    assert.deepEqual(findings({ helmRelease: "a", variables: "b" }), [
      "openbao-migration:git.values: the file that contains the Helm values, because delivery is helm",
      "openbao-migration:git.helmRelease: no value, because delivery is helm",
      "openbao-migration:git.variables: no value, because delivery is helm",
    ]);
  });

  it("require git.helmRelease, and refuse git.values, with delivery flux", () => {
    assert.deepEqual(findings({ helmRelease: "a" }, {}), []);
    assert.deepEqual(findings({ values: FILE }, {}), [
      "openbao-migration:git.helmRelease: the file that contains the HelmRelease",
      "openbao-migration:git.values: no value, because delivery is flux",
    ]);
  });

  it("refuse an unknown delivery, as does the rehearsal's option --delivery", () => {
    assert.match(findings({ values: FILE }, { delivery: "argo" }).join(), /delivery/);
    assert.throws(
      () => parseOptions(["--delivery", "argo"]),
      /--delivery "argo": expected one of flux, helm/,
    );
    assert.equal(parseOptions(["--delivery", "helm"]).delivery, "helm");
  });
});

describe("a plain Helm values file in stage land", () => {
  const before = helmValuesText();
  const after = helmReleaseEdit(before, about);

  it("starts, in the rehearsal, with the same values as the rehearsal's HelmRelease", () => {
    const release = platformObjects().find(({ kind }) => kind === "HelmRelease") as unknown as {
      spec: { values: object };
    };
    assert.deepEqual(parse(before), release.spec.values);
  });

  it("gets Raft and the replica count, and keeps every comment and line except the old server config", () => {
    const values = renderValues(after, files, {});
    assert.equal(wantsRaft({ values }), true);
    assert.equal((values["server"] as { ha: { replicas: number } }).ha.replicas, 3);
    const kept = new Set(after.split("\n"));
    assert.deepEqual(
      before
        .replace(/^ {4}config: \|\n(?: {6}.*\n|\n)+/m, "")
        .split("\n")
        .filter((line) => !kept.has(line)),
      [],
    );
    assert.match(after, /standalone:\n {4}enabled: false/);
  });

  it("is not changed by a second edit", () => {
    assert.equal(helmReleaseEdit(after, about), after);
  });

  it("is read without substituting ${...}, because Helm substitutes no variables", () => {
    assert.deepEqual(renderValues("a: ${b}\n", files, { b: "c" }), { a: "${b}" });
  });

  for (const [what, text] of [
    ["two documents", "a: 1\n---\nb: 2\n"],
    ["a list instead of a map", "- a\n"],
    ["no server config", "server: {}\n"],
  ] as const)
    it(`is refused, with the file's name, if it has ${what} (F69)`, () => {
      assert.throws(() => helmReleaseEdit(text, about), /values\.yaml/);
    });

  it("leads to a pull request text that speaks of the next Helm upgrade, and not of Flux", () => {
    const request = {
      release: "openbao",
      namespace: "openbao",
      branch: "b",
      replicas: 3,
      themes: [],
      files: [],
      journal: recordsOf([]),
    };
    assert.match(pullRequestText({ ...request, delivery: "helm" }), /so that the next Helm upgrade/);
    assert.doesNotMatch(pullRequestText({ ...request, delivery: "helm" }), /Flux/);
    assert.match(pullRequestText(request), /Flux/);
  });
});

describe("delivery helm", () => {
  const object = (name: string, data: string) =>
    `---\n# Source: x\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata: ${data}\n`;

  it("lists the objects that differ between two manifests by kind and name, without their content", () => {
    const before = object("a", "one") + object("b", "secret");
    assert.deepEqual(changedObjects(before, before), []);
    assert.deepEqual(changedObjects(before, object("a", "one") + object("b", "other")), ["ConfigMap/b"]);
    assert.deepEqual(changedObjects(before, object("a", "one")), ["ConfigMap/b"]);
  });

  it("requires Helm 3.13 or later, which can put labels on a revision", () => {
    const versions = ["v3.12.9", "v3.13.0", "v3.19.5+g1", "v4.0.0", "nonsense"];
    assert.deepEqual(versions.map(isRecent), [false, true, true, true, false]);
  });

  it("refuses to write a file of the recorded chart outside the chart's folder (F56)", async () => {
    const chart = { metadata: { name: "x" }, files: [{ name: "../../escape", data: "" }] };
    await assert.rejects(
      withChart(chart, () => Promise.resolve()),
      /leads outside the chart's folder/,
    );
  });
});
