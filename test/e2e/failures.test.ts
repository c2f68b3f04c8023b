import { provesWay } from "../support/rehearsedRun";

const AFTER_NOT_READY =
  "no request failed that opened a new connection later than 10 s after Kubernetes marked the pod as not ready";

provesWay("with all five failures of a server after stage land", "--keys 20 --failures all", [
  "when a follower restarted and stayed sealed, no request failed",
  "when a follower's node was drained, no request failed",
  "when the leader was killed, no request failed later than 10 s after the kill",
  `when the leader's process froze, ${AFTER_NOT_READY}`,
  "when the leader's process froze, connected clients were served again within 30 s after the pod was deleted",
  `when the leader's node was cut off, ${AFTER_NOT_READY}`,
  "when the leader's node was cut off, connected clients were served again within 130 s after the node was back",
]);
