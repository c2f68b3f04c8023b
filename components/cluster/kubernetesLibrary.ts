import * as library from "@kubernetes/client-node";
import type { RequestOptions } from "node:https";
import { impersonationHeaders } from "./impersonation";

/** `cluster` of a kubeconfig, as it is written. */
export interface WrittenCluster extends Record<string, unknown> {
  readonly extensions?: readonly { readonly name?: string; readonly extension?: unknown }[] | null;
}

export class KubeConfig extends library.KubeConfig {
  /** The clusters as the files have them, by name: the library drops what is meant for credential plugins. */
  writtenClusters: ReadonlyMap<string, WrittenCluster> = new Map();

  /** The users as the files have them, by name: of whom one acts as, the library keeps only the name. */
  writtenUsers: ReadonlyMap<string, unknown> = new Map();

  /** For requests and port-forwards alike, as kubectl, Helm and the Pulumi provider send them. */
  override async applyToHTTPSOptions(options: RequestOptions): Promise<void> {
    await super.applyToHTTPSOptions(options);
    // The cluster's CA is trusted also if another CA has signed it.
    options.allowPartialTrustChain = true;
    const user = this.writtenUsers.get(this.getCurrentUser()?.name ?? "");
    options.headers = { ...options.headers, ...impersonationHeaders(user) };
  }
}

export { findHomeDir, PortForward } from "@kubernetes/client-node";
