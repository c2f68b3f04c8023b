// The chart's own Service leads to every server, also to one that starts, is sealed or shuts down. While servers are added
// or restarted, it leads to the leader alone, as the chart's Service NAME-active always does.
import type { V1Service } from "@kubernetes/client-node";
import { KubeError } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { ACTIVE_LABEL } from "../release/values/raftObjects";
import type { StepContext } from "../run/step";
import { serverPods } from "./serverPods";

/** On a Service whose selector has the label from this program, and not from its owner. */
const MARK = "openbao-raft-migration/leader-only";

/** Runs `work` while clients reach only the leader. If a run is killed meanwhile, the next one takes that back. */
export async function withLeaderOnly<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const [service, pods] = await Promise.all([serverService(ctx), serverPods(ctx)]);
  // Without service registration no server has the label, and the Service would lead nowhere.
  const isLabelled = pods.some(({ metadata }) => metadata?.labels?.[ACTIVE_LABEL] === "true");
  const selector = service?.spec?.selector;
  if (isLabelled && selector !== undefined && selector[ACTIVE_LABEL] === undefined) await select(ctx, "true");
  let result: T;
  try {
    result = await work();
  } catch (error) {
    await endLeaderOnly(ctx).catch(() => undefined);
    throw error;
  }
  await endLeaderOnly(ctx);
  return result;
}

/** Lets the Service lead to every server again. A server on file storage has no such label, so each way back calls this. */
export async function endLeaderOnly(ctx: StepContext): Promise<void> {
  if ((await serverService(ctx))?.metadata?.annotations?.[MARK] !== undefined) await select(ctx, null);
}

async function select(ctx: StepContext, leader: "true" | null): Promise<void> {
  const patch = {
    metadata: { annotations: { [MARK]: leader } },
    spec: { selector: { [ACTIVE_LABEL]: leader } },
  };
  await ctx.fence.assertHeld();
  try {
    await ctx.kube.mergePatch(`${servicesPath(ctx)}/${ctx.input.release}`, patch);
  } catch (error) {
    if (leader === null || !(error instanceof KubeError) || ![400, 403, 404, 422].includes(error.status))
      throw error;
    ctx.log(
      `Service ${ctx.input.release} could not be changed (HTTP ${error.status}), so its clients may meet a server that is sealed or restarts. Clients of Service ${ctx.input.release}-active do not`,
    );
  }
}

async function serverService(ctx: StepContext): Promise<(V1Service & KubeObject) | undefined> {
  const services = await ctx.kube.list<V1Service & KubeObject>(servicesPath(ctx));
  return services.find(({ metadata }) => metadata?.name === ctx.input.release);
}

function servicesPath({ input }: StepContext): string {
  return `/api/v1/namespaces/${input.namespace}/services`;
}
