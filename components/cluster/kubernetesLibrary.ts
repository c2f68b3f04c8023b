import type { RequestOptions } from "node:https";
import { impersonationHeaders } from "./impersonation";
import * as library from "./kubernetesExports";

/** The `cluster` section of a kubeconfig, exactly as it is in the file. */
export interface WrittenCluster extends Record<string, unknown> {
  readonly extensions?: readonly { readonly name?: string; readonly extension?: unknown }[] | null;
}

export class KubeConfig extends library.KubeConfig {
  /**
   * The clusters as they are in the kubeconfig files, by name. The library's own copy lacks the fields for
   * credential plugins.
   */
  writtenClusters: ReadonlyMap<string, WrittenCluster> = new Map();

  /**
   * The users as they are in the kubeconfig files, by name. Of the impersonation fields, the library's own
   * copy keeps only the user name.
   */
  writtenUsers: ReadonlyMap<string, unknown> = new Map();

  /**
   * Adds the same TLS trust and impersonation headers that kubectl, Helm and the Pulumi provider use. This
   * applies to API requests and to port-forwards.
   */
  override async applyToHTTPSOptions(options: RequestOptions): Promise<void> {
    await super.applyToHTTPSOptions(options);
    // Trust the cluster's CA even if it is an intermediate CA.
    options.allowPartialTrustChain = true;
    const user = this.writtenUsers.get(this.getCurrentUser()?.name ?? "");
    options.headers = { ...options.headers, ...impersonationHeaders(user) };
  }
}

export { findHomeDir, PortForward } from "./kubernetesExports";
