import type { Input } from "@pulumi/pulumi";
import { listAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { setsNodeId } from "../../cluster/readWorkload.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { MigrationMethod } from "../../config/migrationMethod.ts";
import { deliveryInfo } from "../deliveryInfo.ts";
import type { ReleaseName } from "../release.ts";
import { raftValues } from "../../chart/modes.ts";
import type { HelmValues } from "../../chart/values.ts";

/**
 * Returns the layer of Helm values that switches the chart to Raft. With Flux, the layer omits the replica
 * count: step flip sets it to 1 and another layer raises it later, and a field can have only one manager.
 * Without Flux, later layers simply override earlier layers, so the count is included.
 * @param setNodeId the result of `readSetNodeId`
 */
export function raftLayer(
  raftConfig: Input<string | object>,
  delivery?: ReleaseName["delivery"],
  setNodeId = true,
): HelmValues {
  const replicas = deliveryInfo({ delivery }).patched === undefined ? 1 : undefined;
  return raftValues(raftConfig, replicas, setNodeId);
}

/**
 * Returns whether the nodes get their pods' names as their ids. A Raft node that exists already could no longer lead with
 * another id, so its pod decides. Its Helm values cannot, because the chart ignores that value until they select Raft.
 */
export async function readSetNodeId(
  kube: KubeReader,
  { namespace, release }: Pick<ReleaseName, "namespace" | "release">,
  { keepsStore }: Pick<MigrationMethod, "keepsStore">,
): Promise<boolean> {
  if (!keepsStore) return true;
  const set = await kube.get(`${statefulSetsPath(namespace)}/${release}`);
  return setsNodeId(serverContainer(listAt(set, "spec", "template", "spec", "containers")));
}
