// Lets the scheduler and a kubelet answer whether a server's next pod can start, with a pod that runs nothing (testPod.ts).
import type { V1ContainerStatus, V1Pod } from "@kubernetes/client-node";
import { dryRun } from "../../cluster/dryRun";
import { nameOf } from "../../cluster/fields";
import { removeIfExists, type KubeReader } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { podsPath } from "../../cluster/paths";
import { kubectl } from "../../config/commands";
import type { Resources } from "../../jobs/probePods";
import { isTimeout, withWarnings } from "../../jobs/start/podStart";
import { redactLine } from "../../jobs/start/podWarnings";
import { logProgress, type StepContext } from "../../run/step";
import type { Successor } from "./examine";
import { combine, problem, PROVEN, unproven, type Findings } from "./findings";
import { buildTestPod, NO_COMMAND, testPlaces, type TestPlace } from "./testPod";

type Pod = V1Pod & KubeObject;
type Result = Findings & { readonly isUnschedulable?: true };

const NOT_TESTED = "that the scheduler places the next pod and that its images can be pulled";
/** The reasons for which a container waits until somebody removes the cause. */
const STUCK = /^(?:Err|Invalid)Image|^ImagePullBackOff$|^CreateContainerConfigError$/;
/** How the scheduler and the kubelet say that a node is full. */
const NO_ROOM = /Insufficient |Too many pods|^OutOf/;

/** How long a step relies on a test that has passed, if the test's pod would be the same. */
const VALID_MS = 5 * 60_000;
const passedTests = new WeakMap<StepContext["journal"], Map<string, number>>();

/** @param replaced the server pods that will be gone when the next pod is scheduled */
export async function runStartTest(
  ctx: StepContext,
  successor: Successor,
  replaced: readonly string[],
  resources: Resources,
): Promise<Findings> {
  const passed = passedTests.get(ctx.journal) ?? new Map<string, number>();
  passedTests.set(ctx.journal, passed);
  let rejection: Findings | undefined;
  for (const place of testPlaces(successor, replaced)) {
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
): Promise<Findings | undefined> {
  const { answer, words } = await dryRun(kube, namespace, { object: pod });
  if (answer === "refused") return unproven(`${NOT_TESTED}, because a test pod is refused (${words})`);
  return undefined;
}

async function tryPod(ctx: StepContext, pod: Pod, server: string, place: TestPlace): Promise<Result> {
  const { kube, input } = ctx;
  const [pods, name] = [podsPath(input.namespace), nameOf(pod)];
  const remove = (): Promise<void> => removeIfExists(kube, `${pods}/${name}`, { gracePeriodSeconds: 0 });
  if ((await kube.find(`${pods}/${name}`)) !== undefined) await remove();
  const obstacle = await whyTestCannotRun(kube, input.namespace, pod);
  if (obstacle !== undefined) return obstacle;
  logProgress(ctx, `testing that a new pod for ${server} can start`);
  let seen = await kube.create(pods, pod);
  try {
    const wait = { what: `the test pod ${name} to start`, timeoutSeconds: input.podTimeoutSeconds };
    const hasEnded = (now: Pod | undefined): boolean =>
      now === undefined || resultOf((seen = now), server, place) !== undefined;
    const last = await kube.waitFor(pods, name, hasEnded, wait).catch((error: unknown) => {
      if (isTimeout(error)) return seen;
      throw error;
    });
    if (last === undefined)
      return problem(
        `the test pod ${name} was deleted before it had a result`,
        "Find out what deletes pods in this namespace, such as the drain of a node.",
      );
    return (
      resultOf(seen, server, place) ??
      problem(
        await withWarnings(
          ctx,
          `a test pod like ${server} did not start within ${wait.timeoutSeconds} s`,
          seen,
        ),
        "Remove the cause, or raise the config key podTimeoutSeconds if the pod is only slow.",
      )
    );
  } finally {
    await remove();
  }
}

/** Returns undefined while Kubernetes is still working on the pod. */
function resultOf(
  { spec, status = {} }: V1Pod,
  server: string,
  { nodes, requests }: TestPlace,
): Result | undefined {
  // A pod's own `reason` is set if the kubelet has rejected or evicted it.
  const rejection = status.reason
    ? `${status.reason}: ${status.message}`
    : status.conditions?.find(({ reason }) => reason === "Unschedulable")?.message;
  if (rejection !== undefined) {
    // The next pod gets the room of its predecessor, which the test's pod does not.
    if (NO_ROOM.test(rejection) && Object.keys(requests).length === 0)
      return unproven(`${NOT_TESTED}, because the node has no room for a test pod`);
    const found = problem(
      `Kubernetes finds no node for ${server}: ${redactLine(rejection.replace(/\.? *(?:no new claims|preemption:).*/, ""), 400)}`,
      "Uncordon a node or make room on it, or adapt the server's resources and scheduling rules in the Helm values. This shows the nodes:",
      kubectl(nodes.length === 1 ? ["describe", "node", ...nodes] : ["get", "nodes"], "cluster"),
    );
    return { ...found, isUnschedulable: true };
  }
  const own = (spec?.containers ?? []).filter(({ command = [], args = [] }) =>
    [...command, ...args].includes(NO_COMMAND),
  );
  const results = own.map(({ name }) =>
    containerResult(
      status.containerStatuses?.find((one) => one.name === name),
      spec?.nodeName,
    ),
  );
  const known = combine(results.filter((one) => one !== undefined));
  return known.problems.length > 0 || !results.includes(undefined) ? known : undefined;
}

/** containerd reports the missing command as the end of the container, and CRI-O as a failure to create it. */
function containerResult(
  status: V1ContainerStatus | undefined,
  node: string | undefined,
): Findings | undefined {
  const { terminated, waiting: { reason = "", message = "" } = {} } = status?.state ?? {};
  if (message.includes(NO_COMMAND) || (terminated && terminated.reason !== "ContainerStatusUnknown"))
    return PROVEN;
  if (!STUCK.test(reason)) return undefined;
  return problem(
    `node ${node} cannot create container ${status?.name} from the image ${redactLine(status?.image ?? "")} (${reason}: ${redactLine(message)})`,
    "Make that image and its pull Secret available to the node, or correct the container in the Helm values, and apply them.",
  );
}
