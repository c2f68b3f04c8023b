import type { Agent, RequestOptions } from "node:https";
import { isIP } from "node:net";
import { impersonationHeaders } from "./impersonation.ts";
import * as library from "./kubernetesExports.ts";
import { addressCheck, type ApiRequestOptions } from "./link/apiAgent.ts";
import { readTrustedCertificates } from "./systemTrust.ts";

/** The `cluster` section of a kubeconfig, exactly as it is in the file. */
export interface WrittenCluster extends Record<string, unknown> {
  readonly extensions?: readonly { readonly name?: string; readonly extension?: unknown }[] | null;
}

/** The library's interface for adding a user's credentials to a request. */
export type Authenticator = Parameters<library.KubeConfig["addAuthenticator"]>[0];

/** The `status` of the ExecCredential that a plugin prints. */
export interface Credential {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string | null;
}

/** Keeps the credentials of the kubeconfig's plugins. */
export interface PluginAuthenticator extends Authenticator {
  credentialOf(user: User): Promise<Credential>;
  /** Runs the user's plugin, if there is one. Returns its error if it fails, and then keeps the old credential. */
  renew(user: User | null): Promise<Error | undefined>;
  forgetCredentials(): void;
}

export type User = Parameters<Authenticator["isAuthProvider"]>[0];

export class KubeConfig extends library.KubeConfig {
  /** Runs the credential plugins of the kubeconfig's users, in place of the library (credentialPlugin.ts). */
  pluginAuthenticator: PluginAuthenticator | undefined;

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

  private trustedCertificates: string[] | undefined;

  /**
   * Adds the same TLS trust and impersonation headers that kubectl, Helm and the Pulumi provider use. This
   * applies to API requests and to port-forwards.
   */
  override async applyToHTTPSOptions(options: RequestOptions): Promise<void> {
    const {
      server = "",
      proxyUrl = "",
      caData,
      caFile,
      skipTLSVerify,
      tlsServerName = "",
    } = this.getCurrentCluster() ?? {};
    const trusted = (): string[] => (this.trustedCertificates ??= readTrustedCertificates());
    if (/^https:/i.test(server) && !caData && !caFile && !skipTLSVerify) options.ca = trusted();
    await this.forOneRequest().applyToHTTPSOptions(options);
    // Trust the cluster's CA even if it is an intermediate CA.
    options.allowPartialTrustChain = true;
    if (isIP(tlsServerName) !== 0) expectAddress(options, tlsServerName);
    if (/^https:/i.test(proxyUrl))
      verifyProxy(options, new URL(proxyUrl), [...new Set([trusted(), options.ca ?? []].flat())]);
    const user = this.writtenUsers.get(this.getCurrentUser()?.name ?? "");
    options.headers = { ...options.headers, ...impersonationHeaders(user) };
  }

  /** The library's generated API clients call this method instead of `applyToHTTPSOptions`. */
  override applySecurityAuthentication(
    context: Parameters<library.KubeConfig["applySecurityAuthentication"]>[0],
  ): Promise<void> {
    return this.forOneRequest().applySecurityAuthentication(context);
  }

  /**
   * Returns a new config with only the current cluster and user. The library keeps one agent for each config, and with it
   * the first client certificate and timeout, so a renewed certificate would never reach a proxy.
   */
  private forOneRequest(): library.KubeConfig {
    const [cluster, user, authenticator] = [
      this.getCurrentCluster(),
      this.getCurrentUser(),
      this.pluginAuthenticator,
    ];
    const config = new library.KubeConfig();
    if (!cluster) return config;
    if (!user || !authenticator?.isAuthProvider(user)) {
      config.loadFromClusterAndUser(cluster, user ?? { name: "" });
      return config;
    }
    // The library asks an added authenticator only about users that none of its own accepts.
    config.loadFromClusterAndUser(cluster, { ...user, exec: undefined, authProvider: undefined });
    config.addAuthenticator({
      isAuthProvider: () => true,
      applyAuthentication: (_user, options) => authenticator.applyAuthentication(user, options),
    });
    return config;
  }
}

/** Makes the library's agent, or an `ApiAgent` that replaces it, look for this IP address in the server's certificate. */
function expectAddress(options: ApiRequestOptions, address: string): void {
  Object.assign((options.agent as Agent).options, addressCheck(address));
  options.servername = "";
  options.expectedAddress = address;
}

/** Sets the options of the library's agent (hpagent) for its TLS connection to the proxy itself. */
function verifyProxy({ agent }: RequestOptions, proxy: URL, ca: readonly unknown[]): void {
  const { protocol, port, username, password } = proxy;
  const hostname = proxy.hostname.replace(/^\[|\]$/g, "");
  Object.assign(agent ?? {}, {
    // The agent sends this host name as the TLS server name, which must not be an IP address.
    proxy: { protocol, port, username, password, hostname: isIP(hostname) === 0 ? hostname : "" },
    proxyRequestOptions: { hostname, ca, allowPartialTrustChain: true },
  });
}

export { Exec, PortForward } from "./kubernetesExports.ts";
