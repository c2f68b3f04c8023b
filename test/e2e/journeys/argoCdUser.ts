// What a user of the real Argo CD does with the installed package. Each test continues where the one before it ended.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { STAGE_EXIT } from "../../../components/cli/stage/stageRun.ts";
import { textAt } from "../../../components/cluster/fields.ts";
import { isEntryOf, readJournal } from "../../../components/cluster/journal.ts";
import { COMPARE_OPTIONS } from "../../../components/release/argocd/compareOptions.ts";
import { NOTICE_TYPE } from "../../../components/release/argocd/syncBlock.ts";
import { until } from "../../../components/run/until.ts";
import {
  IGNORE_SYNC_POLICY,
  isSynced,
  PARENT_APPLICATION,
  refresh,
  SERVER_APPLICATION,
  waitForApplication,
} from "../../../rehearsal/argoCd/applications.ts";
import { USE_OLDEST } from "../../../rehearsal/argoCd/controller.ts";
import { ArgoCdReview } from "../../../rehearsal/claims/argoCdReview.ts";
import type { Claim } from "../../../rehearsal/claims/claim.ts";
import { unnoticedClaim } from "../../../rehearsal/claims/unnoticedClaim.ts";
import { readLoadLog } from "../../../rehearsal/load/clientLoad.ts";
import { failedRequests } from "../../../rehearsal/load/loadLog.ts";
import { APPLICATIONS } from "../../../rehearsal/objects/gitOps.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { VALUES_FILE } from "../../../rehearsal/source/platformFiles.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { ArgoCdUser } from "../../support/onCluster/argoCdUser.ts";

const hasMicromamba = executablesOnPath("micromamba").length > 0;

function newUser(argoCd: "oldest" | "newest"): ArgoCdUser {
  const user = new ArgoCdUser();
  before(function () {
    if (!hasMicromamba) return this.skip();
    if (argoCd === "oldest") process.env[USE_OLDEST] = "1";
    return user.setUp();
  });
  after(() => hasMicromamba && user.tearDown());
  return user;
}

function assertAllHold(claims: readonly Claim[]): void {
  for (const { claim, holds, seen } of claims) assert.ok(holds, `${claim}: ${seen}`);
}

/** Joins the lines that the program has wrapped. */
function flat({ output }: { output: string }): string {
  return output.replace(/\s+/g, " ");
}

async function assertSyncIsBlocked(user: ArgoCdUser): Promise<void> {
  assert.equal(await user.pressSync("colleague"), "refused");
  // A sync that is requested with kubectl does not pass Argo CD's API, and has to be without effect, too.
  await user.patchApplication({
    operation: { initiatedBy: { username: "colleague" }, sync: { prune: true, dryRun: null } },
  });
  assert.deepEqual(
    (await user.application()).status?.conditions?.map(({ type }) => type),
    [NOTICE_TYPE],
  );
  const { code, output } = await user.cli("status", "prod");
  assert.equal(code, 0, output);
  assert.equal(output.match(/openbao-\d +raft +(?:active|standby)/g)?.length, 3, output);
}

async function assertNothingIsLeft(user: ArgoCdUser): Promise<void> {
  assert.doesNotMatch(
    JSON.stringify(await user.application()),
    /sync-block|MigrationWarning|compare-options/,
  );
}

export function syncedByHand(): void {
  const user = newUser("oldest");
  let review: ArgoCdReview;

  it("is chosen by init", async () => {
    review = await ArgoCdReview.begin(user.kube, user.applier.bare!, console.log);
    const { code, output } = await user.cli("init", "--namespace", "openbao");
    assert.equal(code, 0, output);
    assert.match(readFileSync(join(user.project, "Pulumi.prod.yaml"), "utf8"), /:delivery: argocd$/m);
    await user.completeConfig();
    await user.run("pulumi", "config", "rm", "--stack", "prod", "valuesFile");
    await user.configure({ "git.checkout": user.checkout, "git.values": VALUES_FILE, "git.push": "true" });
  });

  it("migrates without a commit, below an app of apps, although the StatefulSet is never Synced", async () => {
    const { spec, status } = await user.application();
    assert.match(JSON.stringify(spec), /ServerSideApply=true.*ApplyOutOfSyncOnly=true/);
    assert.deepEqual(
      status?.resources?.filter((one) => one.status !== "Synced").map(({ kind }) => kind),
      ["StatefulSet"],
    );
    await user.stage("verify");
  });

  it("has failed no request outside the cutover", async () => {
    const journal = await readJournal(user.kube, SOURCE_NAMESPACE);
    const endOf = (stage: "backup" | "cutover") => journal.find(isEntryOf(`passed-${stage}`, "done"))!.time;
    const { holds, seen } = unnoticedClaim(readLoadLog(user.load.file), [
      { name: "backup", startedAt: journal[0]!.time },
      { name: "cutover", startedAt: endOf("backup") },
      { name: "verify", startedAt: endOf("cutover") },
    ]);
    console.log(seen);
    assert.ok(holds, seen);
  });

  it("keeps three voters when Sync is pressed before stage land", () => assertSyncIsBlocked(user));

  it("names a sync after the block was terminated, and one command brings OpenBao back", async () => {
    await user.pressTerminate();
    assert.match(flat(await user.cli("status", "prod")), /Nothing blocks a sync/);
    assert.equal(await user.pressSync("colleague"), "accepted");
    const status = await until<{ output: string }>("the loss of the quorum", 180, async () => {
      const shown = await user.cli("status", "prod");
      return /NOT available/i.test(shown.output) ? { value: shown } : { seen: flat(shown) };
    });
    for (const shown of [status, await user.stage("land", STAGE_EXIT.refused)])
      assert.match(flat(shown), /the user "colleague" synced .* left 1 of 3 Raft voters/);
    const commands = status.output.match(/(?<=^ +)(?:npx|kubectl|pulumi) .*/gm);
    assert.deepEqual(commands, ["npx openbao-raft-migration repair prod"], status.output);
    const { code, output } = await user.cli("repair", "prod");
    assert.equal(code, 0, output);
    await assertSyncIsBlocked(user);
  });

  it("lands with one commit, and ends Synced", async () => {
    await review.merge(await user.stage("land", 1));
    await user.stage("land");
    await assertNothingIsLeft(user);
    await user.patchApplication({ metadata: { annotations: { [COMPARE_OPTIONS]: "ServerSideDiff=true" } } });
    assertAllHold(await review.claims());
  });

  it("has lost no acknowledged write", async () => {
    await user.load.stop();
    await user.assertNoWriteIsLost();
  });
}

export function mergedByHand(): void {
  const user = newUser("newest");
  /** A pull request that the user has prepared from the chart's documentation. */
  const PREPARED = {
    server: { standalone: { enabled: false }, ha: { enabled: true, replicas: 1, raft: { enabled: true } } },
  };
  const load = () => readLoadLog(user.load.file);
  let firstChecks: string[];
  /** The time at which the revert pointed the Ingress back to Service openbao. */
  let revertedMs: number;
  const failedOutsideTheRevert = () =>
    failedRequests(load()).filter(({ startMs }) => startMs < revertedMs - 3000 || startMs > revertedMs);

  /** Commits the values, and waits until the client has written through the Service that the Ingress then names. */
  async function merge(values: Record<string, unknown> | undefined, service: string): Promise<void> {
    await user.commit(values);
    await waitForApplication(user.kube, { name: SERVER_APPLICATION }, "to be synced", isSynced);
    await until(`a write through Service ${service}`, 60, () => {
      const { roads = [], attempts } = load();
      const road = roads.at(-1);
      const hasWritten =
        road?.service === service && attempts.some((one) => one.ok && one.startMs > road.sinceMs);
      return Promise.resolve(hasWritten ? { value: true } : { seen: `the Ingress names ${road?.service}` });
    });
  }

  /** Previews the cutover, and returns the ids of the checks that were made. */
  async function checksMade(): Promise<string[]> {
    const { output } = await user.stage("cutover", 0, "--json");
    const { checks } = JSON.parse(/^\{.*/m.exec(output)![0]) as { checks: { id: string; verdict: string }[] };
    return checks.filter(({ verdict }) => verdict !== "not-applicable").map(({ id }) => id);
  }

  before(async () => {
    assert.equal((await user.cli("init", "--namespace", "openbao")).code, 0);
    await user.completeConfig();
    await user.kube.mergePatch(`${APPLICATIONS}/${PARENT_APPLICATION}`, IGNORE_SYNC_POLICY);
    await user.configure({
      delivery: "external",
      podTimeoutSeconds: "90",
    });
    await user.stage("backup");
  });

  it("keeps OpenBao available after an early merge, and advises only the revert", async () => {
    await merge(PREPARED, "openbao-active");
    for (const shown of [
      flat(await user.cli("status", "prod")),
      flat(await user.stage("cutover", STAGE_EXIT.refused)),
    ]) {
      assert.match(shown, /applied too early.*[Rr]evert/);
      assert.doesNotMatch(shown, /delete pod|HelmRelease/);
    }
    assert.deepEqual(failedRequests(load()), []);
    await merge(undefined, "openbao");
    // Argo CD prunes Service openbao-active before it changes the Ingress, so requests can fail in between.
    revertedMs = load().roads!.at(-1)!.sinceMs;
    assert.deepEqual(failedOutsideTheRevert(), []);
  });

  it("reports a merge that takes too long as waiting, while OpenBao stays available", async () => {
    firstChecks = await checksMade();
    const shown = flat(await user.stage("cutover", 1));
    assert.match(shown, /The server keeps running, so there is no hurry/);
    assert.doesNotMatch(shown, /FAILED/);
    assert.match(flat(await user.cli("status", "prod")), /cutover +waiting/);
    assert.deepEqual(failedOutsideTheRevert(), []);
  });

  it("makes the checks of the first run again after the merge", async () => {
    const file = readFileSync(join(user.project, "openbao-raft-values.yaml"), "utf8");
    await merge((parse(file) as { openbao: Record<string, unknown> }).openbao, "openbao-active");
    const checks = await checksMade();
    console.log(`checks made: ${firstChecks.length} before the merge, and ${checks.length} after it`);
    assert.deepEqual(
      firstChecks.filter((id) => !checks.includes(id)),
      [],
    );
    assert.deepEqual(failedOutsideTheRevert(), []);
  });

  it("then ends the cutover with every acknowledged write", async () => {
    await user.stage("cutover");
    await user.load.stop();
    await user.assertNoWriteIsLost();
    assert.equal(textAt(await refresh(user.kube, SERVER_APPLICATION), "status", "sync", "status"), "Synced");
  });
}
