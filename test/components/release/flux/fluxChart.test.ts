import assert from "node:assert/strict";
import { requestedChart } from "../../../../components/release/flux/fluxChart.ts";

const DIGEST = `sha256:${"ab".repeat(32)}`;
const INSTALLED = {
  status: "deployed",
  chartName: "openbao",
  chartVersion: "0.29.6+abababababab",
  ociDigest: DIGEST,
};

const fromRegistry = (ref?: object, history = [INSTALLED], kind = "OCIRepository") =>
  requestedChart({
    spec: { chart: { kind, spec: { url: "oci://registry.example/mirror/bao", ref } } },
    status: { history },
  });

describe("the chart of a HelmRelease whose spec.chart has the kind OCIRepository", () => {
  for (const [title, ref, version] of [
    ["its tag", { tag: "0.29.6" }, "0.29.6"],
    ["its tag, in which an underscore stands for a plus sign", { tag: "0.29.6_own" }, "0.29.6+own"],
    ["its range, and not the tag beside it", { tag: "0.29.6", semver: ">=0.29" }, ">=0.29"],
    ["the installed one if it names that digest", { digest: DIGEST, semver: ">=0.29" }, "0.29.6"],
    [
      "a digest that is not installed, and not the tag beside it",
      { digest: "sha256:cd", tag: "0.29.6" },
      "sha256:cd",
    ],
    ["latest if it has no ref", undefined, "latest"],
  ] as const)
    it(`has as its version ${title}`, () =>
      assert.deepEqual(fromRegistry(ref), { name: "openbao", version }));

  it("is named after its repository until Flux has installed it", () =>
    assert.equal(fromRegistry({ tag: "0.29.6" }, []).name, "bao"));
});

describe("the chart of any other HelmRelease", () => {
  it("is taken from the template of a HelmChart, with or without that kind", () => {
    const spec = { chart: "openbao", version: "0.29.6" };
    for (const chart of [{ spec }, { kind: "HelmChart", spec }])
      assert.deepEqual(requestedChart({ spec: { chart } }), { name: "openbao", version: "0.29.6" });
  });

  it("has no version if the kind of its source is unknown", () =>
    assert.deepEqual(fromRegistry({ tag: "0.29.6" }, [INSTALLED], "Bundle"), {
      name: "openbao",
      version: "",
    }));
});
