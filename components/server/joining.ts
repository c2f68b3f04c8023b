import { sealStatusIfUp, type SealStatus } from "../openbao/openBaoStatus";
import { unsealMethodOf, type UnsealMethod } from "../openbao/keys/unsealMethod";
import { Refused, type StepContext } from "../run/step";
import { untilServer, withLogLine } from "./crashLog";
import { opensByItself } from "./unseal/doubleUnseal";
import { readUnsealMethod, ensureUnsealed } from "./unseal/unseal";
import { JOINING_SECONDS } from "./unseal/giveKey";
import { SILENT_WITHOUT_KEY } from "./serverState";

/**
 * Waits until a Raft node has joined, and unseals it where its own hook does not.
 * @param hookSeconds how long its hook may take; 0 for an only node, which a second key does no harm. @default 10
 * @returns true if this program gave it the key
 */
export async function joinPod(ctx: StepContext, pod: string, hookSeconds?: number): Promise<boolean> {
  const what = `${pod} to join (initialized: true)`;
  const silent = silenceOf(ctx, pod, await readUnsealMethod(ctx));
  const look = () => joinedStatus(ctx, pod, silent);
  const joined = await untilServer(ctx, pod, what, ctx.input.podTimeoutSeconds, look).catch(
    async (error: unknown) => {
      throw await withLogLine(ctx, pod, error, notJoined(ctx));
    },
  );
  if (!joined.sealed) return false;
  // People, and a server that opens itself, are waited for all the same.
  const isGivenKey = unsealMethodOf(ctx.input.unseal, joined) === "secret";
  // No hook changes a seal.
  if (isGivenKey && joined.migrating !== true && (await opensByItself(ctx, pod, hookSeconds))) return false;
  // A wrong key would wedge a follower that holds a challenge; the tested one has just opened the leader.
  await ensureUnsealed(ctx, pod, joined, { againAfter: JOINING_SECONDS }).catch(async (error: unknown) => {
    throw await withLogLine(ctx, pod, error, /failed to send answer to raft leader/);
  });
  return isGivenKey;
}

/** What a node logs when the first server does not answer it. It asks the others too, and they are not there yet. */
function notJoined({ input }: StepContext): RegExp {
  return new RegExp(
    `failed to get raft challenge.*//${input.release}-0\\.|failed to send answer to raft leader`,
  );
}

/** What may be wrong with a node that gives no answer: one that opens itself has no key to be wrong. */
function silenceOf(
  { input: { namespace, keySecret } }: StepContext,
  pod: string,
  unsealMethod: UnsealMethod,
): string {
  if (unsealMethod === "itself") return SILENT_WITHOUT_KEY;
  const right = unsealMethod === "secret" ? `put the right key into Secret "${keySecret.name}", then ` : "";
  return `no answer. If the node got a wrong key while it joined, it answers only after its pod was deleted: ${right}kubectl -n ${namespace} delete pod ${pod}`;
}

async function joinedStatus(
  ctx: StepContext,
  pod: string,
  silent: string,
): Promise<{ value: SealStatus } | { seen: string }> {
  const status = await sealStatusIfUp(ctx.bao(pod));
  if (status === undefined) return { seen: silent };
  if (status.storageType !== "raft") {
    throw new Refused(`${pod} runs on storage "${status.storageType}", expected "raft"`, "I4");
  }
  if (status.initialized) return { value: status };
  return {
    seen: "not initialised, because the leader has not answered its request to join. Check that the cluster's DNS answers and that ports 8200 and 8201 are open both ways",
  };
}
