import assert from "node:assert/strict";
import { raftLayer } from "../../../../../components/release/values/raftLayer.ts";
import { pauseAll, waitUntilIdle } from "../../../../../components/release/pause/pausing.ts";
import { rollbackValues } from "../../../../../components/steps/rollback/rollbackValues.ts";
import { FakeHelm } from "../../../../support/fakes/fakeHelm.ts";
import { revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { HelmFixture, STANDALONE } from "../../../../support/fixtures/helmFixture.ts";

const RAFT = {
  server: { ...STANDALONE.server, ...(raftLayer('storage "raft" {}', "helm")["server"] as object) },
};

describe("a rollback with Helm after an interrupted upgrade", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  it("upgrades again if the ConfigMap is back on file storage, but Helm's deployed revision still has Raft (F54)", async () => {
    const fixture = await new HelmFixture("rollback-values").carried();
    fixture.has({ revision: 5, values: RAFT, ours: true });
    fixture.has({ revision: 6, values: STANDALONE, status: "failed", ours: true });
    fixture.kube.drop(revisionPath(4));
    fixture.statefulSet(1).rendered("file");
    await fixture.done("rollback-swap");
    const upgrades = () => helm.calls.filter(({ args }) => args[0] === "upgrade").length;
    await fixture.runAs(rollbackValues).catch(() => undefined);
    assert.equal(upgrades(), 1);
  });

  it("marks the pending revision of this program's killed Helm as failed, instead of waiting for it (F54)", async () => {
    const fixture = await new HelmFixture("rollback-begin").carried();
    fixture.has({ revision: 5, values: RAFT, status: "pending-upgrade", ours: true });
    await pauseAll(fixture.context);
    await waitUntilIdle(fixture.context);
    const labels = fixture.kube.peek<{ metadata: { labels: Record<string, string> } }>(revisionPath(5))!;
    assert.equal(labels.metadata.labels["status"], "failed");
  });
});
