// Finds the workloads that unseal or initialise the server, in every namespace that the user may read. The same search
// shows whether any of them takes snapshots.
import { at, labelsAt, nameOf, textAt } from "../../../cluster/fields.ts";
import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { clean } from "../../../text/text.ts";
import { appliedByHelm } from "../../../release/record/appliedByHelm.ts";
import { objectsOf } from "../../../release/record/manifestObjects.ts";
import { findRelease } from "../../../release/releaseReader.ts";
import { mapObserved, valueOr, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";
import { listWorkloads, WORKLOAD_APIS, type Listed, type Workload } from "./listWorkloads.ts";
import { dataIn, readScripts, readVariables, type ReadData } from "./readScripts.ts";
import { takesSnapshot } from "./readJobs.ts";
import { initialises, savesSnapshots, unseals } from "./scriptActions.ts";
import { hasLiteralAddress, targetOf, type Target } from "./scriptTargets.ts";
import { serverNames, type ServerNames } from "./serverNames.ts";

/** A container that unseals or initialises a server. Its script is not kept, because it may contain a key. */
export interface UnsealerView extends Omit<Workload, "template"> {
  /** Set for a part of the server's own pod, such as "the postStart hook". */
  readonly part?: string;
  readonly unseals: boolean;
  readonly initialises: boolean;
  readonly target: Target;
  readonly podLabels: Readonly<Record<string, string>>;
}

export interface UnsealersView {
  readonly found: readonly UnsealerView[];
  /** True if a CronJob, a running workload or the hook of a backup tool takes Raft snapshots of the server. */
  readonly schedulesSnapshots: boolean;
  /** What could not be searched, such as "CronJobs". */
  readonly unread: readonly string[];
  /** True if a read failed for another reason than a missing permission, so that the next run may find more. */
  readonly isIncomplete: boolean;
  /** Why the namespace's Jobs or CronJobs could not be listed. */
  readonly jobsUnread?: Failure | undefined;
}

type Failure = Extract<Observed<never>, { known: false }>;

/** Runs a read. If it fails, the search notes that, and continues without the result. */
type TryRead = <T>(what: string, read: (kube: KubeReader) => Promise<T>) => Promise<T | undefined>;

/** Selects the pods that belong to no Deployment, StatefulSet, DaemonSet or Job. */
const BARE_PODS = "!pod-template-hash,!controller-revision-hash,!job-name";
const ELSEWHERE = "other namespaces, and Deployments and DaemonSets without a pod";

export function readUnsealers(
  reader: Reader,
  set: Promise<Observed<KubeObject | undefined>>,
): Promise<Observed<UnsealersView>> {
  return mapObserved(set, "the workloads that unseal or initialise", async (server) => {
    const { namespace } = reader.config;
    const failed = new Map<string, Failure>();
    const tryRead: TryRead = async (what, read) => {
      // Slow answers about other namespaces must not use up the time limit of the whole search.
      const limitMs = what === ELSEWHERE ? reader.timeoutMs / 2 : reader.timeoutMs;
      const seen = await reader.read(`the ${what}`, read, limitMs);
      if (!seen.known && !(seen.failure === "forbidden" && failed.has(what))) failed.set(what, seen);
      return valueOr(seen, undefined);
    };
    const [objects, hooks = [], names] = await Promise.all([
      readObjects(namespace, tryRead),
      tryRead("hooks in Helm's record", (kube) => readHooks(kube, reader)),
      readNames(reader, server, tryRead),
    ]);
    const dataFor = dataReader(names, hooks, tryRead);
    const all = listWorkloads([{ kind: "StatefulSet", namespace, object: server }, ...objects, ...hooks]);
    const results = await Promise.all(all.map((one) => examine(one, names, dataFor(one))));
    return {
      found: results.flatMap(({ found }) => found),
      schedulesSnapshots: results.some((one) => one.schedulesSnapshots),
      unread: [...failed.keys()].sort(),
      isIncomplete: [...failed.values()].some(({ failure }) => failure !== "forbidden"),
      jobsUnread: failed.get("Jobs") ?? failed.get("CronJobs"),
    };
  });
}

async function examine(
  { template, ...workload }: Workload,
  names: ServerNames,
  read: ReadData,
): Promise<Pick<UnsealersView, "found" | "schedulesSnapshots">> {
  const { kind, namespace, name } = workload;
  const isServer = kind === "StatefulSet" && namespace === names.namespace && name === names.release;
  const wasOneOff = kind === "Pod" && workload.state === "finished" && workload.hookOf === undefined;
  const found: UnsealerView[] = [];
  const repeats = ["active", "paused"].includes(workload.state) && kind !== "Job";
  // K8up and Velero take the command of a backup from an annotation of the pod. Velero's is a JSON list.
  const annotations = Object.values(labelsAt(template, "metadata", "annotations"));
  let schedulesSnapshots = isServer && annotations.some((text) => takesSnapshot(text.replace(/[",]/g, " ")));
  for (const script of await readScripts(at(template, "spec"), read)) {
    const actions = { unseals: !wasOneOff && unseals(script), initialises: initialises(script) };
    const saves = repeats && savesSnapshots(script);
    if (!actions.unseals && !actions.initialises && !saves) continue;
    const variables = await readVariables(script.container, read);
    const target = targetOf(script, variables, namespace, names);
    const isForeign = target.kind === "unknown" && hasLiteralAddress(script, variables);
    if (saves && !isForeign && mayReach(target, names)) schedulesSnapshots = true;
    if (!actions.unseals && !actions.initialises) continue;
    found.push({
      ...workload,
      ...actions,
      name: clean(name),
      ...(isServer && { part: script.what }),
      target: isServer && target.kind === "unknown" ? { kind: "own-pod" } : target,
      podLabels: labelsAt(template, "metadata", "labels"),
    });
  }
  return { found, schedulesSnapshots };
}

function mayReach(target: Target, { disabled }: ServerNames): boolean {
  if (target.kind === "services") return target.services.some((name) => !disabled.includes(name));
  return target.kind !== "other-server";
}

async function readObjects(namespace: string, tryRead: TryRead): Promise<Listed[]> {
  const lists = Object.entries(WORKLOAD_APIS).map(async ([kind, api]) => {
    const resource = `${kind.toLowerCase()}s`;
    // The published Roles cannot list all of these kinds. Their pods then stand for them.
    const hasPods = kind === "Deployment" || kind === "DaemonSet";
    const query = kind === "Pod" ? { labelSelector: BARE_PODS } : undefined;
    const [near = [], all = []] = await Promise.all([
      hasPods
        ? []
        : tryRead(`${kind}s`, (kube) => listIfServed(kube, `${api}/namespaces/${namespace}/${resource}`)),
      tryRead(ELSEWHERE, (kube) => listIfServed(kube, `${api}/${resource}`, query)),
    ]);
    const far = all
      .map((object) => ({ kind, object, namespace: textAt(object, "metadata", "namespace") ?? namespace }))
      .filter((one) => hasPods || one.namespace !== namespace);
    return [...near.map((object) => ({ kind, namespace, object })), ...far];
  });
  return (await Promise.all(lists)).flat();
}

async function listIfServed(
  kube: KubeReader,
  path: string,
  query?: Record<string, string>,
): Promise<unknown[]> {
  return itemsOf(path, await kube.find<KubeObject>(path, query));
}

async function readHooks(kube: KubeReader, { config }: Reader): Promise<Listed[]> {
  const release = await findRelease(kube, config);
  const applied = release && (await appliedByHelm(kube, config, release));
  return (applied?.recorded.hooks ?? []).flatMap(objectsOf).map((object) => ({
    kind: object.kind ?? "",
    namespace: textAt(object, "metadata", "namespace") ?? config.namespace,
    object,
    isRecorded: true,
  }));
}

async function readNames({ config }: Reader, server: unknown, tryRead: TryRead): Promise<ServerNames> {
  const list = async (what: string, api: string) => {
    const path = `${api}/namespaces/${config.namespace}/${what.toLowerCase()}`;
    return (await tryRead(what, (kube) => listIfServed(kube, path))) ?? [];
  };
  const [services, ...routes] = await Promise.all([
    list("Services", "/api/v1"),
    list("Ingresses", "/apis/networking.k8s.io/v1"),
    list("HTTPRoutes", "/apis/gateway.networking.k8s.io/v1"),
  ]);
  return serverNames(config, server, services, routes.flat());
}

/**
 * Returns a reader of ConfigMaps and Secrets for each workload. In other namespaces it reads no Secret, and only
 * the ConfigMaps of likely workloads, because a cluster may have thousands.
 */
function dataReader(
  names: ServerNames,
  hooks: readonly Listed[],
  tryRead: TryRead,
): (workload: Workload) => ReadData {
  const answers = new Map<string, Promise<unknown>>();
  for (const { kind, namespace, object } of hooks)
    answers.set(`${namespace}/${kind.toLowerCase()}s/${nameOf(object)}`, Promise.resolve(object));
  return (workload) => async (kind, name) => {
    const isNear = workload.namespace === names.namespace;
    const isLikely = () =>
      /bao|vault|seal|\.(?:sh|py)\b|"kind":"(?:Cron)?Job"/i.test(JSON.stringify(workload));
    if (!isNear && (kind === "secrets" || !isLikely())) return {};
    const path = `${workload.namespace}/${kind}/${encodeURIComponent(name)}`;
    const what = isNear ? `${kind === "secrets" ? "Secret" : "ConfigMap"} ${clean(name)}` : ELSEWHERE;
    if (!answers.has(path))
      answers.set(
        path,
        tryRead(what, (kube) => kube.find(`/api/v1/namespaces/${path}`)),
      );
    return dataIn(kind, await answers.get(path));
  };
}
