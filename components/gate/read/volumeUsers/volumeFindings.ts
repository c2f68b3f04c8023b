// Says which users of the first server's claims have to change on Raft, and how. A fix for the audit log needs the
// claims of all servers. A fix for the data volume is for after stage land, which resumes the CronJobs.
import { keepRest, VALUES } from "../../../chart/values.ts";
import { docsPath, kubectl, type Command } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { clean } from "../../../text/text.ts";
import { K8UP_BACKUP, VELERO_VOLUMES } from "./backupTools.ts";
import { copyReplicationSource, copyWorkload, destinationOfCopy, unsharedClaims } from "./copyCommands.ts";
import type { VolumeUsersView } from "./readVolumeUsers.ts";
import {
  claimName,
  copyName,
  ordinalsUpTo,
  type Volume,
  type VolumeUser,
  type WorkloadSource,
} from "./volumeUser.ts";

export interface VolumeFinding {
  readonly volume: Volume;
  /** Says which workload or backup uses the claim. It has no full stop, because the gate joins several findings. */
  readonly found: string;
  /** Sentences that lead to the commands, or that end with a page of the manual. */
  readonly fix: string;
  readonly commands: readonly Command[];
}

type Finding = Omit<VolumeFinding, "volume">;
type Source = VolumeUser["source"];

/** A terminal may cut a longer line when it is pasted. */
const MAX_VALUE_IN_COMMAND = 800;

export const SNAPSHOTS_PAGE = "day-after.md#scheduled-snapshots";
export const AUDIT_PAGE = "day-after.md#the-audit-logs-of-all-servers";

export function volumeFindings({ users }: VolumeUsersView, config: MigrationConfig): VolumeFinding[] {
  const findings = users.flatMap(({ volume, servers, source }) => {
    const missing = ordinalsUpTo(config.replicas).filter((ordinal) => !servers.includes(ordinal));
    if (volume === "audit" && missing.length === 0) return [];
    const { found, fix, commands } =
      volume === "data" ? dataFinding(source, config) : auditFinding(source, missing, config);
    return [{ volume, found: clean(found, 600), fix: clean(fix, 1000), commands }];
  });
  // A backup annotation is usually found on both the pod and its template, so repeated findings are removed.
  return findings.filter((one, index) => findings.findIndex(({ found }) => found === one.found) === index);
}

function dataFinding(source: Source, { release, replicas }: MigrationConfig): Finding {
  const accesses = `accesses the files of volume ${claimName("data", release, 0)}`;
  const finding = (found: string, action: string, command?: Command): Finding => ({
    found,
    fix: `If that is a backup, schedule Raft snapshots (${docsPath(SNAPSHOTS_PAGE)}), and then ${action}${command ? ":" : "."}`,
    commands: command ? [command] : [],
  });
  const claims = ordinalsUpTo(replicas).map((ordinal) => claimName("data", release, ordinal));
  const optOut = (found: string, key: string): Finding =>
    finding(
      found,
      "exclude the data claims",
      kubectl(["annotate", "pvc", ...claims, "--overwrite", `${key}=false`]),
    );
  switch (source.type) {
    case "workload":
      return finding(`${titleOf(source)} ${accesses}`, ...stopWorkload(source));
    case "sidecar":
      return finding(
        `container ${source.name} of the server's pod ${accesses}`,
        "remove it from your Helm values",
      );
    case "k8up":
      return optOut(`K8up may copy the data volume (Schedule ${source.name})`, "k8up.io/backup");
    case "velero-data":
      return finding(`Velero ${source.effect} (${source.name})`, "restore from those instead");
    case "annotation": {
      const { effect, key, on } = source;
      const found = `${effect} (annotation ${key})`;
      if (on === "claim" && K8UP_BACKUP.test(key)) return optOut(found, key);
      // The list may also name the audit volume, which no snapshot contains.
      if (key === VELERO_VOLUMES)
        return finding(found, "remove only data from that list, in your Helm values and on the pods");
      const objects = {
        claim: ["pvc", ...claims],
        pod: ["pod", ...ordinalsUpTo(replicas).map((ordinal) => `${release}-${ordinal}`)],
        statefulset: ["statefulset", release],
      }[on];
      // Kubernetes refuses any change of a claim template, so the annotation of a claim has to stay in the Helm values.
      const action =
        on === "claim" ? "remove the annotation" : "remove the annotation from your Helm values, and here";
      return finding(found, action, kubectl(["annotate", ...objects, `${key}-`]));
    }
    default:
      return finding(
        `VolSync copies the data volume (ReplicationSource ${source.name})`,
        `pause it, ${ALSO_IN_SOURCE}`,
        kubectl([
          "patch",
          "replicationsource",
          source.name,
          "--type=merge",
          "-p",
          '{"spec":{"paused":true}}',
        ]),
      );
  }
}

const ALSO_IN_SOURCE = "also in Git or Helm if it comes from there";

function stopWorkload({ kind, name }: WorkloadSource): [action: string, command?: Command] {
  if (kind === "CronJob")
    return [
      `suspend it, ${ALSO_IN_SOURCE}`,
      kubectl(["patch", "cronjob", name, "-p", '{"spec":{"suspend":true}}']),
    ];
  if (kind === "Deployment" || kind === "StatefulSet")
    return [`stop it, ${ALSO_IN_SOURCE}`, kubectl(["scale", kind.toLowerCase(), name, "--replicas=0"])];
  if (kind === "Pod" || kind === "DaemonSet")
    return [`delete it, ${ALSO_IN_SOURCE}`, kubectl(["delete", kind.toLowerCase(), name])];
  return ["remove that volume from it"];
}

/** @param missing the ordinals of the servers that the object does not serve */
function auditFinding(source: Source, missing: readonly number[], config: MigrationConfig): Finding {
  const { release } = config;
  const claims = missing.map((ordinal) => claimName("audit", release, ordinal));
  const butNot = `the audit claim ${claimName("audit", release, 0)}, but not ${claims.join(" or ")}`;
  switch (source.type) {
    case "workload":
      return workloadFinding(source, missing, butNot, config);
    case "annotation": {
      const { effect, key, value } = source;
      const found = `${effect} ${butNot} (annotation ${key})`;
      if (value === undefined)
        return {
          found,
          fix: [
            `Add the first pod's annotation to ${VALUES.annotations} in your Helm values.`,
            keepRest(VALUES.annotations),
          ].join(" "),
          commands: [],
        };
      if (clean(value, MAX_VALUE_IN_COMMAND) !== value)
        return {
          found,
          fix: "Copy that annotation to the other claims. Its value does not fit into a command of one line:",
          commands: [kubectl(["edit", "pvc", claimName("audit", release, 0), ...claims])],
        };
      const commands = [kubectl(["annotate", "pvc", ...claims, `${key}=${value}`])];
      return { found, fix: "Give the other claims that annotation:", commands };
    }
    case "velero": {
      const labels = Object.entries(source.labels).map((pair) => pair.join("="));
      const found = `Velero backs up ${butNot} (Schedule ${source.name})`;
      if (labels.length === 0) return byHand(found, "Make it select every audit claim");
      const commands = [kubectl(["label", "pvc", ...claims, ...labels])];
      return { found, fix: "Give the other claims the labels that it selects:", commands };
    }
    default: {
      const found = `VolSync copies ${butNot} (ReplicationSource ${source.name})`;
      const destination = source.type === "volsync" ? source.destination : undefined;
      if (destination === undefined)
        return byHand(found, "Create one with its own destination for each claim");
      const repositories = missing.map((ordinal) => destinationOfCopy(destination.value, ordinal));
      return {
        found,
        fix:
          destination.mover === "restic"
            ? `Copy the Secret ${destination.value} to ${repositories.join(" and ")}, each with another RESTIC_REPOSITORY. Then create a copy for each claim:`
            : "Create a copy for each claim, which adds the server's number to the destination's path:",
        commands: missing.map((ordinal) => copyReplicationSource(source.name, destination, release, ordinal)),
      };
    }
  }
}

function workloadFinding(
  source: WorkloadSource,
  missing: readonly number[],
  butNot: string,
  { release }: MigrationConfig,
): Finding {
  const pods = missing.map((ordinal) => `${release}-${ordinal}`).join(" or ");
  const found = {
    mount: `${titleOf(source)} mounts ${butNot}`,
    exec: `${titleOf(source)} reads the audit log of only one server, and misses it while ${pods} leads`,
    logs: `${titleOf(source)} reads the log of only one server, and misses any audit log there while ${pods} leads`,
  }[source.access];
  // A copy of a workload that also mounts the first data claim could not start on another server's node.
  if (!source.isCopyable || source.claims.some(({ claim }) => claim === claimName("data", release, 0)))
    return byHand(found, "Make it read the log of every server");
  const claims = unsharedClaims(source, release).flatMap((claim) => missing.map((n) => copyName(claim, n)));
  const sentences = [
    ...(claims.length > 0
      ? [
          `Create the ${claims.length > 1 ? "claims" : "claim"} ${claims.join(", ")} first, because pods on different nodes cannot share its other claims.`,
        ]
      : []),
    ...(source.access === "mount" ? [] : ["Its Role must allow the other pods, too."]),
    `Make sure that copies of it would not overwrite each other's output (${docsPath(AUDIT_PAGE)}), and then create them:`,
  ];
  return {
    found,
    fix: sentences.join(" "),
    commands: missing.map((ordinal) => copyWorkload(source, release, ordinal)),
  };
}

function byHand(found: string, action: string): Finding {
  return { found, fix: `${action}: ${docsPath(AUDIT_PAGE)}`, commands: [] };
}

function titleOf({ kind, name }: WorkloadSource): string {
  return `${kind === "Pod" ? "pod" : kind} ${name}`;
}
