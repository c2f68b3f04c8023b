import { kubePermissions } from "../../cluster/permission.ts";
import { appliedByFlux, type DeliveryFacts } from "../deliveryFacts.ts";
import { TOOL_READS } from "../helm/helmPermissions.ts";
import { liveRelease, noServer } from "../liveRelease.ts";
import { pauseSecretPath } from "../pause/pauseSecret.ts";
import { GENERAL_ADVICE } from "../deliveryAdvice.ts";
import { argoPermissions } from "../argocd/argoPermissions.ts";

/**
 * The properties of delivery external, for a chart that is deployed by a k3s HelmChart, Terraform, the user's
 * own chart, `kubectl apply`, or an Argo CD Application for which delivery argocd is not used. That tool keeps
 * deploying the chart during and after the migration.
 */
export const externalFacts: DeliveryFacts = {
  who: "another tool",
  title: "another tool",
  kind: "server",
  applyValues: "Apply the values with the tool that deploys the chart.",
  rehearsedAs: ", delivered by another tool",
  advice: GENERAL_ADVICE,
  readsValues: false,
  userAppliesValues: true,
  permissions: [
    ...kubePermissions("network", "get list", "secrets"),
    ...kubePermissions("cutover", "watch patch", "secrets"),
    ...kubePermissions("cutover", "delete", "configmaps"),
    ...kubePermissions("cutover", "patch", "statefulsets", "apps"),
  ],
  reads: TOOL_READS,
  extraPermissions: argoPermissions,
  // No pull request text is needed, because the user has given the values to the tool before the data is
  // migrated.
  pullRequest: { why: [], merge: () => [] },

  path: ({ namespace }) => pauseSecretPath(namespace),
  find: liveRelease,
  read: async (kube, name) => (await liveRelease(kube, name)) ?? noServer(name),
  // The user's tool may install another chart. Step rollback-ask-values therefore checks what it has rendered.
  nextChart: (_kube, _name, { chart }) => Promise.resolve(chart),
  isApplied: () => true,

  fits({ flux, tool, helm }) {
    if (flux !== undefined) return appliedByFlux(flux);
    return { fits: true, found: tool ?? (helm && `Helm, ${helm}`) ?? "no known tool" };
  },

  reapply: () => "Apply the chart once more with your tool.",
};
