import assert from "node:assert/strict";
import { detectWrapper } from "../../../../components/release/values/wrapperChart";

const setOf = (chart: string) => ({
  spec: { template: { metadata: { labels: { "helm.sh/chart": chart } } } },
});
const from = (source: object, sourceType = "Helm") => ({ spec: { source }, status: { sourceType } });
const certain = { dependency: "openbao", isCertain: true };

describe("the detection of a wrapper chart without a Helm release record", () => {
  for (const [what, application, expected] of [
    ["no Application", undefined, undefined],
    ["the chart from its repository", from({ chart: "openbao" }), undefined],
    ["the chart from an OCI registry", from({ repoURL: "oci://example.test/openbao", path: "." }), undefined],
    ["a Kustomize source", from({ path: "apps/openbao" }, "Kustomize"), undefined],
    ["another chart from a repository", from({ chart: "platform" }), certain],
    ["a folder in Git", from({ path: "apps/openbao" }), { dependency: "openbao", isCertain: false }],
    ["a folder with nested values", from({ path: "a", helm: { values: "openbao: {server: {}}" } }), certain],
    [
      "a folder with a nested parameter",
      from({ path: "a", helm: { parameters: [{ name: "openbao.server.image.tag" }] } }),
      certain,
    ],
    ["a copy of the chart", from({ path: "a", helm: { valuesObject: { server: {} } } }), undefined],
    [
      "the chart with a values file from a second source",
      { spec: { sources: [{ ref: "values" }, { chart: "openbao" }] } },
      undefined,
    ],
  ] as const) {
    it(`judges ${what}`, () => {
      assert.deepEqual(detectWrapper(setOf("openbao-0.29.2"), application), expected);
    });
  }

  it("takes the alias from the chart label", () => {
    assert.equal(detectWrapper(setOf("my-bao-0.29.2-rc.1"), from({ path: "a" }))?.dependency, "my-bao");
  });
});
