import { KubeError } from "../../cluster/kubeClient";
import { rights } from "../../cluster/right";
import { appliedByFlux, type DeliveryFacts } from "../deliveryFacts";
import { heldPath } from "../helm/heldRelease";
import { TOOL_READS } from "../helm/helmRights";
import { liveRelease } from "./liveRelease";

/** Argo CD, k3s' HelmChart, Terraform, a chart of one's own, `kubectl apply`: whoever it is goes on doing so. */
export const externalFacts: DeliveryFacts = {
  who: "another tool",
  kind: "server",
  applyValues: "Apply the values with the tool that deploys the chart.",
  rehearsedAs: ", delivered by another tool",
  hasHelmRelease: false,
  runsHelm: false,
  asksPeople: true,
  rights: [
    ...rights("network", "get list", "secrets"),
    ...rights("cutover", "watch patch", "secrets"),
    ...rights("cutover", "delete", "configmaps"),
    ...rights("cutover", "patch", "statefulsets", "apps"),
  ],
  reads: TOOL_READS,
  // The values are where that tool takes them from before the server is moved.
  pullRequest: { why: [], merge: () => [] },

  path: ({ namespace }) => heldPath(namespace),
  find: liveRelease,
  async read(kube, name) {
    const found = await liveRelease(kube, name);
    if (found !== undefined) return found;
    const { release, namespace } = name;
    throw new KubeError(
      `namespace "${namespace}" has no StatefulSet "${release}" with a ConfigMap "${release}-config"`,
      404,
      "NotFound",
    );
  },
  isApplied: () => true,

  fits({ flux, tool, helm }) {
    if (flux !== undefined) return appliedByFlux(flux);
    return { fits: true, found: tool ?? (helm && `Helm, ${helm}`) ?? "no known tool" };
  },

  reapply: () => "Apply the chart once more with your tool.",
};
