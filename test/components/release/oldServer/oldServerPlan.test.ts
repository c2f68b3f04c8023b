import assert from "node:assert/strict";
import { parse } from "yaml";
import { at } from "../../../../components/cluster/fields.ts";
import { readLiveServer } from "../../../../components/release/oldServer/liveServer.ts";
import { keepFileConfig } from "../../../../components/release/pause/fileConfig.ts";
import { helmDelivery } from "../../../../components/release/helm/helmDelivery.ts";
import { raftLayer } from "../../../../components/release/values/raftLayer.ts";
import { convergeRelease } from "../../../../components/steps/convergeRelease.ts";
import { withdrawRaftValues } from "../../../../components/steps/cutover/withdrawRaftValues.ts";
import { rollbackAskValues } from "../../../../components/steps/rollback/rollbackAskValues.ts";
import { rollbackStop } from "../../../../components/steps/rollback/rollbackStop.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { FakeHelm } from "../../../support/fakes/fakeHelm.ts";
import { fakeServer } from "../../../support/fakes/fakeOpenBao.ts";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture.ts";
import { appliesWhenAsked, ExternalFixture } from "../../../support/fixtures/externalFixture.ts";
import { HelmFixture } from "../../../support/fixtures/helmFixture.ts";
import { releaseSecret, revisionPath, serverManifest } from "../../../support/fixtures/helmRelease.ts";
import {
  FILE_CONFIG,
  MovedChartFixture,
  PEBBLE_CONFIG,
} from "../../../support/fixtures/movedChartFixture.ts";
import { RELEASE, type StepFixture } from "../../../support/fixtures/stepContext.ts";
import { renderedText } from "../../../../components/server/renderedConfig.ts";

const PINNED = { server: { standalone: { config: FILE_CONFIG }, image: { tag: "2.6.6" } } };

const faultOf = async ({ kube, context }: StepFixture) => (await readLiveServer(kube, context.input)).fault;

describe("a return to file storage with values that leave the config and the image to the chart (I12)", () => {
  it("restores exactly the old values if the range still selects a chart with file storage", async () => {
    const fixture = await new MovedChartFixture("rollback-values").fetched("0.29.7").swappedBack();
    await fixture.run(rollbackValues);
    assert.deepEqual([fixture.values, await faultOf(fixture)], [{}, undefined]);
  });

  it("sets the config and the image that the server ran with, in its only upgrade, if the range selects chart 0.30", async () => {
    const fixture = await new MovedChartFixture("rollback-values").fetched("0.30.9").swappedBack();
    await fixture.run(rollbackValues);
    assert.deepEqual([fixture.values, await faultOf(fixture), fixture.upgrades], [PINNED, undefined, 1]);
    assert.equal((await fixture.run(rollbackValues)).result, "already-done");
  });

  it("corrects a chart that has other defaults than its version suggests", async () => {
    const fixture = await new MovedChartFixture("rollback-values").swappedBack();
    fixture.hasNewDefaults = true;
    await fixture.run(rollbackValues);
    assert.deepEqual([fixture.values, await faultOf(fixture), fixture.upgrades], [PINNED, undefined, 2]);
  });

  it("relies on the defaults of a chart of the user's own if that same version has served the file storage", async () => {
    const fixture = await new MovedChartFixture("rollback-values").fetched("3.0.0").swappedBack();
    const manifest = serverManifest(FILE_CONFIG);
    fixture.kube.put(revisionPath(1), releaseSecret({ revision: 1, chartVersion: "3.0.0", manifest }));
    fixture.hasNewDefaults = false;
    await fixture.run(rollbackValues);
    assert.deepEqual(fixture.values, {});
  });

  it("does not rely on the defaults of a chart from Git that has the same version and another commit", async () => {
    const fixture = await new MovedChartFixture("rollback-values")
      .fromGit("1.0.0+aaa", "1.0.0+bbb")
      .swappedBack();
    await fixture.run(rollbackValues);
    assert.deepEqual([fixture.values, await faultOf(fixture), fixture.upgrades], [PINNED, undefined, 1]);
  });

  it("replaces a config for PebbleDB and the tag 2.7.4 that somebody has added to the values", async () => {
    const fixture = await new MovedChartFixture("rollback-values").swappedBack();
    const server = { standalone: { config: PEBBLE_CONFIG }, image: { tag: "2.7.4" } };
    fixture.kube.patch(RELEASE, { spec: { values: { server } } });
    await fixture.run(rollbackValues);
    assert.deepEqual(fixture.values, PINNED);
  });

  it("finishes a rollback that has left the server crashing on the config for PebbleDB", async () => {
    const fixture = await new MovedChartFixture("rollback-values").fetched("0.30.9").swappedBack();
    await fixture.done("rollback-values");
    fixture.kube.patch(RELEASE, { spec: { values: { server: null } } });
    fixture.statefulSet(1).template("2.6.6", false).serverConfig(PEBBLE_CONFIG).pod0("rev-1");
    assert.equal((await rollbackStop.observe(fixture.context)).state, "todo");
    assert.equal((await fixture.run(rollbackValues)).result, "done");
    assert.deepEqual([fixture.values, await faultOf(fixture)], [PINNED, undefined]);
  });

  it("also protects the old server when the values for Raft are taken back", async () => {
    const fixture = new MovedChartFixture("stop").fetched("0.30.9").runs("2.6.6", false);
    fixture.servers["openbao-0"] = fakeServer("file", "test-token");
    await withdrawRaftValues(fixture.context);
    assert.deepEqual([fixture.values, await faultOf(fixture)], [PINNED, undefined]);
  });

  it("corrects an earlier withdrawal after which the server has started empty on PebbleDB", async () => {
    const fixture = await new MovedChartFixture("stop").fetched("0.30.9").wrote("stop", "act");
    fixture.template("2.7.4", false).runs("2.7.4", false).serverConfig(PEBBLE_CONFIG);
    fixture.kube.patch(RELEASE, { spec: { values: { server: null } } });
    Object.assign(fixture.servers["openbao-0"]!.seal, { storage_type: "pebbledb", initialized: false });
    await withdrawRaftValues(fixture.context);
    assert.deepEqual([fixture.values, await faultOf(fixture)], [PINNED, undefined]);
  });

  it("ignores a damaged record in Helm's history", async () => {
    const fixture = await new MovedChartFixture("rollback-values").fetched("0.30.9").swappedBack();
    fixture.kube.put(revisionPath(2), { ...releaseSecret({ revision: 2 }), data: { release: "AAAA" } });
    await fixture.run(rollbackValues);
    assert.deepEqual(fixture.values, PINNED);
  });

  it("passes the old config to Helm after an upgrade to chart 0.30, and tells the user to keep it", async () => {
    const helm = new FakeHelm();
    try {
      const image = { tag: "2.6.6" };
      const old = { revision: 4, values: { server: { image } }, manifest: serverManifest(FILE_CONFIG) };
      const fixture = (
        await new HelmFixture("rollback-values", [{ ...old, manifest: "" }]).carried()
      ).applying(helm, "file");
      const values = { server: { ...(raftLayer('storage "raft" {}', "helm")["server"] as object), image } };
      fixture.has({ ...old, status: "superseded" }).has({ revision: 5, values, chartVersion: "0.30.9" });
      await convergeRelease(fixture.context, { storage: "source" });
      assert.deepEqual(parse(helm.calls[0]!.stdin), PINNED);
      fixture.has({ revision: 6, values: PINNED, chartVersion: "0.30.9", ours: true });
      await helmDelivery.resume(fixture.context, await fixture.readRelease(), {});
      assert.match(fixture.said.at(-1)!, /your values file[^]*config: \|\n +ui = true\n +storage "file"/);
    } finally {
      helm.remove();
    }
  });

  it("gives Argo CD the old config if OpenBao's chart is a dependency, which the pinned commit does not fix", async () => {
    const fixture = new ArgocdFixture("rollback-values");
    const config = `${await renderedText(fixture.context)}\n`;
    await keepFileConfig((await fixture.paused()).context);
    await (await (await fixture.withAllNodes()).swappedBack()).run(rollbackValues);
    const values = parse(at(fixture.argo.syncs[0], "source", "helm", "values") as string);
    assert.deepEqual(values.openbao, { server: { standalone: { config } } });
  });

  it("keeps asking the user's own tool until it has rendered file storage, and shows the old config", async () => {
    const fixture = await new ExternalFixture("rollback-ask-values").serverConfig(FILE_CONFIG).paused();
    await keepFileConfig(fixture.context);
    await fixture.applied().onRaft().done("ask-raft-values");
    appliesWhenAsked(fixture, () => void fixture.serverConfig(PEBBLE_CONFIG));
    await assert.rejects(fixture.run(rollbackAskValues), /selects storage "pebbledb"/);
    assert.match(fixture.said.at(-1)!, /Nothing was stopped yet[^]*storage "file" \{ path/);
    fixture.rendered("file");
    assert.equal((await fixture.run(rollbackAskValues)).result, "done");
  });
});
