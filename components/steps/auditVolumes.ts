// Tests that each server can write to its audit and data volumes, and prepares the audit volume of a new server.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { dirname, normalize, relative } from "node:path/posix";
import { KubeError } from "../cluster/kubeClient.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { clean } from "../text/text.ts";
import type { ServerConfig } from "../openbao/config/configBlocks.ts";
import { auditDevices } from "../openbao/config/serverConfig.ts";
import { readAuditLogs, type AuditLog } from "../openbao/neededFiles.ts";
import { UnexpectedReply } from "../openbao/openBaoStatus.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../jobs/jobResult.ts";
import { removeOwnJob, runJob, type ServerVolume } from "../jobs/nodeJob.ts";
import { serverConfig } from "../server/renderedConfig.ts";
import { Refused, throwAll, type Facts, type StepContext } from "../run/step.ts";
import { auditVolumeJob } from "../jobs/stepJobs.ts";
import { podNames } from "../server/serverState.ts";
import { kubectl } from "../config/commands.ts";
import type { Remedy } from "../config/remedy.ts";
import { findPod, readStatefulSet } from "../server/serverPods.ts";

const AUDIT = "audit";
/** The volumes of each server, in the order in which a Job mounts them. */
const VOLUMES: readonly ServerVolume[] = [AUDIT, "data"];

/**
 * Returns the server's volumes that a Job can mount while the server is running, which excludes
 * ReadWriteOncePod volumes.
 */
export function sharedVolumes(statefulSet: V1StatefulSet): ServerVolume[] {
  return VOLUMES.filter((name) => volumeAccess(statefulSet, name) === "shared");
}

function volumeAccess({ spec }: V1StatefulSet, name: ServerVolume): "none" | "shared" | "exclusive" {
  const template = spec?.volumeClaimTemplates?.find(({ metadata }) => metadata?.name === name);
  if (template === undefined) return "none";
  return template.spec?.accessModes?.includes("ReadWriteOncePod") === true ? "exclusive" : "shared";
}

/**
 * Tests that each server can write to its audit and data volumes, by running a Job on them. API requests
 * cannot test this: a standby forwards writes (and up to OpenBao 2.4 also reads) to the active node, and only
 * that node audits them.
 * @returns which volumes were tested, for the journal
 * @throws Refused (F34, F35 or F36) naming each volume to which a server could not write
 */
export async function testVolumes(ctx: StepContext, statefulSet: V1StatefulSet): Promise<Facts<"services">> {
  const pods = podNames(statefulSet);
  const shared = sharedVolumes(statefulSet);
  const whyUntested = shared.length === 0 ? undefined : await testSharedVolumes(ctx, statefulSet, shared);
  const reportVolume = (name: ServerVolume) => {
    const use = volumeAccess(statefulSet, name);
    const claims = pods.map((pod) => `${name}-${pod}`);
    if (use === "none") return use;
    if (use === "shared") return whyUntested ?? claims;
    ctx.log(
      `the ${name} volumes (${claims.join(", ")}) are ReadWriteOncePod: only the server can mount them, so they were not tested`,
      manualCheckRemedy(pods),
    );
    return "not tried: ReadWriteOncePod";
  };
  return { auditVolumes: reportVolume(AUDIT), dataVolumes: reportVolume("data") };
}

/**
 * Creates the folders of the audit logs on the audit volume of a new server. If OpenBao creates
 * such a folder itself, it cannot enter the folder, and rejects every request once it is the active node
 * (I52).
 */
export async function makeLogFolders(ctx: StepContext, pod: string, ordinal: number): Promise<void> {
  const set = await readStatefulSet(ctx);
  if (volumeAccess(set, AUDIT) !== "shared") return;
  const logs = (await readLogsOnVolume(ctx, set)).filter((log) => log.includes("/"));
  if (logs.length === 0) return;
  await testVolumesOfPod(ctx, pod, ordinal, { volumes: [AUDIT], logs }).catch((error: Error) => {
    if (!cannotRun(error)) throw error;
    const folders = logs.map((log) => dirname(log)).join(" ");
    ctx.log(
      `the folders of the audit logs could not be created (${clean(error.message, 300)}). Create them yourself on the audit volume of ${pod}: ${folders} [F36]`,
    );
  });
}

/**
 * Runs the test Job for every server.
 * @returns the reason why some Jobs could not run, or undefined if all of them ran
 */
async function testSharedVolumes(
  ctx: StepContext,
  statefulSet: V1StatefulSet,
  volumes: readonly ServerVolume[],
): Promise<string | undefined> {
  const pods = podNames(statefulSet);
  // A full audit volume makes every request fail, and that is when the Jobs' findings matter most.
  const logs = await readLogsOnVolume(ctx, statefulSet).catch(async (error: unknown) => {
    if (!(error instanceof UnexpectedReply)) throw error;
    ctx.log(`only the audit logs in the server config are tested (${clean(error.message, 300)})`);
    return logsOnVolume(statefulSet, await serverConfig(ctx));
  });
  // Wait for all Jobs, even if one fails: a Job that is left behind keeps its volumes mounted.
  const tries = await Promise.allSettled(
    pods.map((pod, ordinal) => testVolumesOfPod(ctx, pod, ordinal, { volumes, logs })),
  );
  const failures = tries.flatMap((one) => (one.status === "rejected" ? [one.reason as Error] : []));
  const refusals = failures.filter((one) => one instanceof Refused);
  throwAll(refusals, "; ");
  const other = failures.find((one) => !cannotRun(one));
  if (other !== undefined) throw other;
  if (failures[0] === undefined) return undefined;
  // The cluster does not run these Jobs. The user may have waived the check `verify-jobs-admitted` for that
  // reason, so the step only logs it.
  const why = clean(failures[0].message, 300);
  ctx.log(
    `the volumes of ${failures.length} of ${pods.length} servers could not be tested: ${why}`,
    manualCheckRemedy(pods),
  );
  return `${failures.length} of ${pods.length} not tried: ${why}`;
}

function manualCheckRemedy(pods: readonly string[]): Remedy {
  return [
    "Check yourself that each volume has free space, and that its server can write the audit log [F34, F35]:",
    ...pods.map((pod) => kubectl(["exec", pod, "--", "df", `/openbao/${AUDIT}`, "/openbao/data"])),
  ];
}

/**
 * Returns true if the cluster rejects the test Job or cannot schedule it next to the volume. Returns false if
 * the API server is unreachable.
 */
function cannotRun(error: Error): boolean {
  return error instanceof KubeError && (error.reason === "Timeout" || [403, 422].includes(error.status));
}

async function testVolumesOfPod(
  ctx: StepContext,
  pod: string,
  ordinal: number,
  { volumes, logs }: { readonly volumes: readonly ServerVolume[]; readonly logs: readonly string[] },
): Promise<void> {
  const server = await findPod(ctx, pod);
  const job = auditVolumeJob(ctx.input, ordinal, volumes, { node: server?.spec?.nodeName, logs });
  const volume = `the audit volume ${AUDIT}-${pod}`;
  const consequence = (how: string) =>
    `If ${pod} becomes the active node, every request fails with HTTP 500 although its probes still pass. Nothing was changed. ${how}`;
  try {
    throwUnlessSucceeded(await runJob(ctx, job), {
      24: [
        `${volume} is full, so the log cannot be written. ${consequence("Free up space on the volume, or enlarge it")}`,
        "F35",
      ],
      25: [
        `the server's user cannot create a file on ${volume}. ${consequence("Check the owner of its top folder, its free inodes, and that it is not mounted read-only")}`,
        "F36",
      ],
      26: [
        `the server cannot open its log (${logs.join(", ")}) on ${volume}: something else is in its place, or it belongs to another user. ${consequence("Remove what is at that path, or make the server's user its owner")}`,
        "F36",
      ],
      27: [
        `the data volume data-${pod} has less than 32 MiB left. Once it is full, OpenBao refuses every write. Nothing was changed. ` +
          `Enlarge its PersistentVolumeClaim, or delete your own files from the volume. Do not delete the old store: a rollback needs it until stage land`,
        "F34",
      ],
      29: MISSING_TOOL,
    });
  } finally {
    await removeOwnJob(ctx, job.name);
  }
}

/** Only a running server knows the audit devices that were enabled through the API. */
async function readLogsOnVolume(ctx: StepContext, set: V1StatefulSet): Promise<string[]> {
  if (volumeAccess(set, AUDIT) !== "shared") return [];
  const enabled = await readAuditLogs(ctx.bao(`${ctx.input.release}-0`), await ctx.token());
  return logsOnVolume(set, await serverConfig(ctx), enabled);
}

/**
 * Returns the log files that the declared and the enabled audit devices write on the audit volume, relative to the volume's
 * root. Devices that write to stdout or to another volume are left out.
 */
export function logsOnVolume(
  { spec }: V1StatefulSet,
  config: ServerConfig,
  enabled: readonly AuditLog[] = [],
): string[] {
  const server = serverContainer(spec?.template.spec?.containers);
  const top =
    server?.volumeMounts?.find(({ name }) => name === AUDIT)?.mountPath.replace(/\/*$/, "/") ??
    `/openbao/${AUDIT}/`;
  const paths = [
    ...auditDevices(config).map((device) => device.file_path ?? ""),
    // A server neither creates a log with mode 0000 nor has to own it.
    ...enabled.filter(({ mustExist }) => mustExist !== true).map(({ path }) => path),
  ];
  return [...new Set(paths.map((path) => normalize(path)))]
    .filter((path) => path.startsWith(top) && !path.includes("\n"))
    .map((path) => relative(top, path));
}
