// Finds the workloads that mount a claim of the first server, or that read its files or its log with kubectl.
import { claimUse, podUse, runningContainers } from "../../../cluster/claimUse.ts";
import { at, listAt, nameOf, textAt, textsAt } from "../../../cluster/fields.ts";
import { ordinalOf } from "../../../cluster/readWorkload.ts";
import { serverContainer } from "../../../cluster/serverContainer.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { ownVolumes } from "../../../openbao/config/volumePaths.ts";
import { listWorkloads, WORKLOAD_APIS, type Workload } from "../workloads/listWorkloads.ts";
import { commandLine, takesSnapshot } from "../workloads/readJobs.ts";
import { readScripts, readVariables, type ReadData } from "../workloads/readScripts.ts";
import { targetOf } from "../workloads/scriptTargets.ts";
import {
  claimName,
  copyName,
  firstPodPattern,
  ordinalsUpTo,
  type Volume,
  type VolumeUser,
  type WorkloadSource,
} from "./volumeUser.ts";

/** The objects of OpenBao's namespace. What could not be read is undefined or empty. */
export interface NamespaceObjects {
  readonly set: unknown;
  readonly pods: readonly unknown[];
  readonly cronJobs: readonly unknown[];
  readonly claims: readonly unknown[];
}

interface Search extends NamespaceObjects {
  readonly config: MigrationConfig;
  readonly read: ReadData;
}

/** How a workload reaches one kind of volume, and on which servers. */
interface Reach {
  readonly access: WorkloadSource["access"];
  readonly servers: readonly number[];
}

export async function workloadUsers(
  config: MigrationConfig,
  objects: NamespaceObjects,
  read: ReadData,
): Promise<VolumeUser[]> {
  const search: Search = { ...objects, config, read };
  const workloads = lastingWorkloads(search);
  const users = await Promise.all([usersOf("data", workloads, search), usersOf("audit", workloads, search)]);
  return [...users.flat(), ...sidecarsOnData(objects.set)];
}

/**
 * Returns the workloads that will run after the migration, other than the servers. A pod stands for its Deployment,
 * StatefulSet or DaemonSet, because the published Roles cannot list all of these. Jobs do not count, because they end.
 */
function lastingWorkloads({ config, pods, cronJobs }: Search): Workload[] {
  const { namespace, release } = config;
  const others = pods.filter(
    (pod) =>
      ordinalOf(nameOf(pod), release) === undefined && at(pod, "metadata", "deletionTimestamp") === undefined,
  );
  return listWorkloads([
    ...others.map((object) => ({ kind: "Pod", namespace, object })),
    ...cronJobs.map((object) => ({ kind: "CronJob", namespace, object })),
  ]).filter(({ kind, state }) => kind !== "Job" && (state === "active" || state === "paused"));
}

async function usersOf(
  volume: Volume,
  workloads: readonly Workload[],
  search: Search,
): Promise<VolumeUser[]> {
  const reaches = await Promise.all(workloads.map((one) => reachOf(volume, one, search)));
  const users = workloads.map(async (workload, index): Promise<VolumeUser[]> => {
    const reach = reaches[index];
    if (reach?.servers.includes(0) !== true) return [];
    const servers = workloads.flatMap((other, i) => {
      const ofOther = reaches[i]?.servers ?? [];
      // Another workload that also serves the first server is not a copy, however much it resembles this one.
      return other === workload || (!ofOther.includes(0) && isCopyOf(workload, other)) ? ofOther : [];
    });
    return [{ volume, servers, source: await describe(volume, workload, reach, search) }];
  });
  return (await Promise.all(users)).flat();
}

async function reachOf(volume: Volume, workload: Workload, search: Search): Promise<Reach | undefined> {
  const { release, namespace, replicas } = search.config;
  const pod = at(workload.template, "spec");
  const all = ordinalsUpTo(replicas);
  const scripts = workload.kind === "CronJob" ? await readScripts(pod, search.read) : [];
  // A CronJob that takes a Raft snapshot may only store the snapshot on the data volume.
  if (volume === "data" && scripts.some(({ text }) => takesSnapshot(text))) return undefined;
  const mounted = all.filter((ordinal) => claimUse(pod, claimName(volume, release, ordinal)) !== undefined);
  if (mounted.length > 0) return { access: "mount", servers: mounted };

  const folder = ownVolumes(search.set).find(({ name }) => name === volume)?.at ?? `/openbao/${volume}`;
  for (const script of scripts.filter(({ text }) => /\bkubectl\b/.test(text))) {
    const variables = await readVariables(script.container, search.read);
    const namesFolder = [script.text, ...variables.values()].some((text) => text.includes(folder));
    const readsLog =
      volume === "audit" &&
      logsCommands(script.text).some((one) => one.includes(release) || one.includes("$"));
    if (!namesFolder && !readsLog) continue;
    const access = namesFolder ? "exec" : "logs";
    if (volume === "data") return { access, servers: all };
    const names = { namespace, release, services: [], otherServices: [], disabled: [], aliases: [] };
    const target = targetOf(script, variables, namespace, names);
    if (target.kind === "pods") return { access, servers: target.ordinals };
    // Given the name of a StatefulSet, kubectl chooses one of its pods.
    const words = script.text.split(/[^\w./-]+/);
    if (["sts", "statefulset"].some((kind) => words.includes(`${kind}/${release}`)))
      return { access, servers: [0] };
  }
  return undefined;
}

/** Returns what follows `logs` in each call of kubectl. */
function logsCommands(script: string): string[] {
  return [...script.matchAll(/\bkubectl\b[^\n|;&]*?\slogs\s([^\n|;&]*)/g)].map(([, rest = ""]) => rest);
}

/** Returns true if `other` has the name that the fix gives a copy, or runs the same programs apart from numbers. */
function isCopyOf(workload: Workload, other: Workload): boolean {
  const programs = ({ template }: Workload): string =>
    listAt(template, "spec", "containers")
      .map((one) => `${textAt(one, "name")} ${textAt(one, "image")} ${commandLine(one)}`)
      .join("\n")
      .replace(/\d+/g, "");
  return (
    other.name === copyName(workload.name, Number(other.name.split("-").at(-1))) ||
    programs(other) === programs(workload)
  );
}

async function describe(
  volume: Volume,
  workload: Workload,
  { access }: Reach,
  search: Search,
): Promise<WorkloadSource> {
  const { kind, name, template } = workload;
  const pod = at(template, "spec");
  const claims = listAt(pod, "volumes").flatMap((one) => {
    const claim = textAt(one, "persistentVolumeClaim", "claimName");
    if (claim === undefined) return [];
    const object = search.claims.find((other) => nameOf(other) === claim);
    const isShared = textsAt(object, "spec", "accessModes").some((mode) => mode.endsWith("Many"));
    return [{ volume: textAt(one, "name") ?? "", claim, isShared }];
  });
  const fields = { ...(pod as object), nodeAffinity: at(pod, "affinity", "nodeAffinity") };
  return {
    type: "workload",
    kind,
    name,
    access,
    staysWriting:
      volume === "data" &&
      kind !== "CronJob" &&
      podUse(template, claimName(volume, search.config.release, 0)) === "writes",
    // A script may print the server's log only when its real work has failed, and copies would repeat that work.
    isCopyable:
      access !== "logs" &&
      Object.hasOwn(WORKLOAD_APIS, kind) &&
      (await followsPodName(volume, workload, access, search)),
    namesPod: new RegExp(firstPodPattern(search.config.release)).test(JSON.stringify(pod ?? {})),
    // The copy of a StatefulSet gets claims of its own from the claim templates.
    claims: claims.filter((one) => kind !== "StatefulSet" || !one.claim.startsWith(`${one.volume}-${name}-`)),
    placement: (["nodeName", "nodeSelector", "nodeAffinity"] as const).filter(
      (field) => at(fields, field) !== undefined,
    ),
  };
}

/** Returns true if a copy of the workload, with the second pod's name in place of the first's, leaves the first alone. */
async function followsPodName(
  volume: Volume,
  workload: Workload,
  access: Reach["access"],
  search: Search,
): Promise<boolean> {
  const { release } = search.config;
  const pattern = new RegExp(firstPodPattern(release), "g");
  const template: unknown = JSON.parse(
    JSON.stringify(workload.template).replace(pattern, `$1${release}-1$2`),
  );
  if (access !== "mount")
    return (await reachOf(volume, { ...workload, template }, search))?.servers.join() === "1";
  const scripts = await readScripts(at(template, "spec"), search.read);
  return scripts.every(({ text }) => ` ${text} `.search(pattern) < 0);
}

/** Every server gets the sidecars of the pod template, so one that mounts only the audit volume needs no change. */
function sidecarsOnData(set: unknown): VolumeUser[] {
  const pod = at(set, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  return runningContainers(pod)
    .filter((one) => one !== server && !takesSnapshot(commandLine(one)))
    .filter((one) => listAt(one, "volumeMounts").some((mount) => textAt(mount, "name") === "data"))
    .map((one) => ({
      volume: "data",
      servers: [0],
      source: { type: "sidecar", name: textAt(one, "name") ?? "?" },
    }));
}
