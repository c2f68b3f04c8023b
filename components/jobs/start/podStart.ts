// Reports a pod of this program that does not start, with Kubernetes' events about it.
import type { V1Job, V1Pod } from "@kubernetes/client-node";
import { describeLastState, KubeError, podEventsHint } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import { docsPath } from "../../config/commands.ts";
import type { Remedy } from "../../config/remedy.ts";
import type { StepContext } from "../../run/step.ts";
import { describeWarnings, readPodWarnings } from "./podWarnings.ts";

/** Seconds that a Job's pod may take to start before the program logs what delays it. */
const PENDING_SECONDS = 30;

export class PodNotStarted extends KubeError {
  readonly remedy: Remedy = `Remove the cause, or raise the config key podTimeoutSeconds if the pod is only slow. See ${docsPath("troubleshooting.md#a-pod-of-the-migration-does-not-start")}.`;

  constructor(message: string) {
    super(message, 0, "Timeout");
  }
}

/** Appends Kubernetes' warnings about the pod to a message, or those about its Job if there is no pod. */
export async function withWarnings(
  { kube, input: { namespace } }: StepContext,
  message: string,
  pod: V1Pod | undefined,
  job?: KubeObject,
): Promise<string> {
  const owner = job && { kind: "Job" as const, name: job.metadata?.name ?? "", uid: job.metadata?.uid };
  const warnings = describeWarnings(await readPodWarnings(kube, namespace, pod, owner), namespace);
  return warnings === ""
    ? message
    : `${message.replace(podEventsHint(pod?.metadata?.name), "")}. ${warnings}`;
}

/**
 * A `catch` handler for a wait that depends on the Job `name`. If the wait has timed out while the Job's pod is
 * missing or pending, it throws PodNotStarted. It rethrows every other error.
 */
export function explainPendingJob(ctx: StepContext, name: string): (error: unknown) => Promise<never> {
  const { kube, input } = ctx;
  return async (error) => {
    if (!isTimeout(error) || error instanceof PodNotStarted) throw error;
    const jobs = `/apis/batch/v1/namespaces/${input.namespace}/jobs`;
    const [job] = await kube.list(jobs, { fieldSelector: `metadata.name=${name}` });
    if (job === undefined) throw error;
    const [pod] = await kube.list<V1Pod & KubeObject>(podsPath(input.namespace), podSelector(job));
    if (pod !== undefined && pod.status?.phase !== "Pending") throw error;
    throw new PodNotStarted(await withWarnings(ctx, error.message, pod, job));
  };
}

/** Watches the start of one Job's pod. */
export class JobStart {
  /** The pod as it was last seen. Kubernetes removes it at the Job's deadline, but keeps its events. */
  private pod: V1Pod | undefined;
  private readonly ctx: StepContext;
  private readonly job: KubeObject;
  private readonly hasStarted: (pod: V1Pod | undefined) => boolean;

  constructor(ctx: StepContext, job: KubeObject, hasStarted: (pod: V1Pod | undefined) => boolean) {
    this.ctx = ctx;
    this.job = job;
    this.hasStarted = hasStarted;
  }

  /**
   * Waits until the pod has started, and logs what delays it, such as a volume that does not attach (hazard F37).
   * @throws PodNotStarted after podTimeoutSeconds
   */
  async wait(signal: AbortSignal): Promise<V1Pod | undefined> {
    const { kube, input } = this.ctx;
    const what = `the pod of Job ${this.job.metadata?.name}`;
    const observe = (pod: V1Pod | undefined): boolean => this.hasStarted((this.pod = pod ?? this.pod));
    let logged = "";
    for (let left = input.podTimeoutSeconds; left > 0; left -= PENDING_SECONDS) {
      try {
        const wait = { what, timeoutSeconds: Math.min(left, PENDING_SECONDS), signal };
        return await kube.waitFor<V1Pod & KubeObject>(
          podsPath(input.namespace),
          podSelector(this.job),
          observe,
          wait,
        );
      } catch (error) {
        if (!isTimeout(error)) throw error;
        if (left <= PENDING_SECONDS) break;
        const message = await this.describe(`${what} has not started yet`);
        if (message !== logged) this.ctx.log((logged = message));
      }
    }
    throw new PodNotStarted(await this.describe(`${what} did not start within ${input.podTimeoutSeconds} s`));
  }

  /**
   * Examines a Job that has ended without a result.
   * @throws PodNotStarted if the Job reached its deadline, or its pod failed, before the pod had started
   */
  async throwUnlessStarted({ status }: V1Job): Promise<void> {
    const isLate = status?.conditions?.some(({ reason }) => reason === "DeadlineExceeded") === true;
    if (this.hasStarted(this.pod) || (!isLate && this.pod?.status?.phase !== "Failed")) return;
    const how = isLate ? "never ran before its deadline" : "failed";
    throw new PodNotStarted(
      await this.describe(`Job ${this.job.metadata?.name} ${how}: its pod did not start`),
    );
  }

  private describe(message: string): Promise<string> {
    const state = this.pod === undefined ? "" : `; last seen: ${describeLastState(this.pod as KubeObject)}`;
    return withWarnings(this.ctx, message + state, this.pod, this.job);
  }
}

export function isTimeout(error: unknown): error is KubeError {
  return error instanceof KubeError && error.reason === "Timeout";
}

/**
 * Returns the selector for a Job's pods. It uses the Job's uid, because a pod of an earlier Job with the same
 * name may still exist.
 */
export function podSelector(job: KubeObject): { readonly labelSelector: string } {
  return { labelSelector: `controller-uid=${job.metadata?.uid}` };
}
