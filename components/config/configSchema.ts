import { z } from "zod";
import { rollbackSchema } from "./wayBack";
import {
  localPath,
  backupSchema,
  CARRIES,
  snapshotSchema,
  reseedSchema,
  inventorySchema,
} from "./carryConfig";
import { DELIVERIES } from "./deliveryConfig";
import { jobResourcesSchema, trialSchema } from "./jobConfig";
import { hardenSchema } from "./hardenConfig";
import { dnsLabel, keySecretSchema, openingKeys, secretKey } from "./keyConfig";
import {
  talosSchema,
  tlsSchema,
  externalSecretSchema,
  alertsSchema,
  helmReleaseSchema,
} from "./platformConfig";
import { raftClusterKeys } from "./raftClusterConfig";

/** The Pulumi project's name, and so the prefix of each config key. */
export const PROJECT = "openbao-migration";

/**
 * A config key as Pulumi has it. Not by a template string: `pulumi new` puts the name of the user's project in the place of
 * the constant there, and the program would be another one than the rehearsed.
 */
export function configKey(key: string): string {
  return PROJECT + ":" + key;
}

/** The stages of every move, in their order. */
export const MOVE_STAGES = ["network", "backup", "cutover", "replicas", "verify", "land"] as const;
/** With the optional one after them; the key `stage` names the furthest one to reach. */
export const STAGES = [...MOVE_STAGES, "harden"] as const;
export type Stage = (typeof STAGES)[number];

/** True when `stage` lies at or before `furthest`. */
export function reaches(furthest: Stage, stage: Stage): boolean {
  return STAGES.indexOf(stage) <= STAGES.indexOf(furthest);
}

/** Config key `cleanup`: what is removed after stage land. */
const cleanupSchema = z.strictObject({
  fileData: dnsLabel.describe(
    "the claim data-RELEASE-0, whose old file storage is deleted; only with carry migrate",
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
  reason: line.describe("why, for the reviewer"),
  expires: z.iso
    .date("a date as YYYY-MM-DD")
    .describe("last day of the waiver, as YYYY-MM-DD; at most 90 days ahead"),
});

const git = z.strictObject({
  checkout: localPath.describe("folder of the platform's Git checkout; relative to the project, or absolute"),
  branch: z
    .string()
    .max(200)
    .regex(/^[A-Za-z0-9][-A-Za-z0-9._/]*$/, 'letters, digits, ".", "_", "/" and "-"')
    .refine(
      (name) => !name.includes("..") && !name.endsWith("/") && !name.endsWith(".lock"),
      "a Git branch name",
    )
    .default("openbao-raft")
    .describe("branch that gets the commits"),
  helmRelease: relativePath
    .optional()
    .describe("file of the HelmRelease, inside the checkout; required with delivery flux"),
  values: relativePath
    .optional()
    .describe("file of Helm values, inside the checkout; required with delivery helm"),
  variables: relativePath
    .optional()
    .describe("file of the ConfigMap with Flux's variables, inside the checkout"),
  replicasVariable: secretKey
    .default("openbao_replicas")
    .describe("key in the variables ConfigMap that holds the replica count"),
  talosPatch: relativePath
    .optional()
    .describe("existing file of Talos machine config patches, but no JSON patch; needs talos"),
  networkPolicy: relativePath
    .optional()
    .describe("file that gets the policies openbao-raft, inside the checkout; created if it does not exist"),
  replicaFloor: relativePath
    .optional()
    .describe("file of a Kyverno policy for a minimum of replicas; loses the exemption that names OpenBao"),
  keySecret: relativePath
    .regex(/\.ya?ml$/, "a file that ends in .yaml or .yml")
    .optional()
    .describe("file of the key Secret, encrypted by SOPS with age, inside the checkout"),
  push: z.boolean().default(false).describe("push the branch to the remote origin, never by force"),
});

const rehearsal = z
  .strictObject({
    throwAway: z
      .boolean()
      .default(false)
      .describe(
        "this stack is the rehearsal: its cluster can be thrown away, and the namespace has a label that says so",
      ),
    stack: z
      .string()
      .max(300)
      .regex(
        /^[A-Za-z0-9_][-A-Za-z0-9_.]*(?:\/[A-Za-z0-9_][-A-Za-z0-9_.]*){0,2}$/,
        "a stack: NAME or ORG/PROJECT/NAME",
      )
      .optional()
      .describe("stack that rehearsed this plan, such as organization/openbao-migration/dev"),
    maxAgeHours: z
      .number()
      .int()
      .min(1)
      .max(8760)
      .default(168)
      .describe("how old the rehearsal of a stage may be, in hours"),
  })
  .refine(({ stack, throwAway }) => !throwAway || stack === undefined, {
    path: ["throwAway"],
    message: "false, or no rehearsal.stack: a stack is either the rehearsal, or names the stack that is",
  });

export const MAX_READ_TIMEOUT_SECONDS = 600;

/** The whole config, one key a member; unknown keys are errors so that a typo surfaces. */
export const configSchema = z.strictObject({
  stage: z.enum(STAGES).describe("the furthest stage to reach (docs/concepts.md)"),
  carry: z.enum(CARRIES).default("migrate").describe("how the data goes over to Raft (docs/data-paths.md)"),
  snapshot: snapshotSchema.optional().describe("the Raft snapshot; required with carry restore and none"),
  reseed: reseedSchema.optional().describe("what fills the new store; required with carry reseed"),
  backup: backupSchema
    .optional()
    .describe("backups on this machine, from before and after the move (docs/backups.md)"),
  delivery: z
    .enum(DELIVERIES)
    .default("flux")
    .describe("who applies the chart: Flux, Helm itself, or another tool such as Argo CD (docs/delivery.md)"),
  context: z
    .string()
    .min(1)
    .max(500)
    .optional()
    .describe("context of the kubeconfig; default: the current one"),
  namespace: dnsLabel.default("openbao").describe("namespace of OpenBao"),
  release: dnsLabel.default("openbao").describe("name of the StatefulSet, or of the release that makes it"),
  helmRelease: helmReleaseSchema
    .optional()
    .describe("Flux's HelmRelease; needed only where Flux's labels on the StatefulSet do not tell it"),
  ...raftClusterKeys,
  keySecret: keySecretSchema.prefault({}).describe("where the unseal key and the root token are kept"),
  ...openingKeys,
  git: git.optional().describe("the Git checkout that stage land writes; without it the values are shown"),
  valuesFile: localPath
    .optional()
    .describe("without git: file that gets the values to keep in stage land, with mode 0600"),
  talos: talosSchema.optional().describe("Talos' ingress firewall, where it blocks by default"),
  tls: tlsSchema.optional().describe("how the listener's certificate is trusted; required if it has TLS"),
  externalSecrets: z
    .array(externalSecretSchema)
    .max(50)
    .default([])
    .describe("a sample of ExternalSecrets: stage verify makes each read again, and waits until it is Ready"),
  alerts: alertsSchema.prefault({}).describe("the PrometheusRule of stage verify"),
  rollback: rollbackSchema,
  cleanup: cleanupSchema.optional().describe("what to remove after stage land, by its exact name"),
  harden: hardenSchema.optional().describe("what opens the servers after stage harden, and the root token"),
  inventory: inventorySchema.prefault({}).describe("how the content comparison treats live changes"),
  rehearsal: rehearsal.prefault({}).describe("whose evidence the gate asks for"),
  jobImage: z
    .string()
    .max(500)
    .regex(/^[a-zA-Z0-9][-\w.:/@]*$/, "an image, such as quay.io/openbao/openbao:2.5.5")
    .optional()
    .describe(
      "image of the Jobs, if the server's lacks a shell, awk, grep or sed; bao comes from the server's",
    ),
  jobResources: jobResourcesSchema
    .optional()
    .describe(
      "requests and limits of the Jobs' containers, if a LimitRange gives too little or a quota asks for them",
    ),
  trial: trialSchema.optional().describe("what runs beside the copy in the trial"),
  readTimeoutSeconds: z
    .number()
    .int()
    .min(3)
    .max(MAX_READ_TIMEOUT_SECONDS)
    .default(30)
    .describe(
      "how long the checks wait for an answer from OpenBao or Kubernetes, in seconds; status waits a third of it",
    ),
  podTimeoutSeconds: z
    .number()
    .int()
    .min(10)
    .max(3600)
    .default(300)
    .describe("bound of each wait for a pod, in seconds"),
  copyTimeoutSeconds: z
    .number()
    .int()
    .min(30)
    .max(86400)
    .default(3600)
    .describe("bound of the migrate Job, in seconds"),
  waivers: z
    .array(waiver)
    .max(100)
    .default([])
    .describe("checks that are waived, each with a reason and an expiry"),
});

export type MigrationConfig = z.infer<typeof configSchema>;
