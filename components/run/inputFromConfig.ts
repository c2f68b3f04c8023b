// Builds a step's input from the config. Stacks store the input as JSON text, so even the order of its keys must stay as it is.
import type { MigrationConfig } from "../config/configSchema";
import { migrationMethod } from "../config/migrationMethod";
import { DEFAULT_UNSEAL_TIMEOUT_SECONDS } from "../config/keyConfig";
import { raftTiming } from "../config/raftClusterConfig";
import { inputFromPlan } from "./plan";
import { comparingInput, FOLLOWER_NODES_CHECK, successorInput, type WrittenInput } from "./stepInput";
import type { PlanStage } from "./stepRecord";
import { DEFAULT_DELIVERY } from "../config/deliveryConfig";

/**
 * Matches the ids of the steps that compare OpenBao's content, or a part of it. Step stop is included because it repeats the
 * trial migration if an earlier run did it.
 */
const COMPARING = /compare|-issuer$|^trial|^stop$|^rollback-trial$|^snapshot-/;

/** Matches the ids of the steps besides step stop that prove a server's next pod. */
const PROVING = /^(?:pause|roll|failover-drill|seal-migration|restart-.*|rollback-(?:begin|stop))$/;

/** Matches the ids of the steps that check whether an apply of the chart undoes an edit. */
const APPLYING = /^(?:pause|stop|ask-.*|(?:service|seal)-values|apply-replicas|rollback-(?:stop|one-node))$/;

/** The stages whose steps use the Git checkout. */
const WITH_GIT: readonly PlanStage[] = ["land", "rollback", "harden"];

/**
 * Builds the input of one step. A value that only some stages use is left out of the input of the other
 * stages, because Pulumi runs a finished step again whenever its input changes.
 */
export function stepInput(step: string, config: MigrationConfig, stage: PlanStage): WrittenInput {
  const path = migrationMethod(config).name;
  // Once step harden-shares has replaced the stored key with key shares, the key holders unseal the servers.
  // The config key `unseal` only describes the time before that step.
  const unseal = step === "restart-sealed" && config.harden?.shares !== undefined ? "people" : config.unseal;
  return {
    step,
    ...(config.context !== undefined && { context: config.context }),
    namespace: config.namespace,
    release: config.release,
    ...(config.delivery !== DEFAULT_DELIVERY && { delivery: config.delivery }),
    ...(config.helmRelease !== undefined && { helmRelease: config.helmRelease }),
    replicas: config.replicas,
    keySecret: config.keySecret,
    ...(unseal !== "secret" && { unseal }),
    ...(config.unsealTimeoutSeconds !== DEFAULT_UNSEAL_TIMEOUT_SECONDS && {
      unsealTimeoutSeconds: config.unsealTimeoutSeconds,
    }),
    ...(config.keyFile !== undefined && { keyFile: config.keyFile }),
    ...(config.tokenFile !== undefined && { tokenFile: config.tokenFile }),
    podTimeoutSeconds: config.podTimeoutSeconds,
    copyTimeoutSeconds: config.copyTimeoutSeconds,
    volatile: config.inventory.volatile,
    ...(config.jobImage !== undefined && { jobImage: config.jobImage }),
    ...(config.jobResources !== undefined && { jobResources: config.jobResources }),
    ...(config.trial !== undefined && { trial: config.trial }),
    ...(COMPARING.test(step) && comparingInput(config.inventory)),
    // The default path, migrate, is left out, because stacks of older releases stored no path. Adding it
    // would run all their finished steps again.
    ...(path !== "migrate" && { path }),
    ...(config.snapshot !== undefined && { snapshot: config.snapshot }),
    ...(config.reseed !== undefined && { reseed: config.reseed }),
    ...(config.tls !== undefined && { tls: config.tls }),
    ...(WITH_GIT.includes(stage) && config.git !== undefined && { git: config.git }),
    ...(stage === "land" && config.valuesFile !== undefined && { valuesFile: config.valuesFile }),
    ...(stage === "land" && raftTiming(config.performanceMultiplier)),
    ...(stage === "rollback" && typeof config.rollback === "string" && { way: config.rollback }),
    ...(stage === "cleanup" && config.cleanup !== undefined && { cleanup: config.cleanup }),
    ...(stage === "harden" && config.harden !== undefined && { harden: config.harden }),
    ...(stage === "land" && config.talos !== undefined && { talos: config.talos }),
    ...(APPLYING.test(step) && config.discardEdits.length > 0 && { discardEdits: config.discardEdits }),
    ...inputFromPlan(step, config),
    ...(PROVING.test(step) && successorInput(config)),
    ...(step === "pause" &&
      config.waivers.some(({ check }) => check === FOLLOWER_NODES_CHECK) && { followerNodesWaived: true }),
  };
}
