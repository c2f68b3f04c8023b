import type { Input } from "@pulumi/pulumi";
import { deliveryInfo } from "../deliveryInfo";
import type { ReleaseName } from "../release";
import { raftValues } from "../../chart/modes";
import { type HelmValues } from "../../chart/values";

/**
 * Returns the layer of Helm values that switches the chart to Raft. With Flux, the layer omits the replica
 * count: step flip sets it to 1 and another layer raises it later, and a field can have only one manager.
 * Without Flux, later layers simply override earlier layers, so the count is included.
 * @param keepsNodeId true if the server is a Raft node already
 */
export function raftLayer(
  raftConfig: Input<string | object>,
  delivery?: ReleaseName["delivery"],
  keepsNodeId = false,
): HelmValues {
  const replicas = deliveryInfo({ delivery }).patched === undefined ? 1 : undefined;
  return raftValues(raftConfig, replicas, keepsNodeId);
}
