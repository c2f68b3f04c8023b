import assert from "node:assert/strict";
import { valueIn, VALUES } from "../../../../components/chart/values";
import { serverTag } from "../../../../components/release/fileStorage/imageTags";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin";
import { keepRunningImage, refuseUnlessWayBack } from "../../../../components/steps/rollback/wayBack";
import { runPhases } from "../../../../components/steps/runStep";
import { revisionPath } from "../../../support/fixtures/helmRelease";
import { MovedChartFixture } from "../../../support/fixtures/movedChartFixture";
import { RELEASE, STATEFUL_SET } from "../../../support/fixtures/stepContext";
import { refuses } from "../../../support/refuses";

const upgraded = () => new MovedChartFixture("rollback-begin").fetched("0.30.9").template("2.7.4");

describe("the checks before a rollback to file storage, after the chart has moved to 0.30 (I12)", () => {
  it("refuse to keep the writes once a server runs OpenBao 2.7, and change nothing", async () => {
    const fixture = upgraded().runs("2.7.4");
    const context = fixture.with({ rollbackMode: "keep-writes" });
    await refuses(
      runPhases(rollbackBegin, context),
      "I12",
      /runs OpenBao 2\.7\.4[^]*Do not downgrade[^]*--discard-writes/,
    );
    assert.deepEqual([...fixture.kube.writesTo(RELEASE), ...fixture.kube.writesTo(STATEFUL_SET)], []);
  });

  it("let such a server return to the old file storage, but never give it an older image on Raft", async () => {
    const fixture = upgraded().runs("2.7.4");
    await refuseUnlessWayBack(fixture.context);
    await keepRunningImage(fixture.context);
    assert.equal(serverTag(fixture.kube.peek(STATEFUL_SET)), "2.7.4");
  });

  it("give the template and the values the running image if no server has started with 2.7", async () => {
    const fixture = upgraded();
    await keepRunningImage(fixture.context);
    const tags = [serverTag(fixture.kube.peek(STATEFUL_SET)), valueIn(fixture.values, VALUES.imageTag)];
    assert.deepEqual(tags, ["2.6.6", "2.6.6"]);
  });

  it("refuse while Raft serves if Helm's history has lost the old config", async () => {
    const fixture = upgraded();
    fixture.kube.drop(revisionPath(1));
    await refuses(
      fixture.run(rollbackBegin),
      "I12",
      /no longer shows server\.standalone\.config[^]*edit helmrelease/,
    );
  });

  it("refuse a standalone config that selects Raft", async () => {
    const fixture = upgraded();
    const standalone = { config: 'storage "raft" { path = "/openbao/data" }' };
    fixture.kube.patch(RELEASE, { spec: { values: { server: { standalone } } } });
    await refuses(refuseUnlessWayBack(fixture.context), "I12", /has storage "raft"/);
  });
});
