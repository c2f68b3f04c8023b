import assert from "node:assert/strict";
import { effectiveValues, type Release } from "../../../../components/release/release.ts";
import { pathParts, withValuesFrom } from "../../../../components/release/flux/valuesFrom.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

const HOME = "/api/v1/namespaces/flux-system";

interface Given {
  readonly from: readonly object[];
  readonly own?: object;
  readonly maps?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly secrets?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

async function merged({ from, own = {}, maps = {}, secrets = {} }: Given): Promise<Release> {
  const kube = new FakeKube();
  for (const [name, data] of Object.entries(maps)) kube.put(`${HOME}/configmaps/${name}`, { data });
  for (const [name, data] of Object.entries(secrets)) {
    const encoded = Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]);
    kube.put(`${HOME}/secrets/${name}`, { data: Object.fromEntries(encoded) as object });
  }
  const release = { spec: { values: own as Record<string, unknown>, valuesFrom: from } };
  return fluxRelease(await withValuesFrom(kube, release, "flux-system"));
}

const map = (name: string, more: object = {}) => ({ kind: "ConfigMap", name, ...more });
const secret = (name: string, more: object = {}) => ({ kind: "Secret", name, ...more });

/** These cases are from the test of ChartValuesFromReferences in fluxcd/pkg. */
describe("the Helm values that are merged from a HelmRelease's spec.valuesFrom (I40)", () => {
  it("let each object override the previous one, and spec.values override them all", async () => {
    const release = await merged({
      from: [map("values"), secret("values")],
      own: { other: "values" },
      maps: { values: { "values.yaml": "flat: value\nnested:\n  configuration: value\n" } },
      secrets: { values: { "values.yaml": "flat:\n  nested: value\nnested: value\n" } },
    });
    assert.deepEqual(effectiveValues(release), {
      flat: { nested: "value" },
      nested: "value",
      other: "values",
    });
    assert.deepEqual(release.merged?.referred, { flat: { nested: "value" }, nested: "value" });
    assert.deepEqual(release.values, { other: "values" });
  });

  it("let a targetPath override spec.values, even if another object follows", async () => {
    const configuration = ["list", "item", "option"];
    const release = await merged({
      from: [secret("values", { valuesKey: "key", targetPath: "nested.configuration[0]" }), map("values")],
      own: { nested: { configuration } },
      maps: { values: { "values.yaml": "flat: value\nnested:\n  configuration: [one, two, three]\n" } },
      secrets: { values: { key: "value" } },
    });
    assert.deepEqual(effectiveValues(release), {
      flat: "value",
      nested: { configuration: ["value", "item", "option"] },
    });
    assert.deepEqual(release.values, { nested: { configuration } });
    assert.deepEqual(release.merged?.placed, [{ by: "Secret/values", path: ["nested", "configuration", 0] }]);
  });

  it("give a targetPath's value the type that Helm's --set would give it", async () => {
    const typed = async (text: string, more: object = {}) => {
      const from = [secret("one", { valuesKey: "x", targetPath: "a.b", ...more })];
      return effectiveValues(await merged({ from, secrets: { one: { x: text } } }))["a"];
    };
    assert.deepEqual(await typed("3"), { b: 3 });
    assert.deepEqual(await typed('"3"'), { b: "3" });
    assert.deepEqual(await typed("true"), { b: true });
    assert.deepEqual(await typed("true", { literal: true }), { b: "true" });
  });

  it("skip a missing or unreadable object, and report it unless it is optional", async () => {
    const release = await merged({
      from: [map("gone", { optional: true }), map("gone"), map("there", { valuesKey: "x" }), map("text")],
      maps: { there: {}, text: { "values.yaml": "s.canary" } },
    });
    assert.deepEqual(effectiveValues(release), {});
    assert.deepEqual(release.merged?.unread, [
      "ConfigMap/gone (missing)",
      "ConfigMap/there (no key x)",
      "ConfigMap/text (no map of values)",
    ]);
  });

  it("skip a Secret that the user may not read, and report that", async () => {
    const kube = new FakeKube().fail("get", `${HOME}/secrets/values`, 403, "Forbidden");
    const release = await withValuesFrom(kube, { spec: { valuesFrom: [secret("values")] } }, "flux-system");
    assert.deepEqual(release.merged?.unread, ["Secret/values (you may not read it)"]);
  });

  it("are just spec.values if spec.valuesFrom is not set", async () => {
    const release: HelmRelease = { spec: { values: { a: 1 } } };
    assert.equal(await withValuesFrom(new FakeKube(), release, "flux-system"), release);
  });

  it("cannot pollute Object.prototype through a targetPath, and treat an escaped dot as part of a key", async () => {
    const from = [secret("one", { valuesKey: "x", targetPath: "__proto__.reached" })];
    await merged({ from, secrets: { one: { x: "yes" } } });
    assert.equal(({} as { reached?: unknown }).reached, undefined);
    assert.deepEqual(pathParts("nodeSelector.kubernetes\\.io/role"), ["nodeSelector", "kubernetes.io/role"]);
  });
});
