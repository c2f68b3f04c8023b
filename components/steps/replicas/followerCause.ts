// Finds out whether a probe or a postStart hook has made a follower fail. Neither shows in the server's log, and for a
// hook that hangs Kubernetes reports only "ContainerCreating".
import type { CoreV1Event, V1Container, V1Pod } from "@kubernetes/client-node";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { unfinishedHooks } from "../../cluster/postStartHook.ts";
import { END_THE_HOOK } from "../../server/podTrouble.ts";
import { ACCEPT_FOLLOWERS } from "../../cluster/readinessProbe.ts";
import { lastingContainers, serverContainer, statusOfContainer } from "../../cluster/serverContainer.ts";
import { docsPath } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import type { StepContext } from "../../run/step.ts";
import { findPod } from "../../server/serverPods.ts";
import { probedContainers } from "./probeWatch.ts";
import { VALUES } from "../../chart/values.ts";

export interface FollowerCause {
  readonly why: string;
  readonly remedy: readonly RemedyPart[];
}

/** The exit codes of a process that was told to stop, or was killed. */
const STOPPED_CODES = [0, 137, 143];
const APPLY = `If that changes the Helm values, apply them as ${docsPath("troubleshooting.md#changing-helm-values")} describes.`;

/** Returns undefined if nothing points to a probe or a hook. Call it before the pod is deleted. */
export async function findFollowerCause(ctx: StepContext, name: string): Promise<FollowerCause | undefined> {
  const pod = await findPod(ctx, name);
  if (pod === undefined || unfinishedHooks(pod).length + probedContainers(pod.spec).length === 0)
    return undefined;
  const events = await readEvents(ctx, pod);
  const hook = await findHangingHook(ctx, pod, events);
  if (hook !== undefined)
    return {
      why: `the postStart hook of container ${hook} in ${name} did not end`,
      remedy: [
        END_THE_HOOK,
        "If the hook only needs more time, raise the config key podTimeoutSeconds.",
        APPLY,
      ],
    };
  const causes = probedContainers(pod.spec).flatMap((one) => probeCause(pod, one, events) ?? []);
  return causes.find(({ isCertain }) => isCertain) ?? causes[0];
}

/**
 * The kubelet starts the containers in turn, and waits for the hook of each. So a hook hangs if its container is the
 * last one that the kubelet has touched, and has started. Without events, a server that answers shows the latter.
 */
async function findHangingHook(
  ctx: StepContext,
  pod: V1Pod,
  events: readonly CoreV1Event[],
): Promise<string | undefined> {
  const hooks = unfinishedHooks(pod);
  const last = lastingContainers(pod.spec).findLast((one) => eventsOf(one, events).length > 0);
  if (last !== undefined) {
    const reasons = eventsOf(last, events).map(({ reason }) => reason);
    const hangs = reasons.includes("Started") && !reasons.includes("FailedPostStartHook");
    return hangs && hooks.includes(last.name) ? last.name : undefined;
  }
  const hasStarted = hooks.length > 0 && (await sealStatusIfUp(ctx.bao(pod.metadata?.name ?? "")));
  return hasStarted ? hooks.join(" or ") : undefined;
}

function probeCause(
  pod: V1Pod,
  container: V1Container,
  events: readonly CoreV1Event[],
): (FollowerCause & { readonly isCertain: boolean }) | undefined {
  const status = statusOfContainer(pod, container.name);
  const ended = status?.state?.terminated ?? status?.lastState?.terminated;
  const messages = eventsOf(container, events).map(({ message }) => message ?? "");
  const killer = /failed (liveness|startup) probe/.exec(messages.join("\n"))?.[1];
  const wasStopped =
    ended !== undefined && STOPPED_CODES.includes(ended.exitCode) && ended.reason !== "OOMKilled";
  if (killer === undefined && (!wasStopped || messages.some((one) => /PostStartHook/.test(one))))
    return undefined;
  const kinds = [container.livenessProbe && "liveness", container.startupProbe && "startup"];
  const kind = killer ?? kinds.filter(Boolean).join(" or ");
  const where = `container ${container.name} in ${pod.metadata?.name}`;
  const isInChart = kind === "liveness" && container === serverContainer(pod.spec?.containers);
  const value = container.livenessProbe?.exec ? VALUES.livenessCommand : VALUES.livenessPath;
  return {
    isCertain: killer !== undefined,
    why:
      killer === undefined
        ? `the ${kind} probe of ${where} has probably failed, because that container was stopped`
        : `Kubernetes stopped ${where}, because its ${kind} probe failed`,
    remedy: [
      `Change ${isInChart ? value : "that probe"}, or the script that it runs. ${ACCEPT_FOLLOWERS}`,
      APPLY,
    ],
  };
}

function eventsOf({ name }: V1Container, events: readonly CoreV1Event[]): CoreV1Event[] {
  return events.filter(({ involvedObject }) => involvedObject.fieldPath?.endsWith(`{${name}}`));
}

/** Returns no events if they cannot be read. */
async function readEvents({ kube, input }: StepContext, { metadata }: V1Pod): Promise<CoreV1Event[]> {
  try {
    const events = await kube.list<CoreV1Event & KubeObject>(`/api/v1/namespaces/${input.namespace}/events`);
    return events.filter(({ involvedObject }) => involvedObject.uid === metadata?.uid);
  } catch (error) {
    if (error instanceof KubeError) return [];
    throw error;
  }
}
