import { currentEntries, readJournal } from "../cluster/journal";
import type { KubeObject } from "../cluster/kubeObject";
import { isDeadHere, leasePath, runIdentity } from "../cluster/lease";
import { podsPath, statefulSetsPath } from "../cluster/paths";
import { podView, statefulSetView } from "../cluster/readWorkload";
import type { MigrationConfig } from "../config/configSchema";
import { dataPath } from "../config/dataPath";
import { readerWith, type ClusterAccess } from "../gate/read/clusterState";
import { contextOf, located, withLiveAccess } from "../gate/read/liveAccess";
import { valueOr } from "../gate/read/observed";
import { leaseView } from "../gate/read/readLease";
import { readEach } from "../gate/read/readServers";
import { statusOf, type Status } from "../gate/status";
import { statusLines } from "../gate/statusText";
import { renderedStorage } from "../release/external/liveRelease";
import { rehearsalAdvice } from "./rehearsalAdvice";
import { stackConfig, stackName } from "./stackFile";
import { paintFor, parseWords, print, type Command } from "./terminal";

export const STATUS_EXIT = { served: 0, unknown: 1, notServed: 12 } as const;

/** Bound of each group of requests. A healthy cluster answers far sooner. */
const READ_MS = 3_000;

const USAGE = `npm run status -- STACK [--json]
  (of the installed package: npx openbao-raft-migration status STACK)
  says where the move stands and what to type next; it only reads the cluster
  --json  prints the same as one JSON line (with npm run -s status)
Exit code: 0 clients are served, 12 they are not, 1 it cannot be told`;

export const statusCommand: Command = {
  usage: USAGE,
  async run(words) {
    const { values, positionals } = parseWords(words, { json: { type: "boolean" } }, USAGE);
    const status = await liveStatus(process.cwd(), stackName(positionals, USAGE));
    print(values.json ? JSON.stringify(status) : statusLines(status, paintFor(process.stdout)).join("\n"));
    const { served } = status.clients;
    return served === null ? STATUS_EXIT.unknown : served ? STATUS_EXIT.served : STATUS_EXIT.notServed;
  },
};

/** @throws Error if the stack's file does not tell where the server is */
export async function liveStatus(folder: string, stack: string, afterUpdate = false): Promise<Status> {
  const config = stackConfig(folder, stack);
  const status = await withLiveAccess(config, (access) => readStatus(config, access, stack, afterUpdate));
  const rehearsal = rehearsalAdvice(folder, config, status);
  return { ...status, ...(rehearsal && { rehearsal }) };
}

/**
 * Reads no Secret but a CA's, needs no token, and writes nothing.
 * @param afterUpdate this machine's update has just ended, so the Lease that it has left means no run
 */
export async function readStatus(
  asked: MigrationConfig,
  live: ClusterAccess,
  stack: string,
  afterUpdate = false,
): Promise<Status> {
  const takenAt = (live.now ?? new Date()).toISOString();
  const bounded = { groupTimeoutMs: READ_MS, ...live };
  // An API server that is out of reach is waited for once, and not by each read.
  const api = await readerWith(asked, bounded).read("the API server", (kube) => kube.get("/version"));
  const access: ClusterAccess = api.known ? bounded : { why: api.why, openBao: live.openBao };
  const config = await located(asked, access);
  const { namespace, release } = config;
  const reader = readerWith(config, access);
  const find = <T>(what: string, path: string, view: (object: KubeObject) => T) =>
    reader.read(what, async (kube) => {
      const object = await kube.find<KubeObject>(path);
      return object && view(object);
    });
  const [machine] = runIdentity().split("/");
  const hasEnded = (holder: string) =>
    isDeadHere(holder) || (afterUpdate && holder.startsWith(`${machine}/`));
  const pods = reader.read("the pods", async (kube) =>
    (await kube.list<KubeObject>(podsPath(namespace)))
      .flatMap((pod) => podView(pod, release) ?? [])
      .sort((a, b) => a.ordinal - b.ordinal),
  );
  const [statefulSet, servers, journal, lease, storage] = await Promise.all([
    find("the StatefulSet", `${statefulSetsPath(namespace)}/${release}`, statefulSetView),
    pods.then((seen) => readEach(reader, valueOr(seen, []), access.openBao)),
    reader.read("the journal", async (kube) => currentEntries(await readJournal(kube, namespace))),
    find("the Lease", leasePath(namespace), (object) => leaseView(object, hasEnded)),
    find(
      "the server's ConfigMap",
      `/api/v1/namespaces/${namespace}/configmaps/${release}-config`,
      renderedStorage,
    ),
  ]);
  const facts = { takenAt, path: dataPath(config), statefulSet, pods: await pods, servers, journal, lease };
  return statusOf({ ...facts, renderedStorage: storage }, config, {
    stack,
    context: contextOf(config, live),
  });
}
