// Checks the address under which Raft knows the first server. Reading it needs a token.
import { isAt, peerOf, raftPeers, type RaftPeer } from "../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { headlessService } from "../chart/objects.ts";
import { resultOf } from "../run/state/readState.ts";

/**
 * Returns the Raft peers.
 * @throws Refused if followers could not reach openbao-0 at its Raft address (I15)
 */
export async function checkFirstPeer(ctx: StepContext): Promise<RaftPeer[]> {
  const pod = `${ctx.input.release}-0`;
  const peers = await raftPeers(ctx.bao(pod), await ctx.token());
  const own = peerOf(peers, pod) ?? peers[0];
  if (own !== undefined && isAt(own, pod)) return peers;
  throw new Refused(
    `the Raft peer is ${own?.nodeId ?? "none"} at ${own?.address ?? "?"}, expected one at ${pod}.${headlessService(ctx.input.release)}:8201: followers could not reach it`,
    "I15",
  );
}

/** Makes that check now, if step unseal-0 had no token for it. */
export async function checkPostponedPeer(ctx: StepContext): Promise<void> {
  if ((await resultOf(ctx, "unseal-0"))?.observed.peersUnchecked === true) await checkFirstPeer(ctx);
}
