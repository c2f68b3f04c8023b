import { z } from "zod";
import type { MigrationConfig } from "../config/configSchema";
import { MIGRATION_METHODS, METHOD_NAMES } from "../config/migrationMethod";
import { reseedSchema, snapshotSchema } from "../config/carryConfig";
import { DELIVERIES } from "../config/deliveryConfig";
import { DEFAULT_UNSEAL_TIMEOUT_SECONDS, UNSEALS } from "../config/keyConfig";
import { hardenSchema } from "../config/hardenConfig";
import { jobResourcesSchema, trialSchema } from "../config/jobConfig";
import { planParts } from "./evidence/planDigest";
import { helmReleaseSchema, tlsSchema } from "../config/platformConfig";
import { WRITE_KEEPING_MODES } from "../config/rollbackMode";
import { docsPath } from "../config/commands";

/** The environment variable that contains a step's input, as JSON. The input contains no secret. */
export const STEP_INPUT = "OPENBAO_MIGRATION_STEP";
/** The environment variable with the uid of the namespace that the gate has approved. */
export const STEP_NAMESPACE_UID = "OPENBAO_MIGRATION_NAMESPACE_UID";

/**
 * The environment variable that is "1" if key holders unseal and stage verify has a snapshot drill. Their rounds depend on
 * that. It is not part of the JSON, whose text must stay the same for the stacks of older releases.
 */
export const SNAPSHOT_DRILL = "OPENBAO_MIGRATION_SNAPSHOT_DRILL";

/**
 * The id of the preflight gate's check that the API server would admit the server's next pod. The steps
 * repeat that check before they stop a server.
 */
export const NEXT_POD_CHECK = "server-pod-admitted";

/** The id of the gate's check that the server's next pod can start, which the steps repeat with a test pod. */
export const NEXT_START_CHECK = "next-pod-starts";

/** The id of the gate's check that the followers have nodes, which step pause repeats with test pods. */
export const FOLLOWER_NODES_CHECK = "nodes-for-replicas";

const schema = z.strictObject({
  step: z.string(),
  context: z.string().optional(),
  namespace: z.string(),
  release: z.string(),
  /** The tool that applies the chart. Absent means Flux. */
  delivery: z.enum(DELIVERIES).optional(),
  /**
   * Set only if the HelmRelease has a different name or namespace than the release, or if its chart wraps
   * OpenBao's chart.
   */
  helmRelease: helmReleaseSchema.optional(),
  replicas: z.number().int(),
  keySecret: z.strictObject({
    name: z.string(),
    unsealKey: z.union([z.string(), z.array(z.string())]),
    rootToken: z.string(),
  }),
  /** Where the key shares come from if the server has no auto-unseal: the key Secret or the key holders. */
  unseal: z.enum(UNSEALS).default("secret"),
  unsealTimeoutSeconds: z.number().default(DEFAULT_UNSEAL_TIMEOUT_SECONDS),
  /** The path of the file that has the key shares instead of the key Secret. */
  keyFile: z.string().optional(),
  tokenFile: z.string().optional(),
  podTimeoutSeconds: z.number(),
  copyTimeoutSeconds: z.number(),
  volatile: z.array(z.string()),
  /** The container image of the Jobs. Absent means the server's image. */
  jobImage: z.string().optional(),
  jobResources: jobResourcesSchema.optional(),
  trial: trialSchema.optional(),
  /**
   * The file into which the names of differing entries are written. Set only for the steps that compare
   * OpenBao's content.
   */
  namesFile: z.string().optional(),
  accepted: z.array(z.string()).optional(),
  strict: z.boolean().optional(),
  /**
   * The resourceVersion of the key Secret. Set only for the steps that test the key, so that they run again
   * if the Secret changes.
   */
  keySecretVersion: z.string().optional(),
  /** A digest of the user's network policies. Set only for step network-probe, so that it runs again if they change. */
  policiesDigest: z.string().optional(),
  /** The migration method, by its name. */
  path: z
    .enum(METHOD_NAMES)
    .default("migrate")
    .transform((name) => MIGRATION_METHODS[name]),
  snapshot: snapshotSchema.optional(),
  reseed: reseedSchema.optional(),
  /** The file that the step writes on this machine. Set only for steps backup-file and snapshot-drill. */
  file: z.string().optional(),
  /** Accepted from releases up to 1.2.0, and ignored: the steps take `max_entry_size` from the journal. */
  maxEntryBytes: z.number().int().optional(),
  /**
   * Makes the step's process continue with the following steps until OpenBao is available again. Set only for
   * step stop on file storage, and for step rollback-stop if the rollback keeps the writes.
   */
  withNext: z.boolean().optional(),
  /**
   * True if the config waives the check that the server's next pod is admitted, because the user knows that
   * its dry run is wrong. Set only for the steps that prove that pod.
   */
  nextPodWaived: z.boolean().optional(),
  /** The same for the check that the next pod can start. */
  nextStartWaived: z.boolean().optional(),
  /** The same for the check that the followers have nodes. Set only for step pause. */
  followerNodesWaived: z.boolean().optional(),
  /** The ids of the edits that may be undone. Set only for the steps that lead to an apply of the chart. */
  discardEdits: z.array(z.string()).optional(),
  /** The names of the Helm values to set to false. Set only for step service-values. */
  serviceValues: z.array(z.string()).readonly().optional(),
  /** The plan that the preflight gate approved. Set only for the steps passed-STAGE. */
  plan: planParts.optional(),
  /** The ids of the stage's steps for this config, in order. Set only for the steps passed-STAGE. */
  stageSteps: z.array(z.string()).optional(),
  /** The stages for which the gate has accepted a rehearsal's evidence. Set only for the steps passed-STAGE. */
  rehearsed: z.array(z.string()).readonly().optional(),
  git: z
    .strictObject({
      checkout: z.string(),
      branch: z.string(),
      helmRelease: z.string().optional(),
      values: z.string().optional(),
      application: z.string().optional(),
      variables: z.string().optional(),
      replicasVariable: z.string(),
      talosPatch: z.string().optional(),
      networkPolicy: z.string().optional(),
      replicaFloor: z.string().optional(),
      keySecret: z.string().optional(),
      push: z.boolean(),
    })
    .optional(),
  /**
   * The file into which the Helm values that the user has to keep are written when the migration is made
   * permanent (stage land). Used only without `git`.
   */
  valuesFile: z.string().optional(),
  /** The Talos nodes and their subnets. Set only for step talos-firewall and for stage land. */
  talos: z.strictObject({ nodeSubnets: z.array(z.string()), nodes: z.array(z.string()) }).optional(),
  externalSecrets: z.array(z.strictObject({ namespace: z.string(), name: z.string() })).optional(),
  tls: tlsSchema.optional(),
  /**
   * Raft's `performance_multiplier`. Set only for step stop and for stage land. Absent means OpenBao's
   * default.
   */
  performanceMultiplier: z.number().int().optional(),
  /** True if the Raft config does not disable reads on standbys. Set only for steps stop and failover-drill. */
  standbyReads: z.boolean().optional(),
  /** True if the Raft config does not disable the cache. Set only for step stop and the trial migrations. */
  keepCache: z.boolean().optional(),
  /** The name and version of the chart that the preflight gate found. Set only for step zero-drift. */
  chart: z.string().optional(),
  /** Set only for a rollback, whose finished steps run again when it changes (`rollbackAttemptTime`). */
  movedAt: z.string().optional(),
  /**
   * The rollback mode. Set only for stage rollback, and absent if the rollback discards the writes made on
   * Raft. Pulumi's state and the journal store it under this name.
   */
  way: z.enum(WRITE_KEEPING_MODES).optional(),
  /** Names the volume from which the old file storage is removed. Set only for stage cleanup. */
  cleanup: z.strictObject({ fileData: z.string() }).optional(),
  /**
   * The config's `harden` settings. Set only for stage harden, which replaces the unseal key and revokes the
   * root token.
   */
  harden: hardenSchema.optional(),
});

/** A step's input after parsing, with the defaults filled in. */
export type StepInput = Omit<StoredInput, "path" | "way"> & {
  method: StoredInput["path"];
  rollbackMode?: StoredInput["way"];
  hasSnapshotDrill?: boolean;
};
type StoredInput = z.output<typeof schema>;
/** The input as the stack stores it. If a value changes, the step runs again. */
export type WrittenInput = z.input<typeof schema>;

/** Returns the input values of a step that proves a server's next pod. */
export function successorInput({
  waivers,
}: Pick<MigrationConfig, "waivers">): Pick<StepInput, "nextPodWaived" | "nextStartWaived"> {
  const isWaived = (id: string): boolean => waivers.some(({ check }) => check === id);
  return {
    ...(isWaived(NEXT_POD_CHECK) && { nextPodWaived: true }),
    ...(isWaived(NEXT_START_CHECK) && { nextStartWaived: true }),
  };
}

/** Returns the input values of a step that compares the content. */
export function comparingInput({
  namesFile,
  accepted,
  strict,
}: MigrationConfig["inventory"]): Pick<StepInput, "namesFile" | "accepted" | "strict"> {
  return {
    ...(namesFile !== undefined && { namesFile }),
    ...(accepted.length > 0 && { accepted }),
    ...(strict === true && { strict }),
  };
}

/**
 * Reads a step's input from the environment.
 * @throws Error if the variable is missing. Its message helps a user who runs a step by hand.
 */
export function readStepInput(environment: NodeJS.ProcessEnv): StepInput {
  const text = environment[STEP_INPUT];
  if (text === undefined) {
    throw new Error(
      `${STEP_INPUT} is not set; a step reads its input from this environment variable, as JSON (see ${docsPath("steps.md")})`,
    );
  }
  const { path, way, ...others } = schema.parse(JSON.parse(text));
  return {
    ...others,
    method: path,
    ...(way !== undefined && { rollbackMode: way }),
    ...(environment[SNAPSHOT_DRILL] === "1" && { hasSnapshotDrill: true }),
  };
}
