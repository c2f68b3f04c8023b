// Ends a postStart hook that keeps a deleted pod from stopping. The kubelet does nothing else for a pod while it waits
// for that hook, not even after the grace period (kubernetes/kubernetes#116032). A deletion by force would remove only
// the pod's object: the server would keep running on its volume. The Roles do not allow a command in a pod,
// so a user who has only them is shown the command.
import type { V1Pod } from "@kubernetes/client-node";
import { nameOf } from "../cluster/fields.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import { podsPath } from "../cluster/paths.ts";
import { runInContainer } from "../cluster/podCommand.ts";
import { unfinishedHooks } from "../cluster/postStartHook.ts";
import { kubectl } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import type { StepContext } from "../run/step.ts";
import { findPod, type ServerPod } from "./serverPods.ts";

/**
 * Stops the container, as the kubelet would have. It signals the main process, and kills the processes whose parent is
 * that process or is outside the container. Those are the server, the hook, and what the hook has left in the background.
 */
const STOP_CONTAINER = [
  "sh",
  "-c",
  'kill 1; for p in $(grep -ls "^PPid:.[01]$" /proc/[0-9]*/status | cut -d/ -f3); do [ $p = $$ ] || kill -9 $p; done',
];
/** The time limit for the command, and the time that the kubelet gets to remove the pod afterwards. */
const ROUND_SECONDS = 5;
/** After one hook has ended, the kubelet may start the next container, whose hook can hang, too. */
const ROUNDS = 4;

/**
 * Call this after the pod was deleted. If the pod outlasts its grace period with an unfinished hook, this stops the
 * hook's container. It never fails because of that: the caller's wait for the pod reports the outcome.
 */
export async function endHangingHooks(ctx: StepContext, deleted: ServerPod): Promise<void> {
  if (hooksToEnd(deleted).length === 0) return;
  const name = nameOf(deleted);
  let pod = await ifStillThere(ctx, deleted, deleted.spec?.terminationGracePeriodSeconds ?? 30);
  for (let round = 0; round < ROUNDS && pod !== undefined && hooksToEnd(pod).length > 0; round++) {
    if (round === 0) ctx.log(`${name} was deleted, but its postStart hook still runs. Ending the hook`);
    for (const container of hooksToEnd(pod)) {
      await ctx.lease.assertHeld();
      if ((await stopContainer(ctx, name, container)) === "forbidden")
        return ctx.log("this user may not run a command in a pod (pods/exec)", endHookByHand(pod));
    }
    pod = await ifStillThere(ctx, deleted, ROUND_SECONDS);
  }
}

/** Returns the commands that end the hooks of a deleted pod, or nothing if the pod is not waiting for one. */
export function endHookByHand(pod: V1Pod | undefined): RemedyPart[] {
  const containers = pod?.metadata?.deletionTimestamp === undefined ? [] : hooksToEnd(pod);
  if (containers.length === 0) return [];
  return [
    `Kubernetes cannot stop ${nameOf(pod)} before its postStart hook has ended. Do not delete the pod by force, because its server would keep running. While the pod is Terminating, stop its container, or have an administrator do so:`,
    ...containers.map((one) => kubectl(["exec", nameOf(pod), "-c", one, "--", ...STOP_CONTAINER])),
  ];
}

/** With hostPID, the command would reach the node's processes, so it is neither run nor shown. */
function hooksToEnd(pod: V1Pod): string[] {
  return pod.spec?.hostPID === true ? [] : unfinishedHooks(pod);
}

/** Waits for the pod to go. Returns its present state if it is still there. */
async function ifStillThere(
  ctx: StepContext,
  deleted: ServerPod,
  timeoutSeconds: number,
): Promise<ServerPod | undefined> {
  const name = nameOf(deleted);
  const isGone = (seen: ServerPod | undefined): boolean => seen?.metadata?.uid !== deleted.metadata?.uid;
  try {
    await ctx.kube.waitFor(podsPath(ctx.input.namespace), name, isGone, {
      what: `${name} to be gone`,
      timeoutSeconds: Math.min(timeoutSeconds, ctx.input.podTimeoutSeconds),
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    const pod = await findPod(ctx, name);
    return isGone(pod) ? undefined : pod;
  }
}

/** The command's own result means nothing, because it ends with its container, which may not even have started. */
async function stopContainer(
  { kube, input }: StepContext,
  pod: string,
  container: string,
): Promise<"tried" | "forbidden"> {
  const name = { namespace: input.namespace, pod, container };
  return runInContainer(kube.config, name, STOP_CONTAINER, ROUND_SECONDS * 1000).then(
    () => "tried",
    (error: KubeError) => (error.status === 403 ? "forbidden" : "tried"),
  );
}
