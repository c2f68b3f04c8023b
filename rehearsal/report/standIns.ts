import { deliveryInfo } from "../../components/release/deliveryInfo";
import type { RehearsalOptions } from "../options/options";
import type { CommandPlugin } from "../tools/pluginHome";

/** What a run was made with. */
export interface UsedParts {
  readonly options: Pick<RehearsalOptions, "delivery" | "flux" | "context">;
  readonly commandPlugin: CommandPlugin;
  /** Whether the stand-in applied the chart: a cluster of the user's own can have the real helm-controller. */
  readonly helmController: boolean;
  /** Whether the cluster's own Argo CD applied it. @default false */
  readonly realArgoCd?: boolean;
  /** Whether the source was installed by the chart of this project. */
  readonly ownChart: boolean;
}

/** The parts of this run that were not the real ones, each with its place. */
export function standInsOf({
  options,
  commandPlugin,
  helmController,
  realArgoCd,
  ownChart,
}: UsedParts): string[] {
  const { hasHelmRelease, asksPeople } = deliveryInfo(options);
  const own = options.context !== undefined;
  const controller = helmController && hasHelmRelease;
  // Helm itself installs it from that folder, and --flux serves it; another real helm-controller takes the chart that Git names.
  const chart = ownChart && (controller || options.flux || !hasHelmRelease) && !(own && realArgoCd);
  const how =
    options.flux && controller ? " (from that folder: source-controller does not bring the chart)" : "";
  return [
    ...(commandPlugin === "real" ? [] : ["@pulumi/command plugin: rehearsal/standins/commandPlugin"]),
    ...(controller ? ["Flux helm-controller: rehearsal/standins/helmController"] : []),
    ...(asksPeople && !own && !realArgoCd ? ["Argo CD: rehearsal/standins/argoCd"] : []),
    ...(chart ? [`openbao chart: rehearsal/standins/chart${how}`] : []),
    ...(options.context === undefined
      ? [
          "NetworkPolicy: rehearsal/standins/networkPolicy",
          "volumes: rehearsal/standins/localPathProvisioner",
          "External Secrets operator: rehearsal/standins/externalSecrets",
          "definition of PrometheusRules: rehearsal/standins/prometheusOperator",
        ]
      : []),
  ];
}
