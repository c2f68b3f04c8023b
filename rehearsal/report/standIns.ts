import { TEST_BUILD_VERSION } from "../../components/run/evidence/testBuild.ts";
import type { ArgoCdKind } from "../argoCd/chartApplier.ts";
import type { RehearsalOptions } from "../options/options.ts";
import type { CommandPlugin } from "../tools/pluginHome.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";

/** The components with which a rehearsal ran. */
export interface UsedParts {
  readonly options: Pick<RehearsalOptions, "delivery" | "flux" | "context">;
  readonly commandPlugin: CommandPlugin;
  /** @default "real" */
  readonly kubernetesPlugin?: "real" | "stand-in";
  /**
   * Whether the stand-in for helm-controller applied the chart. A user's own cluster may have the real
   * controller.
   */
  readonly helmController: boolean;
  /** The Argo CD that applied the chart. @default none */
  readonly argoCd?: ArgoCdKind | undefined;
  /** Whether the source was installed from this project's stand-in chart. */
  readonly ownChart: boolean;
  /** The version of OpenBao that was migrated. */
  readonly openbao: string;
}

/**
 * Lists the components that this run replaced with stand-ins (this project's simplified substitutes), each
 * with the folder of its stand-in.
 */
export function standInsOf({
  options,
  commandPlugin,
  kubernetesPlugin,
  helmController,
  argoCd,
  ownChart,
  openbao,
}: UsedParts): string[] {
  const hasHelmRelease = usesDelivery("flux", options);
  const controller = helmController && hasHelmRelease;
  // The stand-in chart is used by the stand-in controller, by plain Helm, and with --flux, which serves it. A
  // real helm-controller in the user's cluster installs the chart that Git names instead.
  const chart = ownChart && (controller || options.flux || !hasHelmRelease) && argoCd !== "cluster";
  const how =
    options.flux && controller ? " (from that folder: source-controller does not bring the chart)" : "";
  return [
    ...(openbao === TEST_BUILD_VERSION
      ? [`OpenBao 2.7: the test build ${openbao}, from rehearsal/tools/go/openbao-2.7`]
      : []),
    ...(commandPlugin === "real" ? [] : ["@pulumi/command plugin: rehearsal/standins/commandPlugin"]),
    ...(kubernetesPlugin === "stand-in"
      ? ["@pulumi/kubernetes plugin: rehearsal/tools/go/provider-kubernetes (an older release)"]
      : []),
    ...(controller ? ["Flux helm-controller: rehearsal/standins/helmController"] : []),
    ...(argoCd === "stand-in" ? ["Argo CD: rehearsal/standins/argoCd"] : []),
    ...(argoCd === "real" ? ["definitions of Argo CD's resources: rehearsal/standins/argoCd"] : []),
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
