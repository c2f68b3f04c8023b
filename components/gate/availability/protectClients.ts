// The change of the Helm values that keeps clients away from servers that cannot answer.
import { pathRejectingSealed } from "../../cluster/readinessProbe.ts";
import type { StatefulSetView } from "../../cluster/readWorkload.ts";
import { docsPath, own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { snippetOf, type RemedyPart } from "../../config/remedy.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { ownValues } from "../../release/release.ts";
import { mergedChanges } from "../../release/values/mergeValues.ts";
import { serviceLayer, servicesOf } from "../../release/values/serviceValues.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { neededServices, servicesOfUnsealers, type UnsealerFacts } from "../derived/unsealers.ts";
import type { ClientService } from "./clientServices.ts";
import { helmValues, VALUES } from "../../chart/values.ts";
import { toYaml } from "../../text/toYaml.ts";

/**
 * Returns the remedy for unprotected Services. It names no value while the change would cut an unsealer off.
 * @param hasLanded false if the cutover is still to come, and will replace the pod
 */
export function protectClients(
  services: readonly ClientService[],
  state: UnsealerFacts & Pick<ClusterState, "statefulSet">,
  config: MigrationConfig,
  hasLanded: boolean,
): RemedyPart[] {
  if (config.keepServices)
    return [
      `The config key keepServices says that sealed servers must stay in the Services. Remove it once every unsealer addresses each pod (${docsPath("unsealers.md")}). This command then prints the Helm values to set.`,
    ];
  const names = services.flatMap(({ publishedBy }) => publishedBy ?? []);
  const affected = [
    ...services.map(({ name }) => name),
    ...names.flatMap((one) => servicesOf(one, config.release)),
  ];
  if (servicesOfUnsealers(state, config).some((name) => affected.includes(name)))
    return [unsealerFirst(state, config)];
  const set = valueOr(state.statefulSet, undefined);
  const probe =
    set !== undefined && services.some((one) => one.trustsWeakProbe) ? probeValues(set) : undefined;
  const values = ownValues(config, mergedChanges(serviceLayer(names), probe ?? {}));
  const { applyValues, readsValues } = deliveryOf(config);
  const nesting = readsValues ? "" : " (below the chart's name, if it is a dependency of your own chart)";
  return [
    `If anything unseals OpenBao through a Service, first let it address each pod (${docsPath("unsealers.md")}). Then set these Helm values${nesting}, and keep all others${hasLanded ? ", including those of the migration" : ""}:`,
    snippetOf(toYaml(values)),
    // The chart renders no TCP probe, and its only exec probe rejects a sealed server.
    ...(probe !== undefined && (set?.readiness === "tcp" || set?.readiness === "exec")
      ? ["Also remove the patch that replaces the chart's readiness probe."]
      : []),
    `${applyValues} That restarts no pod.`,
    ...(probe === undefined
      ? []
      : hasLanded
        ? ["Only new pods get the probe, so replace them in turn:", own("restart")]
        : [
            "The cutover gives the pod its new probe. Until then, check pod-revision reports the pending change.",
          ]),
  ];
}

function probeValues({ readiness, readinessPath, updateStrategy }: StatefulSetView): Record<string, unknown> {
  return helmValues({
    ...(readiness === "none" && { [VALUES.readinessEnabled]: true }),
    [VALUES.readinessPath]: pathRejectingSealed(readinessPath),
    // A rolling update would restart the servers, and Helm and Flux would then wait in vain for the sealed pods.
    ...(updateStrategy !== "OnDelete" && { [VALUES.updateStrategyType]: "OnDelete" }),
  });
}

function unsealerFirst({ unsealers }: Pick<ClusterState, "unsealers">, { release }: MigrationConfig): string {
  const workloads = (valueOr(unsealers, undefined)?.found ?? [])
    .filter((one) => neededServices(one, release).length > 0)
    .map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`);
  return workloads.length === 0
    ? "Change nothing yet: the search for workloads that unseal OpenBao through a Service has failed. Run this command again."
    : `Do not change the Services or the probe yet, because that could cut off the unsealer ${[...new Set(workloads)].join(", ")}. Let it address each pod (${docsPath("unsealers.md")}). This command then prints the Helm values to set.`;
}
