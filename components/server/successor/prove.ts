// Proves that the next pod of a working server can start (docs/next-pod.md). podControl.ts runs this proof before it stops
// such a server. Steps also run it before they change anything else for that stop.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { ordinalOf } from "../../cluster/readWorkload.ts";
import { probeResources } from "../../jobs/start/podResources.ts";
import { record, settledStatus } from "../../openbao/openBaoStatus.ts";
import { merged } from "../../release/values/mergeValues.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { currentLeader } from "../leader.ts";
import { refuseUnlessAdmitted } from "../nextPod.ts";
import { findPod, isServerRunning, readStatefulSet } from "../serverPods.ts";
import { BUSY_SECONDS, podNames } from "../serverState.ts";
import { examineSuccessor } from "./examine.ts";
import { combine, summarize, type Findings } from "./findings.ts";
import { runStartTests } from "./startTest.ts";
import { nodeIdPatch } from "../../chart/raftRendering.ts";
import type { NextPodFields } from "../../run/stepInput.ts";
import { isSource } from "../../sources/sourceKinds.ts";

/**
 * Proves the next pod of each of these servers, which are replaced one at a time. A server that is sealed or down is
 * left out, because a new pod may be its only cure.
 * @throws Refused (F59, F117)
 */
export async function proveSuccessors(
  ctx: StepContext<NextPodFields>,
  pods: readonly string[],
): Promise<void> {
  const storages = await Promise.all(pods.map((pod) => openStorageOf(ctx, pod)));
  const working = pods.filter((_, n) => storages[n] !== undefined);
  if (working.length > 0) await prove(ctx, await readStatefulSet(ctx), working);
}

/**
 * Proves the first server's next pod for a stop of all servers, unless OpenBao is not available anyway.
 * @throws Refused (F59, F117)
 */
export async function proveSoleSuccessor(
  ctx: StepContext<NextPodFields>,
  purpose: "cutover" | "rollback",
): Promise<void> {
  const first = `${ctx.input.release}-0`;
  const [set, storage] = await Promise.all([readStatefulSet(ctx), openStorageOf(ctx, first)]);
  if (storage === undefined && (set.spec?.replicas ?? 0) <= 1) return;
  if (!isSource(storage) && (await currentLeader(ctx)) === undefined) return;
  const next = purpose === "rollback" ? merged(record(set), nodeIdPatch(set, false)) : set;
  await prove(ctx, next, [first], podNames(set));
}

/** Returns the storage type of the pod's server if that is unsealed. */
async function openStorageOf(ctx: StepContext, pod: string): Promise<string | undefined> {
  if (!isServerRunning(await findPod(ctx, pod))) return undefined;
  const status = await settledStatus(ctx.bao(pod), Math.min(BUSY_SECONDS, ctx.input.podTimeoutSeconds));
  return status?.sealed === false ? status.storageType : undefined;
}

/** @param alsoStopped the servers that are stopped at the same time */
async function prove(
  ctx: StepContext<NextPodFields>,
  live: V1StatefulSet,
  pods: readonly string[],
  alsoStopped: readonly string[] = [],
): Promise<void> {
  const { kube, input } = ctx;
  // copyInPod.ts tests the init container that it adds, and the Jobs have run its image.
  const set = withoutCopyContainer(live);
  await refuseUnlessAdmitted(ctx, set);
  if (input.nextStartWaived === true) return;
  const [resources, ...successors] = await Promise.all([
    probeResources(kube, input, set),
    ...pods.map(async (pod) =>
      examineSuccessor(
        kube,
        input.namespace,
        set,
        ordinalOf(pod, input.release) ?? 0,
        await findPod(ctx, pod),
        alsoStopped,
      ),
    ),
  ]);
  const isHopeless = successors.some(({ problems }) => problems.length > 0);
  const tested = combine(isHopeless ? [] : await runStartTests(ctx, successors, resources));
  for (const clause of tested.unproven) ctx.log(`Warning: it is not proven ${clause}.`);
  refuseProblems(combine([...successors, tested]));
}

/** @throws Refused if the findings have a problem (F117) */
export function refuseProblems({ problems }: Findings): void {
  if (problems.length === 0) return;
  const { why, remedy } = summarize(problems);
  throw new Refused(
    `the server was not stopped, because its next pod could not start: ${why}`,
    "F117",
    remedy,
  );
}
