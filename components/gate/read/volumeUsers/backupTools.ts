// Finds the backup tools that copy a volume of the first server, or that run a command in its pod. They have no pod
// between two backups, so only their annotations and custom resources reveal them.
import { at, booleanAt, labelsAt, listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { exclusionsOf, includesNamespace } from "../backup/veleroFilters.ts";
import { takesSnapshot } from "../workloads/readJobs.ts";
import { claimName, copyName, ordinalsUpTo, type ToolSource, type VolumeUser } from "./volumeUser.ts";
import type { NamespaceObjects } from "./workloadUsers.ts";

export interface ToolObjects {
  readonly k8upSchedules: readonly unknown[];
  readonly replicationSources: readonly unknown[];
  readonly veleroSchedules: readonly unknown[];
}

export const COPIES = "copies the data volume";
export const RUNS = "runs a command in the server's pod";
export const K8UP_BACKUP = /^k8up\.(?:io|syn\.tools)\/backup$/;
export const VELERO_VOLUMES = "backup.velero.io/backup-volumes";

/** The annotations that ask for a backup. Without `value`, every value does. */
const ANNOTATIONS: readonly {
  readonly key: RegExp;
  readonly value?: RegExp;
  readonly tool: string;
  readonly effect: string;
}[] = [
  { key: /^k8up\.(?:io|syn\.tools)\/backupcommand$/, tool: "K8up", effect: RUNS },
  { key: K8UP_BACKUP, value: /^true$/i, tool: "K8up", effect: COPIES },
  { key: /^(?:pre\.|post\.)?hook\.backup\.velero\.io\/command$/, tool: "Velero", effect: RUNS },
  {
    key: /^backup\.velero\.io\/backup-volumes$/,
    value: /(?:^|,) *data *(?:,|$)/,
    tool: "Velero",
    effect: COPIES,
  },
  { key: /^kanister\.kasten\.io\/blueprint$/, tool: "Kasten", effect: "runs a backup blueprint" },
  { key: /^stash\.appscode\.com\/backup-blueprint$/, tool: "Stash", effect: "runs a backup blueprint" },
  { key: /^blueprint\.kubestash\.com\/name$/, tool: "KubeStash", effect: "runs a backup blueprint" },
];

/** The field in which each of VolSync's movers names its destination. The other movers need a peer of their own. */
const DESTINATIONS = { restic: "repository", rclone: "rcloneDestPath" };

export function backupTools(config: MigrationConfig, objects: NamespaceObjects & ToolObjects): VolumeUser[] {
  const sources = objects.replicationSources.filter((one) => booleanAt(one, "spec", "paused") !== true);
  return [
    ...onDataVolume(config, objects, sources).map((source): VolumeUser => ({
      volume: "data",
      servers: [0],
      source,
    })),
    ...auditAnnotations(config, objects),
    ...auditReplications(config, sources),
    ...auditSchedules(config, objects),
  ];
}

function onDataVolume(
  { release }: MigrationConfig,
  { set, pods, claims, k8upSchedules }: NamespaceObjects & ToolObjects,
  sources: readonly unknown[],
): ToolSource[] {
  const name = claimName("data", release, 0);
  const claim = named(claims, name);
  const annotated = [
    ["statefulset", set],
    ["pod", at(set, "spec", "template")],
    ["pod", named(pods, `${release}-0`)],
    ["claim", claim],
  ] as const;
  // By default, K8up copies every claim of the namespace that has no annotation.
  const hasK8upChoice = textAt(claim, "metadata", "annotations", "k8up.io/backup") !== undefined;
  return [
    ...annotated.flatMap(([on, object]) =>
      backupAnnotations(object).map(({ key, tool, effect }): ToolSource => ({
        type: "annotation",
        on,
        key,
        effect: `${tool} ${effect}`,
      })),
    ),
    ...k8upSchedules
      .filter((one) => !hasK8upChoice && textAt(one, "spec", "backup", "schedule") !== undefined)
      .map((one): ToolSource => ({ type: "k8up", name: nameOf(one) })),
    ...sources
      .filter((one) => textAt(one, "spec", "sourcePVC") === name)
      .map((one): ToolSource => ({ type: "volsync", name: nameOf(one) })),
  ];
}

/** A command that takes a Raft snapshot is left out. Velero's commands are JSON lists. */
function backupAnnotations(object: unknown): { key: string; text: string; tool: string; effect: string }[] {
  return Object.entries(labelsAt(object, "metadata", "annotations"))
    .filter(([, text]) => !takesSnapshot(text.replace(/[",]/g, " ")))
    .flatMap(([name, text]) =>
      ANNOTATIONS.filter(({ key, value = /./ }) => key.test(name) && value.test(text)).map(
        ({ tool, effect }) => ({ key: name, text, tool, effect }),
      ),
    );
}

/** Finds the annotations that were put on the first audit claim or the first pod, and that no template passes on. */
function auditAnnotations(config: MigrationConfig, objects: NamespaceObjects): VolumeUser[] {
  const { release, replicas } = config;
  const { set, pods } = objects;
  const ofClaim = backupAnnotations(auditClaim(config, objects, 0))
    .filter(({ effect }) => effect !== RUNS)
    .map(({ key, text, tool }): VolumeUser => ({
      volume: "audit",
      servers: ordinalsUpTo(replicas).filter(
        (n) => textAt(auditClaim(config, objects, n), "metadata", "annotations", key) !== undefined,
      ),
      source: { type: "annotation", on: "claim", key, value: text, effect: `${tool} backs up` },
    }));
  const listsAudit = (pod: unknown): boolean =>
    /(?:^|,) *audit *(?:,|$)/.test(textAt(pod, "metadata", "annotations", VELERO_VOLUMES) ?? "");
  if (!listsAudit(named(pods, `${release}-0`)) || listsAudit(at(set, "spec", "template"))) return ofClaim;
  const source = { type: "annotation", on: "pod", key: VELERO_VOLUMES, effect: "Velero backs up" } as const;
  return [...ofClaim, { volume: "audit", servers: [0], source }];
}

function auditReplications(
  { release, replicas }: MigrationConfig,
  sources: readonly unknown[],
): VolumeUser[] {
  const of = (ordinal: number): unknown[] =>
    sources.filter((one) => textAt(one, "spec", "sourcePVC") === claimName("audit", release, ordinal));
  return of(0).map((source) => {
    const name = nameOf(source);
    const [destination] = Object.entries(DESTINATIONS).flatMap(([mover, field]) => {
      const value = textAt(source, "spec", mover, field);
      return value === undefined ? [] : [{ mover, field, value }];
    });
    const servers = ordinalsUpTo(replicas).filter(
      (n) => of(n).length >= of(0).length || named(of(n), copyName(name, n)) !== undefined,
    );
    return {
      volume: "audit",
      servers,
      source: { type: "volsync", name, ...(destination && { destination }) },
    };
  });
}

/** Finds the Velero Schedules that select the first audit claim by a label, which the other claims may lack. */
function auditSchedules(config: MigrationConfig, objects: NamespaceObjects & ToolObjects): VolumeUser[] {
  const labelsOf = (n: number) => labelsAt(auditClaim(config, objects, n), "metadata", "labels");
  return objects.veleroSchedules
    .filter((one) => booleanAt(one, "spec", "paused") !== true)
    .flatMap((schedule): VolumeUser[] => {
      const spec = at(schedule, "spec", "template");
      const servers = ordinalsUpTo(config.replicas).filter(
        (n) => exclusionsOf(spec, "persistentvolumeclaims", labelsOf(n), "").length === 0,
      );
      if (!includesNamespace(spec, config.namespace) || !servers.includes(0)) return [];
      const keys = [at(spec, "labelSelector"), ...listAt(spec, "orLabelSelectors")].flatMap((selector) => [
        ...Object.keys(labelsAt(selector, "matchLabels")),
        ...listAt(selector, "matchExpressions").map((one) => textAt(one, "key")),
      ]);
      const labels = Object.fromEntries(Object.entries(labelsOf(0)).filter(([key]) => keys.includes(key)));
      return [{ volume: "audit", servers, source: { type: "velero", name: nameOf(schedule), labels } }];
    });
}

/** Returns a server's audit claim, or else the metadata that the StatefulSet will give it. */
function auditClaim(
  { release }: MigrationConfig,
  { set, claims }: NamespaceObjects,
  ordinal: number,
): unknown {
  const template = named(listAt(set, "spec", "volumeClaimTemplates"), "audit");
  const labels = {
    ...labelsAt(template, "metadata", "labels"),
    ...labelsAt(set, "spec", "selector", "matchLabels"),
  };
  return (
    named(claims, claimName("audit", release, ordinal)) ?? {
      metadata: { labels, annotations: at(template, "metadata", "annotations") },
    }
  );
}

function named(objects: readonly unknown[], name: string): unknown {
  return objects.find((one) => nameOf(one) === name);
}
