import assert from "node:assert/strict";
import { parse } from "yaml";
import { at } from "../../../../components/cluster/fields.ts";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { valueIn, VALUES } from "../../../../components/chart/values.ts";
import { serverTag } from "../../../../components/release/oldServer/imageTags.ts";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin.ts";
import { keepRunningImage, refuseUnlessWayBack } from "../../../../components/steps/rollback/wayBack.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture.ts";
import {
  FILE_CONFIG,
  MovedChartFixture,
  PEBBLE_CONFIG,
} from "../../../support/fixtures/movedChartFixture.ts";
import { RELEASE, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";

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

  it("accept a waiver for a config that is not known, but none for a downgrade", async () => {
    const fixture = upgraded().runs("2.7.4");
    fixture.kube.drop(revisionPath(1));
    await refuses(refuseUnlessWayBack(fixture.context), "I12", /no longer shows/);
    await refuseUnlessWayBack(fixture.with({ wayBackWaived: true }));
    const keepsWrites = fixture.with({ wayBackWaived: true, rollbackMode: "keep-writes" });
    await refuses(refuseUnlessWayBack(keepsWrites), "I12", /Do not downgrade/);
  });

  it("refuse a standalone config that selects Raft", async () => {
    const fixture = upgraded();
    const standalone = { config: 'storage "raft" { path = "/openbao/data" }' };
    fixture.kube.patch(RELEASE, { spec: { values: { server: { standalone } } } });
    await refuses(refuseUnlessWayBack(fixture.context), "I12", /has storage "raft"/);
  });
});

describe("a rollback of a wrapper chart under Argo CD, after a cutover that kept no copy of the config (I12)", () => {
  async function supplied(config?: string): Promise<ArgocdFixture> {
    const fixture = await new ArgocdFixture("rollback-values").withAllNodes();
    const data = { "former-config-1": btoa(config ?? ""), "former-tag-1": btoa("2.6.6") };
    if (config !== undefined) fixture.kube.patch(pauseSecretPath("openbao"), { data });
    return fixture;
  }

  for (const [what, config] of [
    ["no config", undefined],
    ["the placeholder", "CONFIG\n"],
    ["the default config of chart 0.30", PEBBLE_CONFIG],
  ] as const)
    it(`is refused before the stop if the user has supplied ${what}`, async () => {
      const fixture = await supplied(config);
      await refuses(
        refuseUnlessWayBack(fixture.context),
        "I12",
        /no record of server\.standalone\.config[^]*former-config-1: \|[^]*patch secret openbao-raft-migration-release/,
      );
      assert.deepEqual(fixture.argo.syncs, []);
    });

  it("gives Argo CD the config and the tag that the user has supplied", async () => {
    const fixture = await supplied(FILE_CONFIG);
    await refuseUnlessWayBack(fixture.context);
    await (await fixture.swappedBack()).run(rollbackValues);
    const { server } = parse(at(fixture.argo.syncs[0], "source", "helm", "values") as string).openbao;
    assert.deepEqual(server, { standalone: { config: FILE_CONFIG }, image: { tag: "2.6.6" } });
  });
});
