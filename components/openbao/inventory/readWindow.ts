// Decides how many requests an inventory has in flight. From a distant machine, most of them are on the network
// at any moment, so more are needed to give the server as much work as a near machine does.
import type { V1Pod } from "@kubernetes/client-node";
import { bytesOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import { MAX_PORT_FORWARDS } from "../../cluster/podSocket.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";

/** The number of requests on which the server should work at a time. */
const AT_SERVER = 8;
/** A shorter round trip cannot be told apart from the time that the API server itself needs. */
const NEAR_MS = 15;
/** If the server stalls, all requests in flight pile up there. Each must have this much of its memory limit. */
const BYTES_FOR_A_REQUEST = 8 * 1024 ** 2;

export class ReadWindow {
  /** The number of requests that may be in flight now. */
  parallel = AT_SERVER;
  private readonly largest: number;
  private roundTripMs: number;

  constructor(roundTripMs = 0, memoryLimitBytes = Infinity) {
    this.roundTripMs = roundTripMs;
    this.largest = Math.min(MAX_PORT_FORWARDS, Math.floor(memoryLimitBytes / BYTES_FOR_A_REQUEST));
  }

  /** Adapts the window to the duration of a request. Whatever exceeds the round trip was spent at the server. */
  record(durationMs: number): void {
    // Through a proxy, requests to the API server include a handshake, and so overstate the round trip.
    this.roundTripMs = Math.min(this.roundTripMs, durationMs);
    const hasRoom = this.parallel * (durationMs - this.roundTripMs) < AT_SERVER * durationMs;
    this.parallel = Math.max(AT_SERVER, Math.min(this.largest, this.parallel + (hasRoom ? 1 : -1)));
  }
}

/** Returns the window for reading the server in `pod` from this machine. */
export async function windowFor(kube: KubeReader, namespace: string, pod: string): Promise<ReadWindow> {
  if ((kube.roundTripMs ?? 0) < NEAR_MS) return new ReadWindow();
  const object = await kube.find<V1Pod & KubeObject>(`${podsPath(namespace)}/${pod}`);
  const limit = serverContainer(object?.spec?.containers)?.resources?.limits?.["memory"];
  return new ReadWindow(kube.roundTripMs, limit === undefined ? Infinity : (bytesOf(limit) ?? 0));
}
