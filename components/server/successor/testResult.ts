// Reads the answer of Kubernetes from a test pod. Only a cause that the real pod would have, too, is a problem. Every
// other failure of the test pod leaves the start unproven.
import type { V1ContainerStatus, V1Pod } from "@kubernetes/client-node";
import { kubectl } from "../../config/commands.ts";
import { redactLine } from "../../jobs/start/podWarnings.ts";
import { combine, problem, unproven, PROVEN, type Findings } from "./findings.ts";
import { NO_COMMAND, requestsBeyond, type TestPlace } from "./testPod.ts";

export type TestResult = Findings & { readonly isUnschedulable?: true };

/** The reasons for which a container waits until somebody removes the cause. */
const STUCK = /^(?:ErrImageNeverPull|InvalidImageName|CreateContainerConfigError)$/;
/** The reasons for which a container waits until the kubelet pulls its image again. */
const PULL_FAILED = /^(?:ErrImagePull|ImagePullBackOff|RegistryUnavailable|ImageInspectError)$/;
/** How the scheduler and the kubelet name a resource that a node has run out of. */
const NO_ROOM = /(?:Insufficient |Too many |^OutOf)([\w./-]*\w)/g;
/** The kubelet's reasons to reject a pod for a setting that the test pod shares with the real pod. */
const SHARED_REJECTION = /^(?:SysctlForbidden|AppArmor|NodeAffinity|PodOS\w+|OutOf\S+)$/;
/** Events that show a broken volume or node. The old pod frees its IP address, and has memory limits of its own. */
const SHARED_DELAY = /: (?:FailedMount: |FailedCreatePodSandBox: (?!.*(?:\bIPs?\b|IPAM|memory|OOM)))/i;

export function notTested(server: string, because: string): Findings {
  return unproven(
    `that the scheduler places ${server} and that its images can be pulled, because ${because}`,
  );
}

/** Returns undefined while Kubernetes is still working on the pod. */
export function judgePod(pod: V1Pod, server: string, place: TestPlace): TestResult | undefined {
  const { reason, message = "", conditions = [], nominatedNodeName, phase } = pod.status ?? {};
  // A pod's own `reason` is set if the kubelet has rejected or evicted it.
  if (reason && !SHARED_REJECTION.test(reason))
    return notTested(server, `the kubelet has ended the test pod (${redactLine(`${reason}: ${message}`)})`);
  if (reason) return judgeRejection(`${reason}: ${message}`, pod, server, place);
  const rejection = conditions.find((one) => one.reason === "Unschedulable")?.message;
  // The scheduler nominates a node while it makes room there.
  if (rejection !== undefined && !nominatedNodeName) return judgeRejection(rejection, pod, server, place);
  const results = ownStatuses(pod).map((status) => judgeContainer(status, pod));
  const known = combine(results.filter((one) => one !== undefined));
  if (known.problems.length > 0 || !results.includes(undefined)) return known;
  return phase === "Failed"
    ? notTested(server, "the test pod has failed before its containers were created")
    : undefined;
}

/** Returns the images whose last pull has failed, if there are any. */
export function judgePulls(pod: V1Pod): Findings | undefined {
  const failed = ownStatuses(pod).filter((one) => PULL_FAILED.test(one?.state?.waiting?.reason ?? ""));
  return failed.length === 0 ? undefined : combine(failed.map((status) => cannotCreate(status, pod)));
}

/** Judges a test pod that has no result in time, by Kubernetes' warnings about it. */
export function judgeDelay(server: string, seconds: number, warnings: readonly string[]): Findings {
  const late = `a test pod like ${server} did not start within ${seconds} s`;
  const shared = warnings.filter((one) => SHARED_DELAY.test(one));
  if (shared.length === 0) return notTested(server, [late, ...warnings].join(": "));
  return problem(
    `${late}. Kubernetes warns: ${shared.join(" | ")}`,
    "Remove the cause, or raise the config key podTimeoutSeconds if the pod is only slow.",
  );
}

function judgeRejection(rejection: string, pod: V1Pod, server: string, place: TestPlace): TestResult {
  const words = withoutOtherNodes(rejection);
  // A quota, a LimitRange or a webhook can give the test pod larger requests than the real pod needs.
  const asked = requestsBeyond(pod, []);
  const isOwnNeed = (name: string): boolean => (asked[name] ?? Infinity) > (place.requests[name] ?? 0) + 1e-6;
  const lacking = [...words.matchAll(NO_ROOM)].map(([, name = ""]) => name);
  if (lacking.length > 0 && (place.mayGetRoom || lacking.some(isOwnNeed)))
    return notTested(server, `there is no room for a test pod (${redactLine(words, 400)})`);
  if (place.mayGetRoom && words.includes("anti-affinity"))
    return notTested(server, `other pods keep a test pod away (${redactLine(words, 400)})`);
  const { nodes } = place;
  const scope = `tried on ${nodes.length <= 3 ? nodes.join(", ") : `${nodes.length} nodes`}`;
  const found = problem(
    `Kubernetes finds no node for ${server}: ${redactLine(words, 400)} (${scope})`,
    "Uncordon a node or make room on it, or adapt the server's resources and scheduling rules in the Helm values. This shows the nodes:",
    kubectl(nodes.length <= 3 ? ["describe", "node", ...nodes] : ["get", "nodes"], "cluster"),
  );
  return { ...found, isUnschedulable: true };
}

/** The scheduler also counts the nodes that only the test pod's own node affinity rules out. */
function withoutOtherNodes(rejection: string): string {
  const reasons = rejection
    .replace(/^0\/\d+ nodes are available: |\.? *(?:no new claims|preemption:).*/g, "")
    .split(/, (?=\d)/);
  const relevant = reasons.filter((one) => !/\[NodeAffinity\]|node affinity\/selector/.test(one));
  return (relevant.length > 0 ? relevant : reasons).join(", ");
}

/** Leaves out the containers that a webhook has added to the test pod. */
function ownStatuses({ spec, status }: V1Pod): (V1ContainerStatus | undefined)[] {
  return (spec?.containers ?? [])
    .filter(({ command = [], args = [] }) => [...command, ...args].includes(NO_COMMAND))
    .map(({ name }) => status?.containerStatuses?.find((one) => one.name === name));
}

/** containerd reports the missing command as the end of the container, and CRI-O as a failure to create it. */
function judgeContainer(status: V1ContainerStatus | undefined, pod: V1Pod): Findings | undefined {
  const { terminated, waiting: { reason = "", message = "" } = {} } = status?.state ?? {};
  if (message.includes(NO_COMMAND) || (terminated && terminated.reason !== "ContainerStatusUnknown"))
    return PROVEN;
  return STUCK.test(reason) ? cannotCreate(status, pod) : undefined;
}

function cannotCreate(status: V1ContainerStatus | undefined, { spec }: V1Pod): Findings {
  const { reason = "", message = "" } = status?.state?.waiting ?? {};
  return problem(
    `node ${spec?.nodeName} cannot create container ${status?.name} from the image ${redactLine(status?.image ?? "")} (${reason}: ${redactLine(message)})`,
    "Make that image and its pull Secret available to the node, or correct the container in the Helm values, and apply them.",
  );
}
