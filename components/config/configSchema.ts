import { z } from "zod";
import { rollbackSchema } from "./rollbackMode.ts";
import {
  localPath,
  backupSchema,
  METHOD_CONFIG_VALUES,
  snapshotSchema,
  reseedSchema,
  inventorySchema,
} from "./carryConfig.ts";
import { DELIVERIES } from "./deliveryConfig.ts";
import { jobResourcesSchema, trialSchema } from "./jobConfig.ts";
import { hardenSchema } from "./hardenConfig.ts";
import { dnsLabel, keySecretSchema, unsealConfigKeys, secretKey } from "./keyConfig.ts";
import {
  talosSchema,
  tlsSchema,
  externalSecretSchema,
  alertsSchema,
  helmReleaseSchema,
} from "./platformConfig.ts";
import { raftClusterKeys } from "./raftClusterConfig.ts";

/** The Pulumi project's name, and so the prefix of each config key. */
export const PROJECT = "openbao-migration";

/**
 * Returns a config key with the project's prefix, as Pulumi stores it. This must not use a template string:
 * `pulumi new` would mistake the interpolation of PROJECT for its own placeholder, and replace it with the
 * name of the user's project. The program would then differ from the one that was rehearsed.
 */
export function configKey(key: string): string {
  return PROJECT + ":" + key;
}

/** The stages of every migration, in order. */
export const MIGRATION_STAGES = ["network", "backup", "cutover", "replicas", "verify", "land"] as const;
/** All stages, including the optional stage harden. The config key `stage` names the last one to run. */
export const STAGES = [...MIGRATION_STAGES, "harden"] as const;
export type Stage = (typeof STAGES)[number];
/** The furthest stage that one `stage` command reaches in a multi-stage run. Each later stage is a command of its own. */
export const LAST_STAGE_IN_ONE_RUN: Stage = "verify";

/** Returns true if a migration that runs up to `furthest` includes `stage`. */
export function reaches(furthest: Stage, stage: Stage): boolean {
  return STAGES.indexOf(stage) <= STAGES.indexOf(furthest);
}

/** The config key `cleanup`: what to delete once the migration is complete (after stage land). */
const cleanupSchema = z.strictObject({
  fileData: dnsLabel.describe(
    "name of the PersistentVolumeClaim data-RELEASE-0, as confirmation that the old store on it may be deleted; only if the config key carry is migrate",
  ),
});

const relativePath = z
  .string()
  .max(1024)
  .regex(/^[^\0\n\r]+$/, "a path without line breaks")
  .refine((path) => !path.startsWith("/") && !path.startsWith("-") && !path.split("/").includes(".."), {
    message: 'a path inside the checkout, without ".."',
  });
const line = z.string().min(1).max(500);

const waiver = z.strictObject({
  check: z.string().max(100).describe("id of the check that is waived"),
  reason: line.describe("why the check is waived, for whoever reviews the config"),
  expires: z.iso
    .date("a date as YYYY-MM-DD")
    .describe("last day on which the waiver is valid, as YYYY-MM-DD; at most 90 days ahead"),
});

const git = z.strictObject({
  checkout: localPath.describe(
    "folder of a local checkout of the Git repository from which OpenBao is deployed; relative to the project, or absolute",
  ),
  branch: z
    .string()
    .max(200)
    .regex(/^[A-Za-z0-9][-A-Za-z0-9._/]*$/, 'letters, digits, ".", "_", "/" and "-"')
    .refine(
      (name) => !name.includes("..") && !name.endsWith("/") && !name.endsWith(".lock"),
      "a Git branch name",
    )
    .default("openbao-raft")
    .describe(
      "branch to which stage land commits; stage harden commits to the same name with the suffix -harden",
    ),
  helmRelease: relativePath
    .optional()
    .describe("file in the checkout that contains OpenBao's HelmRelease; required with delivery flux"),
  values: relativePath
    .optional()
    .describe(
      "file in the checkout that contains OpenBao's Helm values; required with delivery helm, and with delivery argocd unless git.application is set",
    ),
  application: relativePath
    .optional()
    .describe(
      "file in the checkout that contains the Argo CD Application, if OpenBao's Helm values are inline in it; only with delivery argocd",
    ),
  patch: relativePath
    .optional()
    .describe(
      "file that only this cluster reads, to which the Helm values are committed if other clusters read git.helmRelease or git.values too; with delivery flux a Kustomize patch in this cluster's overlay, which is created if it does not exist; with delivery helm an existing values file that Helm gets after git.values",
    ),
  variables: relativePath
    .optional()
    .describe("file in the checkout that contains the ConfigMap with Flux's substitution variables"),
  replicasVariable: secretKey
    .default("openbao_replicas")
    .describe("key in the ConfigMap of git.variables that contains the number of replicas"),
  talosPatch: relativePath
    .optional()
    .describe(
      "existing file in the checkout with Talos machine config patches (not a JSON patch), to which stage land adds the firewall rule for Raft; requires the config key talos",
    ),
  networkPolicy: relativePath
    .optional()
    .describe(
      "file in the checkout to which stage land writes the network policies openbao-raft; created if it does not exist",
    ),
  replicaFloor: relativePath
    .optional()
    .describe(
      "file in the checkout with a Kyverno policy that enforces a minimum number of replicas; stage land removes OpenBao's exemption from that policy",
    ),
  keySecret: relativePath
    .regex(/\.ya?ml$/, "a file that ends in .yaml or .yml")
    .optional()
    .describe("file in the checkout that contains the key Secret, encrypted by SOPS with age"),
  push: z
    .boolean()
    .default(false)
    .describe("whether the program pushes its commits to the remote origin; it never force-pushes"),
});

const rehearsal = z
  .strictObject({
    throwAway: z
      .boolean()
      .default(false)
      .describe(
        "true if this stack is itself the rehearsal, on a throw-away cluster; the namespace must then have the label openbao-raft-migration/rehearsal=true",
      ),
    stack: z
      .string()
      .max(300)
      .regex(
        /^[A-Za-z0-9_][-A-Za-z0-9_.]*(?:\/[A-Za-z0-9_][-A-Za-z0-9_.]*){0,2}$/,
        "a stack: NAME or ORG/PROJECT/NAME",
      )
      .optional()
      .describe(
        "the Pulumi stack in which this migration was rehearsed, such as organization/openbao-migration/dev",
      ),
    maxAgeHours: z
      .number()
      .int()
      .min(1)
      .max(8760)
      .default(168)
      .describe("maximum age of a stage's rehearsal, in hours; an older rehearsal must be repeated"),
  })
  .refine(({ stack, throwAway }) => !throwAway || stack === undefined, {
    path: ["throwAway"],
    message:
      "false, or no rehearsal.stack: a stack is either the rehearsal itself, or names the stack of its rehearsal",
  });

/**
 * The full name of the rehearsal stack on a self-managed Pulumi backend. It is not built with a template
 * string, because `pulumi new` would replace the placeholder (see `configKey`).
 */
export const REHEARSAL_STACK = ["organization", PROJECT, "dev"].join("/");

export const MAX_READ_TIMEOUT_SECONDS = 600;

/**
 * The schema of the whole config, with one member for each config key. Unknown keys are errors, so that typos
 * are noticed.
 */
export const configSchema = z.strictObject({
  stage: z.enum(STAGES).describe("the migration runs up to and including this stage (docs/concepts.md)"),
  carry: z
    .enum(METHOD_CONFIG_VALUES)
    .default("migrate")
    .describe("the migration method: how the data gets into the Raft cluster (docs/data-paths.md)"),
  snapshot: snapshotSchema
    .optional()
    .describe(
      "the Raft snapshot that the migration method restore restores, or that the method none saves as a backup; required with both",
    ),
  reseed: reseedSchema
    .optional()
    .describe(
      "the Jobs that fill the new, empty OpenBao, and the paths that may be lost; required if the config key carry is reseed",
    ),
  backup: backupSchema
    .optional()
    .describe("backup files on this machine, taken before and after the migration (docs/backups.md)"),
  delivery: z
    .enum(DELIVERIES)
    .default("flux")
    .describe(
      "the tool that deploys OpenBao's Helm chart: Flux, Helm itself, Argo CD, or another tool (docs/delivery.md)",
    ),
  context: z
    .string()
    .min(1)
    .max(500)
    .optional()
    .describe("the kubeconfig context of the cluster; default: the current context"),
  namespace: dnsLabel.default("openbao").describe("the Kubernetes namespace in which OpenBao runs"),
  namespaceUid: z
    .string()
    .regex(/^[-\w]{1,64}$/, "the uid of a namespace, as in its field metadata.uid")
    .optional()
    .describe(
      "the uid of that namespace, which init records; no key or token is sent to a namespace with another uid; default: the uid in the stack's last update",
    ),
  release: dnsLabel
    .default("openbao")
    .describe("name of OpenBao's StatefulSet, or of the Helm release that creates it"),
  helmRelease: helmReleaseSchema
    .optional()
    .describe(
      "OpenBao's Flux HelmRelease; needed only if Flux's labels on the StatefulSet do not identify it",
    ),
  ...raftClusterKeys,
  keySecret: keySecretSchema
    .prefault({})
    .describe("the key Secret: the Kubernetes Secret that contains the unseal key and the root token"),
  ...unsealConfigKeys,
  git: git
    .optional()
    .describe(
      "the Git checkout to which stage land commits the final Helm values; if not set, the values are printed, or written to valuesFile",
    ),
  valuesFile: localPath
    .optional()
    .describe(
      "file to which stage land writes the final Helm values, with mode 0600; with delivery external, the values that a step asks for; only if git is not set",
    ),
  talos: talosSchema
    .optional()
    .describe(
      "allows Raft traffic in the ingress firewall of Talos nodes; needed only if that firewall blocks by default",
    ),
  tls: tlsSchema
    .optional()
    .describe("how to verify the certificate of OpenBao's listener; required if the listener uses TLS"),
  externalSecrets: z
    .array(externalSecretSchema)
    .max(50)
    .default([])
    .describe(
      "some of the ExternalSecrets that read from OpenBao; stage verify forces each to refresh, and waits until it is Ready",
    ),
  alerts: alertsSchema
    .prefault({})
    .describe("Prometheus alerts for the Raft cluster, which stage verify can create as a PrometheusRule"),
  rollback: rollbackSchema,
  cleanup: cleanupSchema
    .optional()
    .describe(
      "deletes the old store, those of earlier attempts and their copies from the data volume, after stage land",
    ),
  harden: hardenSchema
    .optional()
    .describe(
      "settings of the optional stage harden, which replaces the stored unseal key with auto-unseal or key shares, and can revoke the root token",
    ),
  inventory: inventorySchema
    .prefault({})
    .describe(
      "how the comparison of OpenBao's content before and after the migration treats changes that clients make meanwhile",
    ),
  rehearsal: rehearsal
    .prefault({})
    .describe(
      "a stage runs only after it has passed in a rehearsal; this key says where that rehearsal is, and how old it may be",
    ),
  jobImage: z
    .string()
    .max(500)
    .regex(/^[a-zA-Z0-9][-\w.:/@]*$/, "an image, such as quay.io/openbao/openbao:2.5.5")
    .optional()
    .describe(
      "container image for the program's Jobs, and for the init container that copies the data in stage cutover; needed only if the server's image lacks a shell, or a tool such as awk, grep or sed. The bao binary always comes from the server's image",
    ),
  jobResources: jobResourcesSchema
    .optional()
    .describe(
      "resource requests and limits for the program's Jobs and for the init container that copies the data, and the most that its probe pods get; if a ResourceQuota requires limits, the default is the server's",
    ),
  trial: trialSchema
    .optional()
    .describe(
      "settings of the trial migration, which migrates a copy of the data and starts a test server on it",
    ),
  readTimeoutSeconds: z
    .number()
    .int()
    .min(3)
    .max(MAX_READ_TIMEOUT_SECONDS)
    .default(30)
    .describe(
      "how long the checks wait for an answer from OpenBao or Kubernetes, in seconds; the commands that read the status wait a third as long",
    ),
  podTimeoutSeconds: z
    .number()
    .int()
    .min(10)
    .max(3600)
    .default(300)
    .describe("timeout of each wait for a pod, for Raft, or for the tool that deploys the chart, in seconds"),
  copyTimeoutSeconds: z
    .number()
    .int()
    .min(30)
    .max(86400)
    .default(3600)
    .describe(
      "timeout of each copy of the data by a Job or in the server's pod, each transfer of a Raft snapshot, and each reading under a rate limit quota, in seconds",
    ),
  discardEdits: z
    .array(z.string().regex(/^edit-[0-9a-f]{8}$/, "the id of an edit, such as edit-0a1b2c3d"))
    .max(500)
    .default([])
    .describe(
      "ids of the edits of the chart's live objects that the migration may undo; check live-edits prints them",
    ),
  waivers: z
    .array(waiver)
    .max(100)
    .default([])
    .describe("checks whose failure you accept, each with a reason and an expiry date"),
});

export type MigrationConfig = z.infer<typeof configSchema>;
