// Lets the scheduler and a kubelet answer whether a server's pod can start, with a pod that runs nothing (testPod.ts).
import type { V1Pod } from "@kubernetes/client-node";
import { dryRun } from "../../cluster/dryRun.ts";
import { nameOf } from "../../cluster/fields.ts";
import { KubeError, removeIfExists, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import type { Resources } from "../../jobs/probePods.ts";
import { isTimeout } from "../../jobs/start/podStart.ts";
import { readPodWarnings, redactLine } from "../../jobs/start/podWarnings.ts";
import { logProgress, type StepContext } from "../../run/step.ts";
import type { Successor } from "./examine.ts";
import { PROVEN, type Findings } from "./findings.ts";
import { buildTestPod, testPlaces, type TestPlace } from "./testPod.ts";
import { judgeDelay, judgePod, judgePulls, notTested, type TestResult } from "./testResult.ts";

type Pod = V1Pod & KubeObject;

/** How long a step relies on a test that has passed, if the test's pod would be the same. */
const VALID_MS = 5 * 60_000;
const passedTests = new WeakMap<StepContext["journal"], Map<string, number>>();

/** A registry can fail once. In this time, the kubelet tries a pull twice more. */
const PULL_RETRY_SECONDS = 60;

export async function runStartTests(
  ctx: StepContext,
  successors: readonly Successor[],
  resources: Resources,
): Promise<Findings[]> {
  const tests: Promise<Findings>[] = [];
  for (const successor of successors) {
    // A quota may have room for only one test pod.
    if (successor.hasQuota) await Promise.allSettled(tests);
    tests.push(runStartTest(ctx, successor, resources));
  }
  // Each test removes its pod, so an error in one must not end the process before the others.
  await Promise.allSettled(tests);
  return Promise.all(tests);
}

async function runStartTest(ctx: StepContext, successor: Successor, resources: Resources): Promise<Findings> {
  const passed = passedTests.getOrInsert(ctx.journal, new Map());
  let rejection: Findings | undefined;
  for (const place of testPlaces(successor)) {
    const pod = buildTestPod(successor, place, resources);
    const key = JSON.stringify(pod);
    if (Date.now() - (passed.get(key) ?? 0) < VALID_MS) return PROVEN;
    const result = await tryPod(ctx, pod, nameOf(successor.pod), place);
    if (result.problems.length === 0) passed.set(key, Date.now());
    if (result.isUnschedulable !== true) return result;
    rejection ??= result;
  }
  return rejection ?? PROVEN;
}

/** Says what stays unproven if the API server does not admit the test's pod. It sends only a dry run. */
export async function whyTestCannotRun(
  kube: KubeReader,
  namespace: string,
  pod: Pod,
  server: string,
): Promise<Findings | undefined> {
  const { answer, words } = await dryRun(kube, namespace, { object: pod });
  return answer === "refused" ? notTested(server, `a test pod is refused (${words})`) : undefined;
}

/** Runs one test pod, and removes it. @param server the name of the pod for which it stands */
export async function tryPod(
  ctx: StepContext,
  pod: Pod,
  server: string,
  place: TestPlace,
): Promise<TestResult & { readonly node?: string | undefined }> {
  const { kube, input } = ctx;
  const path = `${podsPath(input.namespace)}/${nameOf(pod)}`;
  const remove = (): Promise<void> => removeIfExists(kube, path, { gracePeriodSeconds: 0 });
  if ((await kube.find(path)) !== undefined) await remove();
  logProgress(ctx, `testing that a new pod for ${server} can start`);
  try {
    // The real pod's admission has a proof of its own (nextPod.ts).
    const created = await kube.create(podsPath(input.namespace), pod).catch((error: unknown) => {
      if (error instanceof KubeError && error.status >= 400) return error;
      throw error;
    });
    if (created instanceof KubeError)
      return notTested(
        server,
        `a test pod is refused (${redactLine(created.message.replace(/^POST \S+: /, ""))})`,
      );
    return await awaitResult(ctx, created, server, place);
  } finally {
    await remove();
  }
}

async function awaitResult(
  ctx: StepContext,
  created: Pod,
  server: string,
  place: TestPlace,
): ReturnType<typeof tryPod> {
  const { kube, input } = ctx;
  let seen = created;
  let isDeleted = false;
  const verdict = (): TestResult | undefined =>
    isDeleted ? notTested(server, "something has deleted the test pod") : judgePod(seen, server, place);
  const watch = async (timeoutSeconds: number, find: () => Findings | undefined): Promise<void> => {
    const hasEnded = (now: Pod | undefined): boolean => {
      [seen, isDeleted] = [now ?? seen, now === undefined];
      return find() !== undefined;
    };
    const wait = { what: `the test pod ${nameOf(seen)} to start`, timeoutSeconds };
    await kube.waitFor(podsPath(input.namespace), nameOf(seen), hasEnded, wait).catch((error: unknown) => {
      if (!isTimeout(error)) throw error;
    });
  };
  await watch(input.podTimeoutSeconds, () => verdict() ?? judgePulls(seen));
  if (verdict() === undefined && judgePulls(seen) !== undefined) {
    logProgress(ctx, `a pull of an image for ${server} has failed; waiting for Kubernetes to try again`);
    await watch(Math.min(PULL_RETRY_SECONDS, input.podTimeoutSeconds), verdict);
  }
  const result =
    verdict() ??
    judgePulls(seen) ??
    judgeDelay(
      server,
      input.podTimeoutSeconds,
      (await readPodWarnings(kube, input.namespace, seen)).warnings,
    );
  return { ...result, node: seen.spec?.nodeName };
}
