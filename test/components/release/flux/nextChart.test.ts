import assert from "node:assert/strict";
import { nextFluxChart } from "../../../../components/release/flux/nextChart.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { HELM_CHART, MovedChartFixture } from "../../../support/fixtures/movedChartFixture.ts";
import { RELEASE } from "../../../support/fixtures/stepContext.ts";

const OCI_REPOSITORY = "/apis/source.toolkit.fluxcd.io/v1/namespaces/openbao/ocirepositories/charts";
const DIGEST = `sha256:${"0123456789abcdef".repeat(4)}`;

async function nextVersion({ kube, context: { input } }: MovedChartFixture): Promise<string | undefined> {
  return (await nextFluxChart(kube, input, await readRelease(kube, input)))?.version;
}

describe("the chart with which Flux would upgrade the release", () => {
  it("is the one that the source has fetched for a range", async () => {
    assert.equal(await nextVersion(new MovedChartFixture("stop").fetched("0.30.9")), "0.30.9");
  });

  it("is not known if the HelmRelease has got another range than its source", async () => {
    const fixture = new MovedChartFixture("stop");
    fixture.kube.patch(RELEASE, { spec: { chart: { spec: { version: "*" } } } });
    assert.equal(await nextVersion(fixture), undefined);
  });

  it("is not known if the source may not be read", async () => {
    const fixture = new MovedChartFixture("stop");
    fixture.kube.fail("get", HELM_CHART, 403);
    assert.equal(await nextVersion(fixture), undefined);
  });

  it("is the one that the source has built from Git, where Flux ignores the version that is asked for", async () => {
    assert.equal(await nextVersion(new MovedChartFixture("stop").fromGit("1.0.0+aaa", "1.1.0")), "1.1.0");
  });

  it("is the installed build of an exact version if the source does not show another", async () => {
    const fixture = new MovedChartFixture("stop");
    const history = [{ status: "deployed", chartName: "openbao", chartVersion: "0.29.6+3" }];
    fixture.kube.patch(RELEASE, { spec: { chart: { spec: { version: "0.29.6" } } }, status: { history } });
    assert.equal(await nextVersion(fixture), "0.29.6+3");
  });

  for (const [revision, version] of [
    [`0.30.9@sha256:${"f".repeat(64)}`, "0.30.9+ffffffffffff"],
    [`0.29.6@sha256:${"f".repeat(64)}`, "0.29.6+ffffffffffff"],
    [DIGEST, "0.29.6+0123456789ab"],
    [`latest@sha256:${"f".repeat(64)}`, undefined],
  ] as const)
    it(`is ${version ?? "not known"} for an OCIRepository at ${revision.slice(0, 20)}`, async () => {
      const fixture = new MovedChartFixture("stop");
      const chartRef = { kind: "OCIRepository", name: "charts" };
      const history = [{ status: "deployed", chartName: "openbao", chartVersion: "0.29.6+0123456789ab" }];
      fixture.kube.patch(RELEASE, { spec: { chart: null, chartRef }, status: { history } });
      fixture.kube.put(OCI_REPOSITORY, {
        spec: {},
        status: { observedGeneration: 1, artifact: { revision } },
      });
      assert.equal(await nextVersion(fixture), version);
    });
});
