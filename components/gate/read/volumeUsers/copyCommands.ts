// Builds the commands that copy a user's object for another server. The object goes from one kubectl to the next
// through a pipe, so that its credentials are never printed.
import { kubectl, pipe, sed, type Command } from "../../../config/commands.ts";
import { claimName, copyName, firstPodPattern, type ToolSource, type WorkloadSource } from "./volumeUser.ts";

/** The label that tells the pods of a copy from those of the original. */
const SERVER_LABEL = "openbao-raft-migration/server";

const CREATE = kubectl(["create", "-f", "-"]);

export function copyWorkload(source: WorkloadSource, release: string, ordinal: number): Command {
  const { kind, name, namesPod } = source;
  const server = `${release}-${ordinal}`;
  const spec = podChanges(source, release, ordinal);
  const labels = { [SERVER_LABEL]: server };
  // The copy gets none of the original's labels and annotations, or Helm, Flux or Argo CD would take it for their own.
  const metadata = { $patch: "replace", name: copyName(name, ordinal) };
  const changes =
    kind === "Pod"
      ? spec
      : kind === "CronJob"
        ? {
            suspend: false,
            ...(Object.keys(spec).length > 0 && { jobTemplate: { spec: { template: { spec } } } }),
          }
        : { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
  return pipe(
    patched(kind.toLowerCase(), name, { metadata, spec: changes }),
    ...(namesPod ? [sed("-E", `s/${firstPodPattern(release)}/\\1${server}\\2/g`)] : []),
    CREATE,
  );
}

/** Returns the claims of a workload that its copies cannot share with it, other than the first audit claim. */
export function unsharedClaims({ claims }: WorkloadSource, release: string): string[] {
  return claims
    .filter(({ claim, isShared }) => !isShared && claim !== claimName("audit", release, 0))
    .map(({ claim }) => claim);
}

function podChanges(source: WorkloadSource, release: string, ordinal: number): object {
  const { kind, access, claims, placement } = source;
  const unshared = unsharedClaims(source, release);
  const volumes = claims
    .filter(({ claim }) => claim === claimName("audit", release, 0) || unshared.includes(claim))
    .map(({ volume, claim }) => ({
      name: volume,
      persistentVolumeClaim: {
        claimName: unshared.includes(claim) ? copyName(claim, ordinal) : claimName("audit", release, ordinal),
      },
    }));
  const changes = volumes.length === 0 ? {} : { volumes };
  // A DaemonSet has a pod on each node, so its claim must already allow that.
  if (access !== "mount" || kind === "DaemonSet") return changes;
  // A ReadWriteOnce claim can only be mounted on the node of its server.
  const besideServer = {
    labelSelector: { matchLabels: { "statefulset.kubernetes.io/pod-name": `${release}-${ordinal}` } },
    topologyKey: "kubernetes.io/hostname",
  };
  return {
    ...changes,
    ...(placement.includes("nodeName") && { nodeName: null }),
    ...(placement.includes("nodeSelector") && { nodeSelector: null }),
    affinity: {
      ...(placement.includes("nodeAffinity") && { nodeAffinity: null }),
      podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [besideServer] },
    },
  };
}

type Destination = NonNullable<Extract<ToolSource, { type: "volsync" }>["destination"]>;

export function copyReplicationSource(
  name: string,
  { mover, field, value }: Destination,
  release: string,
  ordinal: number,
): Command {
  const dropped = ["resourceVersion", "labels", "annotations", "ownerReferences", "finalizers"];
  const metadata = {
    name: copyName(name, ordinal),
    ...Object.fromEntries(dropped.map((key) => [key, null])),
  };
  const spec = {
    sourcePVC: claimName("audit", release, ordinal),
    [mover]: { [field]: destinationOfCopy(value, ordinal) },
  };
  return pipe(patched("replicationsource", name, { metadata, spec }, "--type=merge"), CREATE);
}

/** The result is never a folder within the original's destination, whose next sync would delete it. */
export function destinationOfCopy(original: string, ordinal: number): string {
  return `${original.replace(/\/+$/, "")}-${ordinal}`;
}

/** Prints the object with the changes. The object in the cluster stays as it is. */
function patched(resource: string, name: string, patch: object, ...flags: readonly string[]): Command {
  return kubectl([
    "patch",
    resource,
    name,
    "--dry-run=client",
    "-o",
    "json",
    ...flags,
    "-p",
    JSON.stringify(patch),
  ]);
}
