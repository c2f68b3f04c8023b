import assert from "node:assert/strict";
import { valueIn, VALUES } from "../../../../components/chart/values.ts";
import { applyRelease } from "../../../../components/release/applyRelease.ts";
import { PINS_ANNOTATION } from "../../../../components/release/oldServer/pins.ts";
import { PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { resumeAll } from "../../../../components/steps/land/resuming.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { peek, READY } from "../../../support/fixtures/fluxWriters.ts";
import { FILE_CONFIG, MovedChartFixture } from "../../../support/fixtures/movedChartFixture.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";

const PINNED = { server: { standalone: { config: FILE_CONFIG }, image: { tag: "2.6.6" } } };

async function rolledBack(version: string): Promise<MovedChartFixture> {
  const fixture = await new MovedChartFixture("rollback-values").fetched(version).swappedBack();
  await fixture.run(rollbackValues);
  return fixture;
}

/** Gives the HelmRelease a paused Kustomization, which applies `git.spec` each time that it is resumed. */
function followsGit(fixture: MovedChartFixture, git: { spec: object }): void {
  const { kube } = fixture;
  kube.patch(RELEASE, { metadata: { labels: ownedRelease().metadata.labels } });
  const metadata = { name: "apps", annotations: { [PAUSED_ANNOTATION]: "tester" } };
  kube.put(OWNER, { metadata, spec: { suspend: true, timeout: "1s" }, status: { conditions: READY } });
  kube.onWrite(({ path }) => {
    if (path === OWNER && peek(fixture, OWNER).spec.suspend !== true) kube.patch(RELEASE, git);
  });
}

const suspended = (fixture: MovedChartFixture) =>
  [RELEASE, OWNER].map((path) => peek(fixture, path).spec.suspend);

describe("Flux with a chart that changes during the pause (I12)", () => {
  for (const [version, tag] of [
    ["0.29.6", undefined],
    ["0.30.9", "2.6.6"],
  ] as const)
    it(`${tag ? "pins" : "does not pin"} the image for an upgrade on Raft if the range selects chart ${version}`, async () => {
      const fixture = new MovedChartFixture("replicas").fetched(version);
      await applyRelease(fixture.context, () => Promise.resolve(undefined));
      assert.equal(valueIn(fixture.values, VALUES.imageTag), tag);
    });

  for (const [built, tag] of [
    ["1.0.0+aaa", undefined],
    ["1.0.0+bbb", "2.6.6"],
  ] as const)
    it(`${tag ? "pins" : "does not pin"} the image if chart 1.0.0+aaa from Git is now ${built}`, async () => {
      const fixture = new MovedChartFixture("replicas").fromGit("1.0.0+aaa", built);
      await applyRelease(fixture.context, () => Promise.resolve(undefined));
      assert.equal(valueIn(fixture.values, VALUES.imageTag), tag);
    });

  it("stays paused after a rollback until Git has the config and the tag", async () => {
    const [fixture, git] = [await rolledBack("0.30.9"), { spec: {} }];
    followsGit(fixture, git);
    await refuses(
      resumeAll(fixture.context),
      "F69",
      /chart openbao 0\.30\.9[^]*tag: 2\.6\.6[^]*storage "file"/,
    );
    assert.deepEqual([suspended(fixture), fixture.values], [[true, true], PINNED]);
    git.spec = { values: PINNED };
    await resumeAll(fixture.context);
    assert.deepEqual([suspended(fixture), fixture.values], [[undefined, undefined], PINNED]);
    assert.equal(peek(fixture, RELEASE).metadata.annotations?.[PINS_ANNOTATION], undefined);
  });

  it("stays paused if only Git has the newer chart", async () => {
    const fixture = await rolledBack("0.29.6");
    followsGit(fixture, { spec: { chart: { spec: { version: "0.30.9" } } } });
    await refuses(resumeAll(fixture.context), "F69", /chart openbao 0\.30\.9/);
    assert.deepEqual(suspended(fixture), [true, true]);
  });

  it("resumes without the pinned values once Git asks for the earlier chart", async () => {
    const fixture = await rolledBack("0.30.9");
    followsGit(fixture, { spec: { chart: { spec: { version: "0.29.6" } } } });
    await resumeAll(fixture.context);
    assert.deepEqual([suspended(fixture), fixture.values], [[undefined, undefined], {}]);
  });

  it("resumes with the pinned values, and shows them, if nothing applies the HelmRelease from Git", async () => {
    const fixture = await rolledBack("0.30.9");
    await resumeAll(fixture.context);
    assert.deepEqual([peek(fixture, RELEASE).spec.suspend, fixture.values], [undefined, PINNED]);
    assert.match(fixture.said.at(-1)!, /manifest of the HelmRelease[^]*storage "file"/);
  });
});
