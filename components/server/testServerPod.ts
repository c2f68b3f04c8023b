import type { V1Pod } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath } from "../cluster/paths.ts";
import { SCRIPT_CONTAINER } from "../jobs/jobResult.ts";
import { explainPendingJob, withWarnings } from "../jobs/start/podStart.ts";
import { COPY_PORT } from "../openbao/config/loopbackConfig.ts";
import type { UnsealKey } from "../openbao/keys/keySecret.ts";
import { OpenBaoUnreachable } from "../openbao/openBaoClient.ts";
import { sealStatusIfUp, type SealStatus } from "../openbao/openBaoStatus.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { untilServer } from "./crashLog.ts";
import { unsealInJob } from "./unseal/unseal.ts";
import { waitUntilActive } from "./serverWaits.ts";

/**
 * Waits until the pod of a Job that runs a test server on a copy of the data is running, and returns the
 * pod's name.
 */
export async function waitForTestServerPod(ctx: StepContext, job: string): Promise<string> {
  const seconds = ctx.input.podTimeoutSeconds;
  const name = await until<string>(`Job ${job} to create its pod`, seconds, async () => {
    const value = (await podOfJob(ctx, job))?.metadata?.name;
    return value === undefined ? { seen: "no pod yet" } : { value };
  }).catch(explainPendingJob(ctx, job));
  return untilServer<string>(
    ctx,
    name,
    "the pod with the test copy of the data to run",
    seconds,
    async () => {
      const pod = await podOfJob(ctx, job);
      const phase = pod?.status?.phase ?? "no pod";
      if (phase === "Failed")
        throw new Error(
          await withWarnings(ctx, `the pod of Job ${job} failed. Check the pod's log for the cause`, pod),
        );
      return phase === "Running" ? { value: pod?.metadata?.name ?? "" } : { seen: phase };
    },
  );
}

export async function podOfJob(ctx: StepContext, job: string): Promise<V1Pod | undefined> {
  const pods = await ctx.kube.list<V1Pod & KubeObject>(podsPath(ctx.input.namespace), {
    labelSelector: `app=${job}`,
  });
  return pods.find((one) => one.metadata?.deletionTimestamp === undefined);
}

/**
 * Unseals the test server that runs on a copy of the data, and waits until it is active.
 * @param key reads the unseal key from the key Secret. It is only called if that Secret is the unseal method
 */
export async function unsealTestServer(
  step: StepContext,
  pod: string,
  key: () => Promise<UnsealKey>,
  port = COPY_PORT,
): Promise<void> {
  const ctx: StepContext = { ...step, bao: (name) => step.bao(name, name === pod ? port : undefined) };
  const bao = ctx.bao(pod);
  const what = `the test server in ${pod} to answer`;
  const answered = await untilServer<SealStatus>(ctx, pod, what, ctx.input.podTimeoutSeconds, async () => {
    const status = await sealStatusIfUp(bao);
    if (status?.initialized === true) return { value: status };
    return { seen: status === undefined ? "no answer" : "not initialised" };
  });
  const server = { container: SCRIPT_CONTAINER, address: `http://127.0.0.1:${port}` };
  await unsealInJob(ctx, pod, answered, { ...server, key }).catch((error: unknown) => {
    // With a large store, the unseal request can time out although it succeeds. The wait below determines the
    // outcome.
    if (!(error instanceof OpenBaoUnreachable)) throw error;
  });
  await waitUntilActive(ctx, pod, `the test server in ${pod}`);
}
