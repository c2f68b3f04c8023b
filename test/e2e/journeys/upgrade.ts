// A released version begins a migration on the cluster, and this checkout continues it. test/upgrades replays the
// other releases and points from their records.
import assert from "node:assert/strict";
import { at } from "../../../components/cluster/fields.ts";
import type { Stage } from "../../../components/config/configSchema.ts";
import { sealStatus } from "../../../components/openbao/openBaoStatus.ts";
import { withServer } from "../../../rehearsal/cluster/servers.ts";
import { PLATFORM_NAMES } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { changedNothing, summaryOf } from "../../../rehearsal/pulumi/runStages.ts";
import { readSourceRootToken } from "../../../rehearsal/source/tokens.ts";
import { verifySource } from "../../../rehearsal/source/verifySource.ts";
import { CONTENT, looksAgain, type Point } from "../../upgrades/record.ts";
import { passed, ReleasedMigration } from "../../upgrades/releasedMigration.ts";
import { oldStoreClaims } from "../../../rehearsal/claims/oldStoreClaims.ts";

export function upgrade(commit: string, point: Point, until: Stage): void {
  const migration = new ReleasedMigration();
  before(async () => {
    await migration.begin(commit);
    await migration.reach(point);
  });
  after(() => migration.end());

  it("replaces and deletes no resource, and lets no finished step act again", async () => {
    const { stack } = migration;
    const [finished, acted] = [await migration.stepsWith("done"), await migration.stepsWith("act")];
    await stack.select(until);
    stack.useProgram();
    assert.doesNotMatch(summaryOf(passed(await stack.preview())), /to (delete|replace)/);
    passed(await stack.up());
    const since = (await migration.stepsWith("act")).slice(acted.length);
    assert.deepEqual(
      since.filter((step) => finished.includes(step) && !looksAgain(step, point)),
      [],
    );
    assert.equal(changedNothing(await stack.up()), true);
  });

  it("has all content on Raft, and has added nothing but the fence to the old file storage", async () => {
    const { kube } = migration;
    const token = await readSourceRootToken(kube);
    await withServer(kube, { names: PLATFORM_NAMES }, async (bao) => {
      assert.equal((await sealStatus(bao)).storageType, "raft");
      assert.deepEqual(await verifySource(bao, token, CONTENT), []);
    });
    assert.deepEqual(
      (await oldStoreClaims(kube, { names: PLATFORM_NAMES, storage: "file" })).filter(({ holds }) => !holds),
      [],
    );
  });

  if (until === "land")
    it("ends with a Service that routes only to ready pods", async () => {
      const service = await migration.kube.get(`/api/v1/namespaces/${SOURCE_NAMESPACE}/services/openbao`);
      assert.equal(at(service, "spec", "publishNotReadyAddresses") ?? false, false);
    });
}
