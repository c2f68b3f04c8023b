// A released version begins a migration on the cluster, and this checkout continues it. test/upgrades replays the
// other releases and points from their records.
import assert from "node:assert/strict";
import { FAILPOINT } from "../../../components/cluster/failpoint.ts";
import { at } from "../../../components/cluster/fields.ts";
import type { Stage } from "../../../components/config/configSchema.ts";
import { sealStatus } from "../../../components/openbao/openBaoStatus.ts";
import { withServer } from "../../../rehearsal/cluster/servers.ts";
import { PLATFORM_NAMES } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { changedNothing, summaryOf } from "../../../rehearsal/pulumi/runStages.ts";
import { waiveTransitCache } from "../../../rehearsal/scenarios/stackConfig.ts";
import { baoSession } from "../../../rehearsal/source/baoSession.ts";
import { readSourceRootToken } from "../../../rehearsal/source/tokens.ts";
import { verifySource } from "../../../rehearsal/source/verifySource.ts";
import { CONTENT, looksAgain, type Point } from "../../upgrades/record.ts";
import { passed, ReleasedMigration } from "../../upgrades/releasedMigration.ts";
import { oldStoreClaims } from "../../../rehearsal/claims/oldStoreClaims.ts";

/** The source's transit mounts, by their namespaces. */
const TRANSIT_NAMESPACES = ["", "team-a", "team-a/blue"];

/** @param hasCache the release has started Raft with the cache, so the user has to store the transit keys first */
export function upgrade(commit: string, point: Point, until: Stage, { hasCache = false } = {}): void {
  const migration = new ReleasedMigration();
  before(async () => {
    await migration.begin(commit);
    await migration.reach(point);
  });
  after(() => migration.end());

  if (hasCache)
    it("stops until the transit keys are stored, which the printed command does", async () => {
      const { stack, kube } = migration;
      await stack.select(until);
      stack.useProgram();
      assert.match((await stack.preview()).output, /1 problem.*- transit-cache: .*soft-delete-restore/s);
      const token = await readSourceRootToken(kube);
      await withServer(kube, { names: PLATFORM_NAMES }, async (bao) => {
        for (const namespace of TRANSIT_NAMESPACES) {
          const session = baoSession(bao, token).inNamespace(namespace);
          const { keys } = await session.call("GET", "transit/keys?list=true");
          for (const key of keys as string[])
            await session.call("POST", `transit/keys/${key}/soft-delete-restore`);
        }
      });
    });

  it("replaces and deletes no resource, and lets no finished step act again", async () => {
    const { stack } = migration;
    const [finished, acted] = [await migration.stepsWith("done"), await migration.stepsWith("act")];
    await stack.select(until, hasCache ? waiveTransitCache({ storage: "raft" }) : {});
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
    await assertContentOn(migration, "raft");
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

/** Up to release 1.5, `rollback: true` discarded the writes on Raft. Today it keeps them, except in a rollback that is under way. */
export function upgradeInRollback(commit: string, until: Stage): void {
  const migration = new ReleasedMigration();
  const POLICY = "sys/policies/acl/made-on-raft";
  const request = async (method: "GET" | "PUT", body?: object): Promise<number> => {
    const token = await readSourceRootToken(migration.kube);
    return withServer(
      migration.kube,
      { names: PLATFORM_NAMES },
      async (bao) => (await baoSession(bao, token).reply(method, POLICY, body, [404])).status,
    );
  };
  before(async () => {
    await migration.begin(commit);
    await migration.reach("cutover");
    await request("PUT", { policy: 'path "none" { capabilities = ["read"] }' });
    assert.equal(await request("GET"), 200);
    await migration.stack.select("cutover", { rollback: true });
    const killed = await migration.runRelease({ [FAILPOINT]: "rollback-swap:1:before:kill" });
    const done = await migration.stepsWith("done");
    assert.ok(done.includes("rollback-stop") && !done.includes("rollback-swap"), killed.output.slice(-4000));
    await migration.stack.cancel();
  });
  after(() => migration.end());

  it("finishes the rollback in the mode in which it began, with the same config", async () => {
    migration.stack.useProgram();
    passed(await migration.stack.up());
    await assertContentOn(migration, "file");
    assert.equal(await request("GET"), 404);
  });

  it("migrates again afterwards", async () => {
    await migration.stack.select(until, { rollback: false });
    passed(await migration.stack.up());
    await assertContentOn(migration, "raft");
  });
}

async function assertContentOn({ kube }: ReleasedMigration, storage: string): Promise<void> {
  const token = await readSourceRootToken(kube);
  await withServer(kube, { names: PLATFORM_NAMES }, async (bao) => {
    assert.equal((await sealStatus(bao)).storageType, storage);
    assert.deepEqual(await verifySource(bao, token, CONTENT), []);
  });
}
