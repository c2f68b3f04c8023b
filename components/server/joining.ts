import { runsOwnCode } from "../cluster/serverContainer.ts";
import { sealStatusIfUp, type SealStatus } from "../openbao/openBaoStatus.ts";
import { unsealMethodOf, type UnsealMethod } from "../openbao/keys/unsealMethod.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { untilServer, quoteLogOnTimeout } from "./crashLog.ts";
import { isUnsealedByHook } from "./unseal/doubleUnseal.ts";
import { readUnsealMethod, ensureUnsealed } from "./unseal/unseal.ts";
import { JOINING_SECONDS } from "./unseal/giveKey.ts";
import { NO_ANSWER_WITH_AUTO_UNSEAL } from "./serverWaits.ts";
import { assertNotStuck, explainingStuck } from "./stuckFollower.ts";
import { kubectl } from "../config/commands.ts";
import { adviseOnTimeout } from "../run/until.ts";
import type { Remedy } from "../config/remedy.ts";
import { keyPlace, addRightKey } from "../openbao/keys/keySource.ts";
import { findPod } from "./serverPods.ts";

const NO_ANSWER = "no answer";

/**
 * Waits until a node has joined the Raft cluster, and unseals it unless its postStart hook does.
 * @param hookSeconds how long to wait for the hook to unseal the node. Pass 0 for a single node, where
 * sending the key twice is harmless. @default 10, or 0 if the pod has nothing that could unseal it
 * @returns true if this program sent the unseal key to the node
 * @throws StuckFollower, or KubeError with reason Timeout
 */
export function joinPod(ctx: StepContext, pod: string, hookSeconds?: number): Promise<boolean> {
  return explainingStuck(ctx, pod, () => joinAndUnseal(ctx, pod, hookSeconds));
}

async function joinAndUnseal(ctx: StepContext, pod: string, hookSeconds?: number): Promise<boolean> {
  const what = `${pod} to join (initialized: true)`;
  const unsealMethod = await readUnsealMethod(ctx);
  let isSilent = false;
  const poll = async () => {
    const found = await joinedStatus(
      ctx,
      pod,
      unsealMethod === "itself" ? NO_ANSWER_WITH_AUTO_UNSEAL : NO_ANSWER,
    );
    isSilent = "seen" in found && found.seen === NO_ANSWER;
    return found;
  };
  const joined = await untilServer(ctx, pod, what, ctx.input.podTimeoutSeconds, poll)
    .catch((error: unknown) => adviseOnTimeout(isSilent ? wrongKeyRemedy(ctx, pod, unsealMethod) : [])(error))
    .catch(quoteLogOnTimeout(ctx, pod, joinFailurePattern(ctx)));
  if (!joined.sealed) return false;
  // This program sends the key only if the key Secret is the unseal method. With key holders or auto-unseal,
  // `ensureUnsealed` only waits.
  const isGivenKey = unsealMethodOf(ctx.input.unseal, joined) === "secret";
  // Do not wait for the postStart hook during a seal migration, because a hook does not unseal with the
  // migrate option.
  if (isGivenKey && joined.migrating !== true) {
    const seconds = hookSeconds ?? ((await mayUnsealItself(ctx, pod)) ? undefined : 0);
    if (await isUnsealedByHook(ctx, pod, seconds)) return false;
  }
  // A wrong key would hang a follower that has a pending Raft join challenge. This sends the tested key,
  // which has just unsealed the leader.
  await ensureUnsealed(ctx, pod, joined, { againAfter: JOINING_SECONDS }).catch(
    quoteLogOnTimeout(ctx, pod, /failed to send answer to raft leader/),
  );
  return isGivenKey;
}

/** Reads the pod itself and not its template, because a webhook may have injected a sidecar. */
export async function mayUnsealItself(ctx: StepContext, name: string): Promise<boolean> {
  const pod = await findPod(ctx, name);
  return pod === undefined || runsOwnCode(pod.spec);
}

/**
 * Returns a pattern for the log line of a node that fails to join through the first server. Failures to reach
 * the other servers are not matched, because those may not exist yet.
 */
function joinFailurePattern({ input }: StepContext): RegExp {
  return new RegExp(
    `failed to get raft challenge.*//${input.release}-0\\.|failed to send answer to raft leader`,
  );
}

/**
 * Returns the remedy for a joining node that does not respond and does not use auto-unseal: it may have
 * received a wrong key.
 */
function wrongKeyRemedy({ input }: StepContext, pod: string, unsealMethod: UnsealMethod): Remedy {
  return [
    "If the node got a wrong key while it joined, it answers only after a restart.",
    unsealMethod === "secret"
      ? `The key in ${keyPlace(input)} may be wrong. ${addRightKey(input)}. Then restart the node:`
      : "Restart the node:",
    kubectl(["delete", "pod", pod]),
  ];
}

async function joinedStatus(
  ctx: StepContext,
  pod: string,
  noAnswerText: string,
): Promise<{ value: SealStatus } | { seen: string }> {
  const status = await sealStatusIfUp(ctx.bao(pod));
  if (status === undefined) {
    await assertNotStuck(ctx, pod);
    return { seen: noAnswerText };
  }
  if (status.storageType !== "raft") {
    throw new Refused(`${pod} runs on storage "${status.storageType}", expected "raft"`, "I4");
  }
  if (status.initialized) return { value: status };
  return {
    seen: "not initialised, because the leader has not answered its request to join. Check that the cluster's DNS answers and that ports 8200 and 8201 are open both ways",
  };
}
