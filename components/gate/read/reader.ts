import type { MigrationConfig } from "../../config/configSchema";
import type { KubeClient } from "../../cluster/kubeClient";
import type { Observed } from "./observed";

/** What each reader needs: the client, the names, and `read`, which bounds one group of requests. */
export interface Reader {
  readonly config: MigrationConfig;
  readonly timeoutMs: number;
  /** How long a read is repeated while a server refuses the connection, or while an election is under way. */
  readonly retryMs: number;
  /** @param boundMs of a group that is known to take longer. @default timeoutMs */
  read<T>(what: string, read: (kube: KubeClient) => Promise<T>, boundMs?: number): Promise<Observed<T>>;
}

/** How many times the usual bound a group has that runs Helm: it renders the chart and asks the API server. */
export const HELM_LOOKS = 12;
