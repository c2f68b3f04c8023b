import assert from "node:assert/strict";
import { FILE_SERVER_ANNOTATION } from "../../../../components/release/oldServer/oldServerRecord.ts";
import { fluxDelivery } from "../../../../components/release/flux/fluxDelivery.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { resumeAll } from "../../../../components/steps/land/resuming.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { refuseUnlessWayBack } from "../../../../components/steps/rollback/wayBack.ts";
import { peek } from "../../../support/fixtures/fluxWriters.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { FILE_CONFIG, MovedChartFixture } from "../../../support/fixtures/movedChartFixture.ts";
import { RAFT_VALUES, RELEASE } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";

const recordIn = (fixture: MovedChartFixture) =>
  peek(fixture, RELEASE).metadata.annotations?.[FILE_SERVER_ANNOTATION];

/** Chart 1.0.0+aaa was paused on file storage. The server is now on Raft, and Helm has pruned the old revision. */
async function pruned(built: string, config = FILE_CONFIG): Promise<MovedChartFixture> {
  const fixture = new MovedChartFixture("rollback-values").fromGit("1.0.0+aaa", built);
  const { kube, context } = fixture;
  const pause = async () => fluxDelivery.pause(context, await readRelease(kube, context.input));
  fixture.serverConfig(config).kube.patch(RELEASE, { spec: { values: { server: null } } });
  await pause();
  fixture
    .rendered("raft")
    .kube.drop(revisionPath(1))
    .patch(RELEASE, { spec: { values: RAFT_VALUES } });
  await pause();
  return fixture;
}

describe("a rollback under Flux after Helm's history has been pruned (I12)", () => {
  it("restores exactly the old values if the user's own chart is unchanged, and removes its record", async () => {
    const fixture = await pruned("1.0.0+aaa");
    await refuseUnlessWayBack(fixture.context);
    await (await fixture.swappedBack()).run(rollbackValues);
    await resumeAll(fixture.context);
    assert.deepEqual([fixture.values, recordIn(fixture)], [{}, undefined]);
  });

  it("sets the config and the image from before the pause if the chart has changed", async () => {
    const fixture = (await pruned("1.0.0+bbb")).template("2.7.4").runs("2.7.4");
    await refuseUnlessWayBack(fixture.context);
    await (await fixture.swappedBack()).run(rollbackValues);
    assert.deepEqual(fixture.values, {
      server: { standalone: { config: FILE_CONFIG }, image: { tag: "2.6.6" } },
    });
  });

  it("keeps a config with a credential out of the annotation, and needs it only for another chart", async () => {
    const config = `${FILE_CONFIG}seal "transit" { token = "s.abcdef" }\n`;
    const fixture = await pruned("1.0.0+aaa", config);
    assert.doesNotMatch(recordIn(fixture)!, /s\.abcdef/);
    await refuseUnlessWayBack(fixture.context);
    await refuses(refuseUnlessWayBack((await pruned("1.0.0+bbb", config)).context), "I12", /no longer shows/);
  });

  it("treats a damaged record as missing", async () => {
    const fixture = await pruned("1.0.0+aaa");
    fixture.kube.patch(RELEASE, { metadata: { annotations: { [FILE_SERVER_ANNOTATION]: "{}" } } });
    await refuses(refuseUnlessWayBack(fixture.context), "I12", /no longer shows/);
  });
});
