// npm run record -- COMMIT [POINT...]: lets a release migrate a throw-away server, and records what it leaves.
import { homedir, hostname } from "node:os";
import { removeIfExists } from "../../components/cluster/kubeClient.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { PODS } from "../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { cacheDir } from "../../rehearsal/tools/cache.ts";
import { runCommand } from "../../rehearsal/tools/runCommand.ts";
import { ensureTools } from "../../rehearsal/tools/tools.ts";
import { untilReady } from "../support/onCluster/podReady.ts";
import { capture } from "./capture.ts";
import { POINTS, RUN_FOLDER, writeRecord, type Point, type RecordedPoint } from "./record.ts";
import { ReleasedMigration } from "./releasedMigration.ts";

const ALL_POINTS = Object.keys(POINTS) as Point[];
const USAGE = `npm run record -- COMMIT [POINT...], with any of the points ${ALL_POINTS.join(", ")} (default: all)`;
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${SOURCE_NAMESPACE}/leases/openbao-raft-migration`;

/** Returns the JSON of the points, without anything that describes this machine. */
function anonymousJson(points: readonly RecordedPoint[], runDir: string): string {
  const json = JSON.stringify(points, (key, value: unknown) =>
    ["machineID", "systemUUID", "bootID", "kernelVersion", "images"].includes(key) ? undefined : value,
  );
  return json
    .replaceAll(`@${hostname()}#`, "@recorder#")
    .replaceAll(runDir, RUN_FOLDER)
    .replaceAll(cacheDir(), "/cache")
    .replaceAll(PROJECT_ROOT, "/checkout")
    .replaceAll(`${homedir()}/.`, "/home/user/.");
}

async function recordPoint(migration: ReleasedMigration, point: Point): Promise<RecordedPoint> {
  const { kube } = migration;
  await migration.reach(point);
  // From release 1.1.0 on, the server's pod goes on with the cutover by itself. The record shows where it ends.
  if (await kube.find(`/api/v1/namespaces/${SOURCE_NAMESPACE}/pods/${PODS[0]}`))
    await untilReady(kube, PODS[0]!, "the first server to be ready");
  const recorded = await capture(migration, point);
  // The next run need not wait until the Lease of a killed run has expired.
  if ("failpoint" in POINTS[point]) await removeIfExists(kube, LEASE);
  return recorded;
}

runCommand(async ([commit = "", ...named]) => {
  const wanted = ALL_POINTS.filter((point) => named.length === 0 || named.includes(point));
  if (!/^[0-9a-f]{7,40}$/.test(commit) || wanted.length < named.length) throw new Error(`expected ${USAGE}`);
  await ensureTools(console.log);
  const migration = new ReleasedMigration();
  const points: RecordedPoint[] = [];
  try {
    await migration.begin(commit);
    for (const point of wanted) {
      points.push(await recordPoint(migration, point));
      console.log(`${point}: recorded in ${writeRecord(commit, anonymousJson(points, migration.runDir))}`);
    }
  } finally {
    await migration.end();
  }
});
