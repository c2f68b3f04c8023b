// The fields that a step's input can have, and where the value of each comes from. Every step gets the common fields. It
// gets a field of `DECLARABLE` only if its `reads` names that field, because Pulumi runs a finished step again whenever
// its input changes.
import { z } from "zod";
import type { MigrationConfig } from "../config/configSchema.ts";
import { MIGRATION_METHODS, METHOD_NAMES, migrationMethod } from "../config/migrationMethod.ts";
import { reseedSchema, snapshotSchema } from "../config/carryConfig.ts";
import { DELIVERIES } from "../config/deliveryConfig.ts";
import { DEFAULT_UNSEAL_TIMEOUT_SECONDS, UNSEALS } from "../config/keyConfig.ts";
import { hardenSchema } from "../config/hardenConfig.ts";
import { jobResourcesSchema, trialSchema } from "../config/jobConfig.ts";
import { planParts } from "./evidence/planDigest.ts";
import { helmReleaseSchema, tlsSchema } from "../config/platformConfig.ts";
import { raftTiming } from "../config/raftClusterConfig.ts";
import { requestedRollbackMode, WRITE_KEEPING_MODES } from "../config/rollbackMode.ts";
import { docsPath } from "../config/commands.ts";

/** The environment variable that contains a step's input, as JSON. The input contains no secret. */
export const STEP_INPUT = "OPENBAO_MIGRATION_STEP";
/** The environment variable with the uid of the namespace that the gate has approved. */
export const STEP_NAMESPACE_UID = "OPENBAO_MIGRATION_NAMESPACE_UID";

/**
 * The id of the preflight gate's check that the API server would admit the server's next pod. The steps
 * repeat that check before they stop a server.
 */
export const NEXT_POD_CHECK = "server-pod-admitted";

/** The id of the gate's check that the server's next pod can start, which the steps repeat with a test pod. */
export const NEXT_START_CHECK = "next-pod-starts";

/** The id of the gate's check that the followers have nodes, which step pause repeats with test pods. */
export const FOLLOWER_NODES_CHECK = "nodes-for-replicas";

/** The id of the gate's check for files that only the first server has, which the trial migration repeats. */
export const OWN_FILES_CHECK = "files-on-volume";

/** The id of the gate's check that the server can start on its old store, which a rollback repeats before the stop. */
export const WAY_BACK_CHECK = "rollback-version";

/** The id of the gate's check for a token_reviewer_jwt that ends with the server's pod, which step inventory-cutover repeats. */
export const REVIEWER_TOKEN_CHECK = "reviewer-token";

/** The id of the gate's check for transit keys in the leader's memory, which is repeated before each change of leader. */
export const TRANSIT_CACHE_CHECK = "transit-cache";

/** The id of the gate's check that the steps may make the first write to each unused KV v2 mount. */
export const UNUSED_KV_CHECK = "unused-kv";

interface Field<Schema extends z.ZodType = z.ZodType> {
  readonly schema: Schema;
  /** Takes the field's value from the config. A field without this function gets its value from the gate or the plan. */
  readonly fromConfig?: (config: MigrationConfig) => unknown;
  /** The name under which stacks store the field, if that differs from its own. */
  readonly storedAs?: string;
}

function field<Schema extends z.ZodType>(
  schema: Schema,
  fromConfig: (config: MigrationConfig) => z.input<Schema>,
  storedAs?: string,
): Field<Schema> {
  return { schema, fromConfig, storedAs };
}

/** Returns the field that is true if the config waives the check, which the steps then do not repeat either. */
function waived(id: string): Field<z.ZodOptional<z.ZodBoolean>> {
  return field(flag, ({ waivers }) => waivers.some(({ check }) => check === id) || undefined);
}

const flag = z.boolean().optional();
const text = z.string().optional();
const texts = z.array(z.string()).readonly().optional();

const keySecretSchema = z.strictObject({
  name: z.string(),
  unsealKey: z.union([z.string(), z.array(z.string())]),
  rootToken: z.string(),
});

const methodSchema = z
  .enum(METHOD_NAMES)
  .default("migrate")
  .transform((name) => MIGRATION_METHODS[name]);

const gitSchema = z.strictObject({
  checkout: z.string(),
  branch: z.string(),
  helmRelease: z.string().optional(),
  values: z.string().optional(),
  application: z.string().optional(),
  patch: z.string().optional(),
  variables: z.string().optional(),
  replicasVariable: z.string(),
  talosPatch: z.string().optional(),
  networkPolicy: z.string().optional(),
  replicaFloor: z.string().optional(),
  keySecret: z.string().optional(),
  push: z.boolean(),
});

/** The fields that the step runner needs, or the helpers that nearly every step calls. */
const COMMON = {
  // Which server is migrated, and into what.
  context: field(text, (config) => config.context),
  namespace: field(z.string(), (config) => config.namespace),
  release: field(z.string(), (config) => config.release),
  /** Absent means Flux. */
  delivery: field(z.enum(DELIVERIES).optional(), (config) => config.delivery),
  helmRelease: field(helmReleaseSchema.optional(), (config) => config.helmRelease),
  tls: field(tlsSchema.optional(), (config) => config.tls),
  method: field(methodSchema, (config) => migrationMethod(config).name, "path"),
  replicas: field(z.number().int(), (config) => config.replicas),

  // Where the key and the token come from.
  keySecret: field(keySecretSchema, (config) => config.keySecret),
  keyFile: field(text, (config) => config.keyFile),
  tokenFile: field(text, (config) => config.tokenFile),
  unseal: field(z.enum(UNSEALS).default("secret"), (config) => config.unseal),
  /** True if key holders unseal and stage verify has a snapshot drill, which changes the number of their rounds. */
  hasSnapshotDrill: field(
    flag,
    ({ unseal, backup }) => (unseal === "people" && backup?.snapshotFile !== undefined) || undefined,
  ),

  // Every function that stops a server or changes the leader reads these.
  transitCacheWaived: waived(TRANSIT_CACHE_CHECK),
  unusedKvWaived: waived(UNUSED_KV_CHECK),

  // The time limits, and the settings of the Jobs.
  unsealTimeoutSeconds: field(
    z.number().default(DEFAULT_UNSEAL_TIMEOUT_SECONDS),
    (config) => config.unsealTimeoutSeconds,
  ),
  podTimeoutSeconds: field(z.number(), (config) => config.podTimeoutSeconds),
  copyTimeoutSeconds: field(z.number(), (config) => config.copyTimeoutSeconds),
  jobImage: field(text, (config) => config.jobImage),
  jobResources: field(jobResourcesSchema.optional(), (config) => config.jobResources),
};

/** The fields whose values come from the gate or the plan. The stage passes them on. */
const FINDINGS = {
  /** The name and version of the chart. */
  chart: { schema: text },
  /** The names of the Helm values to set to false, so that the Services route only to ready pods. */
  serviceValues: { schema: texts },
  /** The plan that the gate has approved. */
  plan: { schema: planParts.optional() },
  /** The ids of the stage's steps for this config, in order. */
  stageSteps: { schema: texts },
  /** The stages for which the gate has accepted a rehearsal's evidence. */
  rehearsed: { schema: texts },
};

/** The fields that a step gets only if it declares them. docs/config.md explains the config keys. */
const DECLARABLE = {
  volatile: field(z.array(z.string()).default([]), ({ inventory }) => inventory.volatile),
  accepted: field(texts, ({ inventory }) => inventory.accepted),
  strict: field(flag, ({ inventory }) => inventory.strict),
  namesFile: field(text, ({ inventory }) => inventory.namesFile),
  trial: field(trialSchema.optional(), (config) => config.trial),
  snapshot: field(snapshotSchema.optional(), (config) => config.snapshot),
  reseed: field(reseedSchema.optional(), (config) => config.reseed),
  backupFile: field(text, ({ backup }) => backup?.file, "file"),
  snapshotFile: field(text, ({ backup }) => backup?.snapshotFile, "file"),
  nextPodWaived: waived(NEXT_POD_CHECK),
  nextStartWaived: waived(NEXT_START_CHECK),
  followerNodesWaived: waived(FOLLOWER_NODES_CHECK),
  ownFilesWaived: waived(OWN_FILES_CHECK),
  reviewerTokenWaived: waived(REVIEWER_TOKEN_CHECK),
  wayBackWaived: waived(WAY_BACK_CHECK),
  discardEdits: field(texts, (config) => config.discardEdits),
  git: field(gitSchema.optional(), (config) => config.git),
  valuesFile: field(text, (config) => config.valuesFile),
  talos: field(
    z.strictObject({ nodeSubnets: z.array(z.string()), nodes: z.array(z.string()) }).optional(),
    (config) => config.talos,
  ),
  externalSecrets: field(
    z.array(z.strictObject({ namespace: z.string(), name: z.string() })).optional(),
    (config) => config.externalSecrets,
  ),
  /** The field is absent if the config asks for OpenBao's own Raft timing, which needs no line in the server config. */
  performanceMultiplier: field(
    z.number().int().optional(),
    (config) => raftTiming(config.performanceMultiplier).performanceMultiplier,
  ),
  standbyReads: field(flag, (config) => config.standbyReads || undefined),
  keepCache: field(flag, (config) => config.keepCache || undefined),
  /** Absent if the rollback discards the writes made on Raft. */
  rollbackMode: field(
    z.enum(WRITE_KEEPING_MODES).optional(),
    (config) => WRITE_KEEPING_MODES.find((mode) => mode === requestedRollbackMode(config)),
    "way",
  ),
  cleanup: field(z.strictObject({ fileData: z.string() }).optional(), (config) => config.cleanup),
  harden: field(hardenSchema.optional(), (config) => config.harden),
  ...FINDINGS,
};

const FIELDS: Readonly<Record<string, Field>> = { ...COMMON, ...DECLARABLE };

const processSchema = z.object({
  /** The step's id in the plan. */
  step: z.string(),
  /** True if the step's process continues with the steps of its `next`. */
  withNext: flag,
});

/** No step reads these values. A stage stores one in a step's input, so that the step runs again when it changes. */
const triggersSchema = z.object({ keySecretVersion: text, policiesDigest: text, movedAt: text });

const storedSchema = z.strictObject({
  ...processSchema.shape,
  ...triggersSchema.shape,
  // Releases up to 1.2.0 have stored this value. The steps now take it from the journal.
  maxEntryBytes: z.number().optional(),
  ...Object.fromEntries(Object.entries(FIELDS).map(([name, one]) => [storedName(name), one.schema])),
});

/** The name of a field that a step may declare in its `reads`. */
export type InputField = keyof typeof DECLARABLE;

type CommonInput = z.output<typeof processSchema> &
  z.output<z.ZodObject<{ [Name in keyof typeof COMMON]: (typeof COMMON)[Name]["schema"] }>>;

/** None of these properties is optional, so that an input without the field does not compile where the field is needed. */
type DeclaredInput = { [Name in InputField]: z.output<(typeof DECLARABLE)[Name]["schema"]> };

/** An input with the common fields, and with the declarable fields `Reads`. */
export type StepInput<Reads extends InputField = never> = CommonInput & Pick<DeclaredInput, Reads>;

/** The fields that a comparison of the content reads. */
export type ComparisonFields = "volatile" | "accepted" | "strict" | "namesFile";
/** The fields that the proof of a server's next pod reads. */
export type NextPodFields = "nextPodWaived" | "nextStartWaived";
/** The fields that shape the server config for Raft. */
export type RaftConfigFields = "performanceMultiplier" | "standbyReads" | "keepCache";

export type Findings = { readonly [Name in keyof typeof FINDINGS]?: DeclaredInput[Name] };
export type Triggers = z.input<typeof triggersSchema>;

/** An input as the stack stores it. */
export type StoredInput = Readonly<Record<string, unknown>>;

/** Returns the name under which a field is stored. */
export function storedName(name: string): string {
  return FIELDS[name]?.storedAs ?? name;
}

/**
 * Builds an input with the common fields and the fields `reads`.
 * @throws Error if `reads` names a finding that was not passed
 */
export function buildInput(
  step: string,
  reads: readonly InputField[],
  config: MigrationConfig,
  findings: Findings = {},
): StoredInput {
  const stored: Record<string, unknown> = { step };
  for (const [name, { fromConfig }] of Object.entries(FIELDS)) {
    if (!isGiven(name, reads)) continue;
    const value = fromConfig === undefined ? findings[name as keyof Findings] : fromConfig(config);
    if (value !== undefined) stored[storedName(name)] = value;
    else if (fromConfig === undefined)
      throw new Error(`step ${step} reads ${name}, but its stage has not passed that finding; this is a bug`);
  }
  return stored;
}

/** Returns the part of an input that a step with these `reads` gets. */
export function narrowInput<Reads extends InputField>(
  input: StepInput<Reads>,
  reads: readonly Reads[],
): StepInput<Reads> {
  const given = Object.entries(input).filter(([name]) => isGiven(name, reads));
  return Object.fromEntries(given) as StepInput<Reads>;
}

function isGiven(name: string, reads: readonly string[]): boolean {
  return !Object.hasOwn(DECLARABLE, name) || reads.includes(name);
}

/** Validates an input of this or an earlier release, fills in the defaults, and translates the stored names. */
export function parseInput(stored: unknown): StepInput<InputField> {
  const values: StoredInput = storedSchema.parse(stored);
  const fields = Object.keys(FIELDS).map((name) => [name, values[storedName(name)]]);
  const present = fields.filter(([, value]) => value !== undefined);
  return { ...processSchema.parse(values), ...Object.fromEntries(present) } as StepInput<InputField>;
}

/**
 * Reads a step's input from the environment.
 * @throws Error if the variable is missing. Its message helps a user who runs a step by hand.
 */
export function readStepInput(environment: NodeJS.ProcessEnv): StepInput<InputField> {
  const json = environment[STEP_INPUT];
  if (json === undefined) {
    throw new Error(
      `${STEP_INPUT} is not set; a step reads its input from this environment variable, as JSON (see ${docsPath("steps.md")})`,
    );
  }
  return parseInput(JSON.parse(json));
}
