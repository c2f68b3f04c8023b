// A follower that was restarted before it had received `core/raft/tls` takes itself for the only node of a freshly migrated
// store. When it is unsealed it waits to be elected, and it holds OpenBao's state lock meanwhile, so it answers no request.
// It also rejects the leader's connections, so the wait never ends (startRaftBackend in vault/raft.go, 2.4.0 to 2.6.2).

const REJECTED_CONNECTION = /no TLS config found for ALPN.*raft_storage/g;
/** A healthy node may reject a connection or two in the moment in which Raft starts. */
const MIN_REJECTIONS = 5;

/** Whether the log of a server that does not answer shows this state. The log is that of one container, from its start. */
export function logShowsStuckFollower(log: string): boolean {
  // The second line is logged by a node that joins for the first time, and which still has to receive its data.
  if (/vault is unsealed|waiting for raft retry join process/.test(log)) return false;
  const created = log.lastIndexOf("creating Raft");
  const started = created < 0 ? 0 : log.indexOf("entering follower state", created);
  if (started < 0) return false;
  const since = log.slice(started);
  // A node that the leader has removed gets no connections to reject.
  if (created >= 0 && since.includes("not part of stable configuration")) return true;
  return (since.match(REJECTED_CONNECTION) ?? []).length >= MIN_REJECTIONS;
}
