// Collects what Kubernetes knows about a failing server pod: its events, the containers that have exited, and
// the server's log.
import type { V1ContainerStatus, V1Pod } from "@kubernetes/client-node";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { Query } from "../cluster/kubeTransport.ts";
import { podsPath } from "../cluster/paths.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { clean } from "../text/text.ts";
import { docsPath } from "../config/commands.ts";
import { FENCE_TEXT } from "../jobs/stepJobs.ts";
import { readPodWarnings, redactLine, type PodWarnings } from "../jobs/start/podWarnings.ts";
import { failedSetupIn, SETUP_LOG_LINES, SETUP_LOG_SECONDS, type FailedSetup } from "./failedSetup.ts";
import { logShowsStuckFollower } from "./stuckFollowerLog.ts";
import { VALUES } from "../chart/values.ts";
import { PEBBLEDB_FENCE } from "../sources/pebbleDb/pebbleDb.ts";

/** The remedy for a postStart hook that waits until the server is unsealed. */
export const END_THE_HOOK = `A new follower cannot be unsealed while a postStart hook runs, because its pod has no DNS name until then. Correct ${VALUES.postStart}, or the script that it runs, so that the hook ends with "exit 0" after a few attempts, even if the server is still sealed.`;

/** How many lines are read from the end of a log, and how many of them are shown. */
export const READ_LINES = "200";
const SHOWN_LINES = 3;
/**
 * Matches the line that a server logs before it exits, if it cannot reach its auto-unseal service at startup
 * (seen with 2.4, 2.5 and 2.6).
 */
const SEAL_UNREACHABLE = /^Error (?:parsing|configuring) seal\b/i;
/**
 * Matches the log line of an image that lacks the configured seal type. OpenBao 2.7 has no built-in cloud KMS
 * or PKCS#11 seals (seen with 2.7.3).
 */
export const SEAL_MISSING = /\bunknown wrapper: /;
export const INSTALL_SEAL = `OpenBao 2.7 provides the cloud KMS seals and the PKCS#11 seal only as plugins: see ${docsPath("day-after.md#upgrade-openbao")}.`;
/** Matches the log line that states why the server exited. It is not always the last line. */
const CAUSE = new RegExp(`^(?:panic|fatal error): |${SEAL_UNREACHABLE.source}`, "i");
/**
 * Matches a harmless log line: a joining node also tries to contact the other followers, which may not exist
 * yet.
 */
const CONTACTS_FOLLOWER = /failed to get raft challenge.*\/\/[\w-]+-[1-9]\./;

/** Only the service registration comes between these two lines of a server's start. It logs nothing while it waits. */
const [CONFIGURED, STARTED] = ["==> OpenBao server configuration:", "==> OpenBao server started!"];
/** Matches the line with which the service registration gives up, before it tries again. */
const NO_API_SERVER =
  /service_registration\.kubernetes.*nil response|nil response.*service_registration\.kubernetes/;

/** The problems of a server pod. Every text in it is a single line from which secrets have been removed. */
export interface PodTrouble extends PodWarnings {
  /** Init containers and sidecars that have failed. Their logs are not read, because one that unseals may print a key. */
  readonly failedContainers: readonly { readonly name: string; readonly exitCode: number }[];
  /** How the server last exited, if it ever has in this pod. */
  readonly exit?: { readonly code: number; readonly outOfMemory: boolean };
  /** The last lines of the server's log. Absent if the log cannot be read. */
  readonly log?: {
    readonly lines: readonly string[];
    readonly sealIsOutOfReach: boolean;
    readonly lacksSeal: boolean;
    readonly showsStuckFollower: boolean;
    /** True if the server's service registration gets no answer from the Kubernetes API server. */
    readonly waitsForApiServer: boolean;
    /**
     * True if the server is blocked by the fence file, which this program puts into the old store so that no server starts
     * on it. A blocked server opens no port. It waits on file storage, and exits on PebbleDB.
     */
    readonly showsFence: boolean;
    /** True if the server has exited because it is OpenBao 2.7 or later, and its config selects file storage. */
    readonly lacksFileStorage: boolean;
    /** True if the server has exited because it is older than OpenBao 2.7, and its config selects PebbleDB. */
    readonly lacksPebbleDb: boolean;
    /** Present if the server's last post-unseal setup has failed. */
    readonly failedSetup?: FailedSetup | undefined;
  };
}

interface ServerName {
  readonly namespace: string;
  readonly release: string;
}

/**
 * Reads the warning events, the exit codes and the end of the log of a server pod.
 * @param run which log to read if the container has restarted: that of the run that exited, or that of the
 * running server. "recent" reads only the last seconds of the latter
 * @throws KubeError if the pod cannot be read
 */
export async function readPodTrouble(
  kube: KubeReader,
  server: ServerName,
  name: string,
  run: "exited" | "current" | "recent",
): Promise<PodTrouble> {
  const path = `${podsPath(server.namespace)}/${name}`;
  const pod = await kube.find<V1Pod & KubeObject>(path);
  const container = serverContainer(pod?.spec?.containers)?.name;
  const { initContainerStatuses = [], containerStatuses = [] } = pod?.status ?? {};
  const status = containerStatuses.find((one) => one.name === container);
  const ended = lastTermination(status);
  const isRunning = status?.state?.running !== undefined;
  const hasLog = container !== undefined && (ended !== undefined || (isRunning && run !== "exited"));
  const previous = isRunning && run === "exited" && { previous: "true" };
  const part: Query =
    run === "recent"
      ? { sinceSeconds: String(SETUP_LOG_SECONDS), tailLines: SETUP_LOG_LINES }
      : { tailLines: READ_LINES };
  const [log, events] = await Promise.all([
    // The log is briefly unavailable while a container is being replaced.
    hasLog ? kube.text(`${path}/log`, { container, ...part, ...previous }).catch(() => undefined) : undefined,
    readPodWarnings(kube, server.namespace, pod, { kind: "StatefulSet", name: server.release }),
  ]);
  return {
    ...events,
    failedContainers: [...initContainerStatuses, ...containerStatuses].flatMap((one) => {
      const exitCode = lastTermination(one)?.exitCode ?? 0;
      return one.name === container || exitCode === 0 ? [] : [{ name: clean(one.name), exitCode }];
    }),
    ...(ended && { exit: { code: ended.exitCode, outOfMemory: ended.reason === "OOMKilled" } }),
    ...(log !== undefined && { log: summariseLog(log) }),
  };
}

function lastTermination(status: V1ContainerStatus | undefined) {
  return status?.state?.terminated ?? status?.lastState?.terminated;
}

/**
 * Summarises the end of a server's log. If a line states why the server exited, only that line is kept,
 * because a panic is followed by a long stack trace. Otherwise the last lines are kept.
 */
function summariseLog(log: string): NonNullable<PodTrouble["log"]> {
  const lines = log.split("\n").filter((line) => line.trim() !== "" && !CONTACTS_FOLLOWER.test(line));
  const cause = lines.findLast((line) => CAUSE.test(line));
  const last = cause === undefined ? lines.slice(-SHOWN_LINES) : [cause];
  return {
    lines: last.map((line) => redactLine(line)),
    sealIsOutOfReach: lines.some((line) => SEAL_UNREACHABLE.test(line)),
    lacksSeal: last.some((line) => SEAL_MISSING.test(line)),
    showsStuckFollower: logShowsStuckFollower(log),
    waitsForApiServer:
      log.lastIndexOf(CONFIGURED) > log.lastIndexOf(STARTED) || last.some((line) => NO_API_SERVER.test(line)),
    showsFence: last.some((line) => line.includes(FENCE_TEXT) || line.includes(PEBBLEDB_FENCE)),
    lacksFileStorage: last.some((line) => /unknown storage type file\b/i.test(line)),
    lacksPebbleDb: last.some((line) => /unknown storage type pebbledb\b/i.test(line)),
    failedSetup: failedSetupIn(log),
  };
}
