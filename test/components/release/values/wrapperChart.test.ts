import assert from "node:assert/strict";
import { detectWrapper } from "../../../../components/release/values/wrapperChart.ts";

const setOf = (chart: string) => ({
  spec: { template: { metadata: { labels: { "helm.sh/chart": chart } } } },
});
const from = (source: object, sourceType = "Helm") => ({ spec: { source }, status: { sourceType } });
const certain = { dependency: "openbao", isCertain: true };

describe("the detection of a wrapper chart without a Helm release record", () => {
  for (const [what, application, expected] of [
    ["a server without an Application", undefined, undefined],
    ["OpenBao's chart from its repository", from({ chart: "openbao" }), undefined],
    [
      "OpenBao's chart from an OCI registry",
      from({ repoURL: "oci://example.test/openbao", path: "." }),
      undefined,
    ],
    ["a Kustomize source", from({ path: "apps/openbao" }, "Kustomize"), undefined],
    ["another chart from a repository", from({ chart: "platform" }), certain],
    ["a folder in Git", from({ path: "apps/openbao" }), { dependency: "openbao", isCertain: false }],
    [
      "a folder in Git whose values are below the dependency's name",
      from({ path: "a", helm: { values: "openbao: {server: {}}" } }),
      certain,
    ],
    [
      "a folder in Git with a parameter below the dependency's name",
      from({ path: "a", helm: { parameters: [{ name: "openbao.server.image.tag" }] } }),
      certain,
    ],
    [
      "a folder in Git whose values are at the top level, as in a copy of the chart",
      from({ path: "a", helm: { valuesObject: { server: {} } } }),
      undefined,
    ],
    [
      "OpenBao's chart with a values file from a second source",
      { spec: { sources: [{ ref: "values" }, { chart: "openbao" }] } },
      undefined,
    ],
  ] as const) {
    it(`finds ${expected === undefined ? "no" : expected.isCertain ? "a" : "a possible"} wrapper for ${what}`, () => {
      assert.deepEqual(detectWrapper(setOf("openbao-0.29.2"), application), expected);
    });
  }

  it("takes the dependency's alias from the label helm.sh/chart", () => {
    assert.equal(detectWrapper(setOf("my-bao-0.29.2-rc.1"), from({ path: "a" }))?.dependency, "my-bao");
  });
});
