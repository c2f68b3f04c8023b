import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { TRIAL } from "../../../components/jobs/stepJobs.ts";
import { auditLogPath } from "../../cluster/layout.ts";
import { ARGO_NAMESPACE, FLUX_NAMESPACE } from "../../objects/gitOps.ts";
import { LOAD_NAMESPACE } from "../../objects/clientObjects.ts";
import { CANARY } from "../../source/content.ts";
import { KEY_SERVER } from "../../objects/names.ts";
import { SEAL_VARIABLE } from "../../source/sealValues.ts";
import { SOURCE_NAMESPACE } from "../../objects/namespaces.ts";
import { pulumiHome } from "../../tools/tools.ts";
import { clusterKeys, readStoredKeys } from "./knownKeys.ts";
import { filesWith, encodingsOf, textsWith } from "./leakScan.ts";
import { listIfKnown } from "../../objects/requests.ts";

/**
 * A text from the unseal hook in the source server's Helm values. It must not appear in Pulumi's state, which
 * may contain only the Helm values that the program sets.
 */
const FOREIGN_VALUE = "key=/openbao/unseal/unseal-key";

/**
 * Names of the pods that may have the token of a transit seal in their environment: the servers, where users
 * put it, and the pod that tests the migration on a copy of the data. The program's other pods must not have
 * it.
 */
const PODS_WITH_SEAL_TOKEN = new RegExp(`^(?:(?!openbao-raft-)[-a-z0-9]+-\\d|${TRIAL}-\\w+)$`);

/** The kinds of objects to scan. A user can read them without permission to read Secrets. */
const COLLECTIONS = [
  ["/api/v1", "pods"],
  ["/api/v1", "events"],
  ["/api/v1", "configmaps"],
  ["/api/v1", "services"],
  ["/api/v1", "persistentvolumeclaims"],
  ["/apis/apps/v1", "statefulsets"],
  ["/apis/apps/v1", "controllerrevisions"],
  ["/apis/batch/v1", "jobs"],
  ["/apis/batch/v1", "cronjobs"],
  ["/apis/coordination.k8s.io/v1", "leases"],
  ["/apis/helm.toolkit.fluxcd.io/v2", "helmreleases"],
  ["/apis/argoproj.io/v1alpha1", "applications"],
] as const;

export interface LeakScanScope {
  readonly kube: KubeClient;
  /** The folder of this run, with Pulumi's state and history, Git objects, snapshots, logs and the report. */
  readonly runDir: string;
  /** True if the rehearsal built the cluster itself, and can therefore read its audit log. */
  readonly throwAway: boolean;
  /** Further keys to search for, which are not stored in any Secret. @default none */
  readonly outside?: readonly string[];
  readonly watched?: Watched;
}

/** An argument list or an environment variable that was observed on a running process. */
export interface ProcessText {
  readonly where: string;
  readonly text: string;
  /** The host name of the process. In a container, this is the name of the pod. */
  readonly host: string;
}

/** The data that was collected by watching the cluster and its processes during a run. */
export interface Watched {
  /** The folder in which the watches saved their files. */
  readonly folder: string;
  /** The argument lists and environment variables of the observed processes. */
  readonly words: readonly ProcessText[];
  /** The keys that the cluster's Secrets contained when the run started. */
  readonly keys: readonly string[];
}

/**
 * Returns each place where a key, a token or a generated secret value can be read without permission to read
 * Secrets.
 * @throws Error if the source server's Secrets contain no key, because the scan would then prove nothing
 */
export async function leakedPlaces(searched: LeakScanScope): Promise<string[]> {
  const { kube, runDir, throwAway, outside = [], watched } = searched;
  const storedKeys = await readStoredKeys(kube);
  if (storedKeys.length === 0)
    throw new Error("the source server's Secrets contain no key, so the leak scan has nothing to search for");
  const known = [
    ...storedKeys,
    ...outside,
    ...(watched?.keys ?? []),
    ...(throwAway ? clusterKeys(kube) : []),
  ];
  const keys = [...new Set(known)].flatMap(encodingsOf);
  const secrets = [...keys, ...encodingsOf(CANARY)];
  const folders = [
    runDir,
    ...(watched === undefined ? [] : [watched.folder]),
    ...(throwAway ? [auditLogPath()] : []),
  ];
  return [
    ...filesWith(encodingsOf(FOREIGN_VALUE), [join(runDir, "state")].filter(existsSync)),
    ...filesWith(secrets, folders.filter(existsSync)),
    ...pulumiLogsWith(secrets, runDir),
    ...textsWith(
      secrets,
      (watched?.words ?? []).filter((words) => !isSealToken(words)),
    ),
    ...(await objectsWith(secrets, kube, [
      SOURCE_NAMESPACE,
      LOAD_NAMESPACE,
      FLUX_NAMESPACE,
      ARGO_NAMESPACE,
      KEY_SERVER.namespace,
    ])),
  ];
}

/**
 * Searches the log files that Pulumi wrote during this run; it logs every command by default. Older logs belong
 * to other runs. Another Pulumi process may rename its own log, or delete old ones, at any time.
 */
function pulumiLogsWith(secrets: readonly string[], runDir: string): string[] {
  // Allow one second, because file timestamps are coarser than the system clock.
  const since = (statSync(runDir, { throwIfNoEntry: false })?.birthtimeMs ?? 0) - 1000;
  const folders = [join(pulumiHome(), "logs")].filter(existsSync);
  return filesWith(secrets, folders, (file) => statSync(file).mtimeMs >= since);
}

/**
 * Returns true for the seal's token variable in the environment of a server or of the pod that tests the
 * migration on a copy of the data, where it is allowed.
 */
function isSealToken({ where, host }: ProcessText): boolean {
  return where.startsWith(`${SEAL_VARIABLE} in the environment`) && PODS_WITH_SEAL_TOKEN.test(host);
}

/**
 * Returns the names of the objects in these namespaces that contain one of `secrets`. Kubernetes Secrets may
 * contain them, and are not searched.
 */
async function objectsWith(
  secrets: readonly string[],
  kube: KubeClient,
  namespaces: readonly string[],
): Promise<string[]> {
  const collections = namespaces.flatMap((namespace) =>
    COLLECTIONS.map(([group, plural]) => ({ plural, path: `${group}/namespaces/${namespace}/${plural}` })),
  );
  const found = await Promise.all(
    collections.map(async ({ plural, path }) => {
      const texts = (await listIfKnown(kube, path)).map((item) => ({
        where: `${plural}/${item.metadata?.name}`,
        text: JSON.stringify(item),
      }));
      return textsWith(secrets, texts);
    }),
  );
  return found.flat();
}
