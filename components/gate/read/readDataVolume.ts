import { posix } from "node:path";
import { claimUse, podUse, runningContainers } from "../../cluster/claimUse";
import { at, booleanAt, labelsAt, listAt, nameOf, textAt } from "../../cluster/fields";
import { serverContainer } from "../../cluster/serverContainer";
import { clean } from "../../cluster/text";
import { ownVolumes } from "../../openbao/config/volumePaths";
import { PAUSED_ANNOTATION } from "../../release/helmRelease";
import { commandLine, takesSnapshot } from "./readJobs";

/** The chart's claim template, and where it mounts it by default. */
const DATA = { name: "data", at: "/openbao/data" };
/** The init container that the remedy of check store-place adds for one start. */
export const MOVER = "move-store";

/** Where the server keeps its store, by the path in its config and the mounts of its container. */
export interface StorePlace {
  readonly path: string;
  /** On the chart's data volume; on another one that outlives the pod; or where it ends with the pod. */
  readonly on: "data" | "other" | "pod";
  /** True where server.volumes names the volume, and no claim template makes it. */
  readonly isOwn: boolean;
  /** That volume in words. */
  readonly words: string;
  /** Its name in the pod, and where the server mounts it; absent for the container's own file system. */
  readonly mount?: { readonly name: string; readonly at: string; readonly subPath: boolean };
  /** From the volume's top to the store; empty where it lies at the top. */
  readonly folder: string;
  /** True when an init container makes that folder on a new volume. */
  readonly isPrepared: boolean;
  /** Where the server mounts the chart's data volume, or will. */
  readonly dataAt: string;
  readonly hasDataTemplate: boolean;
  readonly hasMover: boolean;
  /** Of the server's container, as JSON. */
  readonly securityContext?: string;
}

/** @param written `path` of the storage block, as the ConfigMap has it */
export function storePlace(set: unknown, written: string): StorePlace {
  const pod = at(set, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const path = posix.resolve(
    textAt(server, "workingDir") ?? "/",
    written.replaceAll("HOSTNAME", `${nameOf(set)}-0`),
  );
  const templates = listAt(set, "spec", "volumeClaimTemplates").map(nameOf);
  const hasDataTemplate = templates.includes(DATA.name);
  const mounts = listAt(server, "volumeMounts").map((one) => ({
    name: textAt(one, "name") ?? "",
    at: posix.resolve("/", textAt(one, "mountPath") ?? ""),
    from: textAt(one, "subPath") ?? textAt(one, "subPathExpr") ?? "",
  }));
  const data = mounts.find(({ name, from }) => hasDataTemplate && name === DATA.name && from === "");
  if (hasDataTemplate && data === undefined) mounts.push({ ...DATA, from: "" });
  const [nearest] = mounts
    .filter((mount) => `${path}/`.startsWith(posix.join(mount.at, "/")))
    .sort((a, b) => b.at.length - a.at.length);
  const folder =
    nearest === undefined ? "" : posix.resolve("/", nearest.from, posix.relative(nearest.at, path)).slice(1);
  const security = at(server, "securityContext");
  return {
    path,
    folder,
    hasDataTemplate,
    dataAt: data?.at ?? DATA.at,
    ...volumeOf(set, nearest?.name, templates),
    isOwn: nearest !== undefined && !templates.includes(nearest.name),
    ...(nearest && { mount: { name: nearest.name, at: nearest.at, subPath: nearest.from !== "" } }),
    isPrepared:
      nearest?.from !== "" ||
      ownVolumes(set).some(({ name, prepared }) => name === DATA.name && prepared.includes(folder)),
    hasMover: listAt(pod, "initContainers").some((one) => textAt(one, "name") === MOVER),
    ...(security !== undefined && { securityContext: JSON.stringify(security) }),
  };
}

function volumeOf(
  set: unknown,
  name: string | undefined,
  templates: readonly string[],
): Pick<StorePlace, "on" | "words"> {
  if (name === undefined) return { on: "pod", words: "the container's own file system" };
  if (templates.includes(name))
    return { on: name === DATA.name ? "data" : "other", words: `claim ${name}-${nameOf(set)}-0` };
  const volume = listAt(set, "spec", "template", "spec", "volumes").find(
    (one) => textAt(one, "name") === name,
  );
  const claim = textAt(volume, "persistentVolumeClaim", "claimName");
  if (claim !== undefined)
    return { on: claim === `${DATA.name}-${nameOf(set)}-0` ? "data" : "other", words: `claim ${claim}` };
  const kind = Object.keys(volume ?? {}).find((key) => key !== "name") ?? "emptyDir";
  return {
    on: ["emptyDir", "ephemeral"].includes(kind) ? "pod" : "other",
    words: `the ${kind} volume "${name}"`,
  };
}

/** Something besides the server that has the files of its data volume. */
export interface VolumeUser {
  /** `CronJob nightly-tar`. */
  readonly name: string;
  /** True for a pod that can write there all the time; a Job ends, and a CronJob is paused. */
  readonly staysWriting: boolean;
}

/** The pods, CronJobs and sidecars that mount the first server's data volume, or copy from it with kubectl. */
export function volumeUsers(
  release: string,
  {
    set,
    pods,
    cronJobs,
  }: { readonly set: unknown; readonly pods: readonly unknown[]; readonly cronJobs: readonly unknown[] },
): VolumeUser[] {
  const claim = `data-${release}-0`;
  const others = pods.flatMap((pod) => {
    const use = nameOf(pod) === `${release}-0` ? undefined : podUse(pod, claim);
    const isOfJob = listAt(pod, "metadata", "ownerReferences").some((one) => textAt(one, "kind") === "Job");
    return use === undefined || isOfJob
      ? []
      : [{ name: `pod ${nameOf(pod)}`, staysWriting: use === "writes" }];
  });
  const dataAt = ownVolumes(set).find(({ name }) => name === DATA.name)?.at ?? DATA.at;
  const names = [
    ...cronJobs
      .filter((one) => willRun(one) && copiesFiles(one, claim, dataAt))
      .map((one) => `CronJob ${nameOf(one)}`),
    ...sidecarsOn(set).map((name) => `container ${name} of the server's pod`),
  ];
  return [...others, ...names.map((name) => ({ name: clean(name), staysWriting: false }))];
}

/** One that this program has paused runs again after the move. */
function willRun(cronJob: unknown): boolean {
  const isPausedByUs = labelsAt(cronJob, "metadata", "annotations")[PAUSED_ANNOTATION] !== undefined;
  return isPausedByUs || booleanAt(cronJob, "spec", "suspend") !== true;
}

/** Not one that takes a Raft snapshot, and may only keep it there. */
function copiesFiles(cronJob: unknown, claim: string, dataAt: string): boolean {
  const pod = at(cronJob, "spec", "jobTemplate", "spec", "template", "spec");
  const lines = [...listAt(pod, "initContainers"), ...listAt(pod, "containers")].map(commandLine);
  const reachesIn = lines.some((line) => /\bkubectl\b/.test(line) && line.includes(dataAt));
  return (reachesIn || claimUse(pod, claim) !== undefined) && !lines.some(takesSnapshot);
}

function sidecarsOn(set: unknown): string[] {
  const pod = at(set, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  return runningContainers(pod)
    .filter((one) => one !== server && !takesSnapshot(commandLine(one)))
    .filter((one) => listAt(one, "volumeMounts").some((mount) => textAt(mount, "name") === DATA.name))
    .map((one) => textAt(one, "name") ?? "?");
}
