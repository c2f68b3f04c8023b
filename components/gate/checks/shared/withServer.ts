import { unread, type Judgement } from "../check.ts";
import { server0 } from "../../derived/progress.ts";
import type { NodeStatus } from "../../read/server/readOpenBao.ts";
import type { ClusterState } from "../../read/clusterState.ts";

/**
 * Calls `judge` with the seal status of the first server. If that server did not answer, returns an unknown
 * result.
 */
export function withServer(
  state: ClusterState,
  expected: string,
  judge: (seal: NodeStatus["seal"]) => Judgement,
): Judgement {
  const status = server0(state);
  return status === undefined ? unread("the first server gave no answer", expected) : judge(status.seal);
}
