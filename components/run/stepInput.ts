import { z } from "zod";
import type { MigrationConfig } from "../config/configSchema";
import { DATA_PATHS, dataPath, PATH_NAMES } from "../config/dataPath";
import { reseedSchema, snapshotSchema } from "../config/carryConfig";
import { DELIVERIES } from "../config/deliveryConfig";
import { DEFAULT_PEOPLE_SECONDS, UNSEALS } from "../config/keyConfig";
import { hardenSchema } from "../config/hardenConfig";
import { jobResourcesSchema, trialSchema } from "../config/jobConfig";
import { planParts } from "./evidence/planDigest";
import { helmReleaseSchema, tlsSchema } from "../config/platformConfig";
import { raftTiming } from "../config/raftClusterConfig";
import { KEEPING_WAYS } from "../config/wayBack";
import type { PlanStage } from "./stepRecord";
import { docsPath } from "../config/commands";

/** Environment variable that carries a step's values, as JSON. None of them is a secret. */
export const STEP_INPUT = "OPENBAO_MIGRATION_STEP";

/** Id of the gate's check whether the server's next pod is admitted; step stop asks again. */
export const NEXT_POD_CHECK = "server-pod-admitted";

const schema = z.strictObject({
  step: z.string(),
  context: z.string().optional(),
  namespace: z.string(),
  release: z.string(),
  /** Who applies the chart; absent means flux. */
  delivery: z.enum(DELIVERIES).optional(),
  /** Only where the HelmRelease has not the release's name and namespace, or another chart around OpenBao's. */
  helmRelease: helmReleaseSchema.optional(),
  replicas: z.number().int(),
  keySecret: z.strictObject({
    name: z.string(),
    unsealKey: z.union([z.string(), z.array(z.string())]),
    rootToken: z.string(),
  }),
  /** Who gives the key shares where the server does not open itself. */
  unseal: z.enum(UNSEALS).default("secret"),
  unsealTimeoutSeconds: z.number().default(DEFAULT_PEOPLE_SECONDS),
  tokenFile: z.string().optional(),
  podTimeoutSeconds: z.number(),
  copyTimeoutSeconds: z.number(),
  volatile: z.array(z.string()),
  /** Image of the Jobs; absent means the server's. */
  jobImage: z.string().optional(),
  jobResources: jobResourcesSchema.optional(),
  trial: trialSchema.optional(),
  /** Only for the steps that compare the content. */
  namesFile: z.string().optional(),
  accepted: z.array(z.string()).optional(),
  /** Only for step key-proof: if the Secret has changed, its key is tested again. */
  keySecretVersion: z.string().optional(),
  /** The data path, by its name. */
  path: z
    .enum(PATH_NAMES)
    .default("migrate")
    .transform((name) => DATA_PATHS[name]),
  snapshot: snapshotSchema.optional(),
  reseed: reseedSchema.optional(),
  /** Only for the steps backup-file and snapshot-drill: the file that it writes on this machine. */
  file: z.string().optional(),
  /** Only for step carry, in bytes. */
  maxEntryBytes: z.number().int().optional(),
  /** Only for step stop on file storage, and for the stop of a rollback that keeps the writes: its process goes on until the server serves again. */
  withNext: z.boolean().optional(),
  /** Only for step stop: a waiver says that the dry run of its pod errs. */
  nextPodWaived: z.boolean().optional(),
  /** Only for the steps passed-STAGE: the plan that the gate let through. */
  plan: planParts.optional(),
  /** Only for the same: ids of the stage's steps that this config asks for, in their order. */
  stageSteps: z.array(z.string()).optional(),
  git: z
    .strictObject({
      checkout: z.string(),
      branch: z.string(),
      helmRelease: z.string().optional(),
      values: z.string().optional(),
      variables: z.string().optional(),
      replicasVariable: z.string(),
      talosPatch: z.string().optional(),
      networkPolicy: z.string().optional(),
      replicaFloor: z.string().optional(),
      keySecret: z.string().optional(),
      push: z.boolean(),
    })
    .optional(),
  /** Only for stage land and without `git`: file that gets the values to keep. */
  valuesFile: z.string().optional(),
  /** Only for the steps that it concerns. */
  talos: z.strictObject({ nodeSubnets: z.array(z.string()), nodes: z.array(z.string()) }).optional(),
  externalSecrets: z.array(z.strictObject({ namespace: z.string(), name: z.string() })).optional(),
  tls: tlsSchema.optional(),
  /** Only for step stop and stage land; absent means OpenBao's own timing. */
  performanceMultiplier: z.number().int().optional(),
  /** Only for step zero-drift: name and version of the chart that the gate saw. */
  chart: z.string().optional(),
  /** Only for stage rollback: when a step forward was last at work. It makes a later rollback run each step again. */
  movedAt: z.string().optional(),
  /** Only for stage rollback; absent where it discards the writes on Raft. */
  way: z.enum(KEEPING_WAYS).optional(),
  /** Only for stage cleanup. */
  cleanup: z.strictObject({ fileData: z.string() }).optional(),
  /** Only for stage harden. */
  harden: hardenSchema.optional(),
});

/** What a step gets. */
export type StepInput = z.output<typeof schema>;
/** The input as the stack stores it. If a value changes, the step runs again. */
export type WrittenInput = z.input<typeof schema>;

/** Steps that compare the content. Step stop repeats the trial of an earlier run. */
const COMPARING = /compare|^trial|^stop$|^rollback-trial$|^snapshot-/;

/** Stages whose steps look at the Git checkout. */
const WITH_GIT: readonly PlanStage[] = ["land", "rollback", "harden"];

/**
 * The values of one step. Those that only some stages use are left out of the others, so that a new value does not make
 * finished steps run again.
 */
export function stepInput(step: string, config: MigrationConfig, stage: PlanStage): WrittenInput {
  const path = dataPath(config).name;
  // After step harden-shares people unseal the servers, whatever the config says of the time before.
  const unseal = step === "restart-sealed" && config.harden?.shares !== undefined ? "people" : config.unseal;
  return {
    step,
    ...(config.context !== undefined && { context: config.context }),
    namespace: config.namespace,
    release: config.release,
    ...(config.delivery !== "flux" && { delivery: config.delivery }),
    ...(config.helmRelease !== undefined && { helmRelease: config.helmRelease }),
    replicas: config.replicas,
    keySecret: config.keySecret,
    ...(unseal !== "secret" && { unseal }),
    ...(config.unsealTimeoutSeconds !== DEFAULT_PEOPLE_SECONDS && {
      unsealTimeoutSeconds: config.unsealTimeoutSeconds,
    }),
    ...(config.tokenFile !== undefined && { tokenFile: config.tokenFile }),
    podTimeoutSeconds: config.podTimeoutSeconds,
    copyTimeoutSeconds: config.copyTimeoutSeconds,
    volatile: config.inventory.volatile,
    ...(config.jobImage !== undefined && { jobImage: config.jobImage }),
    ...(config.jobResources !== undefined && { jobResources: config.jobResources }),
    ...(config.trial !== undefined && { trial: config.trial }),
    ...(COMPARING.test(step) && comparingInput(config.inventory)),
    // Left out for migrate, as it was before there were other paths: every finished step of an older stack would run
    // again.
    ...(path !== "migrate" && { path }),
    ...(config.snapshot !== undefined && { snapshot: config.snapshot }),
    ...(config.reseed !== undefined && { reseed: config.reseed }),
    ...(config.tls !== undefined && { tls: config.tls }),
    ...((WITH_GIT.includes(stage) || step === "git-keys") && config.git !== undefined && { git: config.git }),
    ...(stage === "land" && config.valuesFile !== undefined && { valuesFile: config.valuesFile }),
    ...((step === "stop" || stage === "land") && raftTiming(config.performanceMultiplier)),
    ...(stage === "rollback" && typeof config.rollback === "string" && { way: config.rollback }),
    // Its process goes on until the server serves again, and may repeat the trial.
    ...(step === "rollback-stop" &&
      config.rollback === "keep-writes" && { withNext: true, ...comparingInput(config.inventory) }),
    ...(stage === "cleanup" && config.cleanup !== undefined && { cleanup: config.cleanup }),
    ...(stage === "harden" && config.harden !== undefined && { harden: config.harden }),
    ...((step === "talos-firewall" || stage === "land") &&
      config.talos !== undefined && { talos: config.talos }),
    ...(step === "stop" &&
      config.waivers.some(({ check }) => check === NEXT_POD_CHECK) && { nextPodWaived: true }),
    ...(step === "backup-file" && { file: config.backup?.file }),
    ...(step === "snapshot-drill" && { file: config.backup?.snapshotFile }),
    ...(step === "external-secrets" && { externalSecrets: config.externalSecrets }),
  };
}

function comparingInput({
  namesFile,
  accepted,
}: MigrationConfig["inventory"]): Pick<StepInput, "namesFile" | "accepted"> {
  return { ...(namesFile !== undefined && { namesFile }), ...(accepted.length > 0 && { accepted }) };
}

/** @throws Error that says what a step run by hand needs. */
export function readStepInput(environment: NodeJS.ProcessEnv): StepInput {
  const text = environment[STEP_INPUT];
  if (text === undefined) {
    throw new Error(
      `${STEP_INPUT} is not set; a step gets its values from it as JSON (see ${docsPath("steps.md")})`,
    );
  }
  return schema.parse(JSON.parse(text));
}
