import type { MigrationConfig } from "../../config/configSchema.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { Observed } from "./observed.ts";

/**
 * The context that each reader of the cluster gets: the config, the timeouts, and `read`, which runs one
 * group of requests with a timeout.
 */
export interface Reader {
  readonly config: MigrationConfig;
  readonly timeoutMs: number;
  /** How long a read is repeated while a server refuses the connection, or while an election is under way. */
  readonly retryMs: number;
  /**
   * Runs a group of requests, and returns its result or the reason for its failure.
   * @param boundMs the timeout for a group that is known to take longer. By default it is `timeoutMs`.
   */
  read<T>(what: string, read: (kube: KubeReader) => Promise<T>, boundMs?: number): Promise<Observed<T>>;
}

/**
 * The timeout for a read that runs Helm, as a multiple of the normal read timeout. Helm has to render the
 * chart and query the API server.
 */
export const HELM_TIMEOUT_FACTOR = 12;
