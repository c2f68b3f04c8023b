// Decides which failures a rehearsal can cause, and for which of them it promises clients a limit.
import type { V1PodSpec } from "@kubernetes/client-node";
import { at } from "../../components/cluster/fields.ts";
import { readinessRejectsSealed } from "../../components/cluster/readinessProbe.ts";
import { serverContainer } from "../../components/cluster/serverContainer.ts";
import { SERVICE_VALUES } from "../../components/release/values/serviceValues.ts";
import { nodeLayouts } from "../cluster/layout.ts";
import type { FailureName } from "../options/failures.ts";
import { includesStage } from "../options/lastStage.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { isAutoUnseal } from "../options/seal.ts";
import { FAILURE_KINDS } from "./failures.ts";

/** Returns the reason why this rehearsal does not cause the failure, or undefined if it does. */
export function whyNotCaused(
  name: FailureName,
  options: RehearsalOptions,
  pod: V1PodSpec | undefined,
): string | undefined {
  const ofNode = FAILURE_KINDS[name].ofNode === true;
  const reasons: readonly (readonly [applies: boolean, reason: string])[] = [
    [!includesStage(options, "land"), "the rehearsal ended before stage land"],
    [options.replicas === 1, "a single server cannot survive a failure"],
    [
      ofNode && options.context !== undefined,
      "the rehearsal disturbs only the nodes of the cluster that it builds itself, not those of kind or of your own cluster",
    ],
    [ofNode && options.replicas > nodeLayouts().length, "several servers share a node"],
    [
      name === "sealed-follower" && isAutoUnseal(options.seal),
      "with auto-unseal, a restarted server does not stay sealed",
    ],
    [
      name === "frozen-leader" && serverContainer(pod?.containers)?.readinessProbe === undefined,
      "without a readiness probe, Kubernetes never notices a frozen server",
    ],
    [!options.failures.includes(name), "add --failures all"],
  ];
  return reasons.find(([applies]) => applies)?.[1];
}

/**
 * Returns the reason why failed requests are only counted, or undefined if the limit applies. It judges by
 * the user's Helm values and not by the Services, so that a value which the program failed to apply is no excuse.
 */
export function whyNoLimit(
  name: FailureName,
  pod: V1PodSpec | undefined,
  ownValues: object,
): string | undefined {
  const own = SERVICE_VALUES.filter((path) => at(ownValues, ...path.split(".")) === true);
  if (own.length > 0) return `your Helm values set ${own.join(" and ")} to true`;
  // During the other failures, the server starts again and is sealed at first.
  const staysUnsealed = name === "frozen-leader" || name === "lost-node";
  return staysUnsealed || readinessRejectsSealed(pod)
    ? undefined
    : "the readiness probe lets a sealed server count as ready";
}
