import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { PLATFORM_NAMES, type SourceNames } from "../objects/names.ts";
import { serviceAddress, SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import {
  clientPod,
  END_SECONDS,
  LOAD_NAMESPACE,
  LOAD_POD,
  LOAD_SCRIPT,
  type LoadSettings,
} from "../objects/clientObjects.ts";
import { GO_TIMEOUT_MS, type GoClients } from "../objects/goClients.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { IDENTITY_ROLE } from "../source/identityTokens.ts";
import type { Encryption } from "./client/encryption.ts";
import { followPodLog, type FollowedPodLog } from "./followedPodLog.ts";
import { acknowledgedSequences, parseLoadLog, type LoadLog } from "./loadLog.ts";
import { placeScript } from "../cluster/placeProgram.ts";
import { ignoreStatus } from "../objects/requests.ts";

const PODS = `/api/v1/namespaces/${LOAD_NAMESPACE}/pods`;
const INGRESSES = `/apis/networking.k8s.io/v1/namespaces/${SOURCE_NAMESPACE}/ingresses`;
const POD_SECONDS = 120;
const FIRST_WRITE_SECONDS = 60;

/**
 * An environment variable for this project's tests. With "1", the client sends fewer requests, so that two cores can
 * carry two rehearsals.
 */
export const LIGHT_LOAD = "OPENBAO_RAFT_MIGRATION_TEST_LIGHT_LOAD";

export interface LoadOptions {
  /** @default the kubeconfig's current context */
  readonly kube?: KubeClient;
  /** @default PLATFORM_NAMES */
  readonly names?: SourceNames;
  /** Milliseconds between two writes, and between two reads. @default 100, or 250 with LIGHT_LOAD */
  readonly intervalMs?: number;
  /** Whether the server's listener has TLS. @default false */
  readonly tls?: boolean;
  /**
   * Whether the client writes through the Service that the chart's Ingress names, if there is an Ingress.
   * @default true
   */
  readonly byIngress?: boolean;
  /** Whether the client also deletes and recreates items, which needs `prepareServerInUse`. @default false */
  readonly deletes?: boolean;
  /**
   * Whether all writes go to one secret, so that the store does not grow. Such a load measures an outage, but cannot
   * find a lost write. @default false
   */
  readonly overwrites?: boolean;
  /** How the client uses the transit engine. @default it does not encrypt */
  readonly encryption?: Pick<Encryption, "provokes">;
  /** The role from which the client gets an identity token to keep. @default it gets none */
  readonly identityRole?: string;
  /** Go clients that make the writes and reads in turn. @default none */
  readonly go?: GoClients;
  /** A node on which the client must not run. @default none */
  readonly awayFrom?: string;
}

/**
 * Returns the options that all clients of a rehearsal share. They provoke the loss of a transit key only in a migration
 * from file storage, because a source with transactions can lose such keys whether or not it is migrated.
 */
export function rehearsalLoad(
  kube: KubeClient,
  { names, tls, method, storage }: Pick<RehearsalOptions, "names" | "tls" | "method" | "storage">,
): LoadOptions {
  const encryption = { provokes: REHEARSED_METHODS[method].copiesEntries && storage === "file" };
  return { kube, names, tls, encryption, identityRole: IDENTITY_ROLE };
}

/** A client load that runs on the cluster. */
export interface RunningLoad {
  /** The file to which the client's log is copied, with one JSON line for each attempt. */
  readonly file: string;
  /** Stops the client and returns its parsed log. @throws Error if the log is incomplete */
  stop(): Promise<LoadLog>;
}

interface Pod extends KubeObject {
  status?: { phase?: string };
}

/**
 * Starts the client load in a pod, and waits for its first acknowledged write. A client pod left by an
 * earlier run is removed first.
 * @param runDir folder for the copy of the log, `load-<id>.jsonl`; created if it does not exist
 * @throws Error if the pod does not start, or if no write is acknowledged in time
 */
export async function startLoad(runDir: string, options: LoadOptions = {}): Promise<RunningLoad> {
  const kube = options.kube ?? kubeClient(loadKubeConfig());
  // Each load gets its own KV path and log file, because its sequence numbers start at 1 again.
  const id = Date.now().toString(36);
  const { names = PLATFORM_NAMES, byIngress = true, go, awayFrom, overwrites, identityRole } = options;
  // The user's own Helm values may disable the Ingress.
  const follows = byIngress && (await kube.find(`${INGRESSES}/${names.statefulSet}`)) !== undefined;
  const settings: LoadSettings = {
    address: await serviceAddress(kube, names),
    ...(follows && { ingress: names.statefulSet }),
    go,
    awayFrom,
    overwrites,
    identityRole,
    prefix: `secret/load/${id}`,
    ...(options.deletes === true && { changes: id }),
    ...(options.encryption !== undefined && { encryption: { ...options.encryption, id } }),
    intervalMs: options.intervalMs ?? (process.env[LIGHT_LOAD] === "1" ? 250 : 100),
    timeoutMs: go === undefined ? 5000 : GO_TIMEOUT_MS + 5000,
    ...(options.tls === true && { tls: true }),
  };
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  await removeLoad(kube);
  await placeScript(kube, "load/client/main", LOAD_SCRIPT);
  await kube.create(PODS, clientPod(settings));
  await kube.waitFor<Pod>(PODS, LOAD_POD, (seen) => hasStarted(seen), {
    what: `pod ${LOAD_POD} in ${LOAD_NAMESPACE} to run`,
    timeoutSeconds: POD_SECONDS,
  });
  const file = join(runDir, `load-${id}.jsonl`);
  let acknowledgedOne = false;
  const onLine = (line: string): boolean => {
    acknowledgedOne ||= line.includes('"o":"W"') && line.includes('"ok":true');
    return line.includes('"o":"end"');
  };
  const log = followPodLog(kube, `${PODS}/${LOAD_POD}/log`, file, onLine, LOAD_SCRIPT);
  await waitForFirstWrite(kube, log, () => acknowledgedOne);
  return {
    file,
    stop: async () => {
      await deletePod(kube);
      const read = parseLoadLog(await log.finish(END_SECONDS));
      await removeLoad(kube);
      return requireCompleteLog(read, file);
    },
  };
}

/** Parses the copied log of a client load, which may still be running or belong to a killed run. */
export function readLoadLog(file: string): LoadLog {
  return parseLoadLog(readFileSync(file, "utf8").split("\n"));
}

/**
 * Parses the log of every client load in the run's folder. The writes acknowledged during a killed run must
 * be found later, too.
 */
export function loadLogs(runDir: string): LoadLog[] {
  return readdirSync(runDir)
    .filter((name) => /^load-.*\.jsonl$/.test(name))
    .map((name) => readLoadLog(join(runDir, name)));
}

async function waitForFirstWrite(
  kube: KubeClient,
  log: FollowedPodLog,
  hasWritten: () => boolean,
): Promise<void> {
  const end = Date.now() + FIRST_WRITE_SECONDS * 1000;
  while (!hasWritten()) {
    const phase = (await kube.find<Pod>(`${PODS}/${LOAD_POD}`))?.status?.phase ?? "absent";
    if (phase !== "Running" || Date.now() > end) {
      const lastLines = (await log.finish(2)).filter(Boolean).slice(-3).join(" | ");
      throw new Error(
        `the client load had no acknowledged write; expected one within ${FIRST_WRITE_SECONDS} s of its start. ` +
          `Its pod is ${phase}, its last lines: ${lastLines || "none"}`,
      );
    }
    await delay(200);
  }
}

/** Deletes the client's pod, if it exists, and waits until it is gone. */
async function removeLoad(kube: KubeClient): Promise<void> {
  await deletePod(kube);
  await kube.waitFor<Pod>(PODS, LOAD_POD, (seen) => seen === undefined, {
    what: `pod ${LOAD_POD} in ${LOAD_NAMESPACE} to be gone`,
    timeoutSeconds: POD_SECONDS,
  });
}

async function deletePod(kube: KubeClient): Promise<void> {
  await ignoreStatus(404, kube.remove(`${PODS}/${LOAD_POD}`));
}

function requireCompleteLog(log: LoadLog, file: string): LoadLog {
  const found = acknowledgedSequences(log).length;
  if (log.counted === undefined) {
    throw new Error(`the client load's last line is not in ${file}: its log is incomplete`);
  }
  if (found !== log.counted) {
    throw new Error(
      `${file} has ${found} acknowledged writes, and the client counted ${log.counted}: lines of its log were lost`,
    );
  }
  if (log.changes?.some(({ n }, at) => n !== at + 1) === true)
    throw new Error(`${file} has a gap in the numbers of the client's changes: lines of its log were lost`);
  return log;
}

function hasStarted(pod: Pod | undefined): boolean {
  return ["Running", "Failed", "Succeeded"].includes(pod?.status?.phase ?? "");
}
