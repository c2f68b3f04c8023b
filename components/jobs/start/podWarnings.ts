// Reads the warning events that explain why a pod does not start or keep running.
import type { CoreV1Event, V1Pod } from "@kubernetes/client-node";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import { containsCredential } from "../../openbao/config/targetValues.ts";

const MOVE_MS = 90_000;
const SHOWN_WARNINGS = 3;
/** Matches OpenBao tokens, and keys in hex or base64. It avoids matching file paths. */
const SECRET = /\b(?:hv[sbr]|[sbr])\.[\w-]{20,}|(?<![\w/.])[A-Za-z0-9+/]{40,}={0,2}/g;

type Event = CoreV1Event & KubeObject;

export interface PodWarnings {
  /** Kubernetes' newest warnings, each as a single line from which secrets have been removed. */
  readonly warnings: readonly string[];
  /** True if this user may not list events. */
  readonly eventsForbidden: boolean;
}

/** The object that creates a pod. Its uid tells it from an earlier object of the same name. */
export interface PodOwner {
  readonly kind: "StatefulSet" | "Job";
  readonly name: string;
  readonly uid?: string | undefined;
}

/**
 * Returns the newest warning event for each reason. If the pod does not exist, these are its owner's events.
 * If the pod is not scheduled yet, the events of its PersistentVolumeClaims are included. It never throws.
 */
export async function readPodWarnings(
  kube: KubeReader,
  namespace: string,
  pod: V1Pod | undefined,
  owner?: PodOwner,
): Promise<PodWarnings> {
  const concerns = (event: Event): boolean =>
    pod === undefined
      ? owner !== undefined && isAbout(event, owner.kind, owner.name, owner.uid)
      : stillConcerns(event, pod);
  try {
    const events = await kube.list<Event>(`/api/v1/namespaces/${namespace}/events`, {
      fieldSelector: "type=Warning",
    });
    const sorted = events.filter(concerns).sort((a, b) => eventTimeMs(a) - eventTimeMs(b));
    const newest = new Map(sorted.map((event) => [event.reason, event]));
    const warnings = [...newest.values()]
      .slice(-SHOWN_WARNINGS)
      .map(({ involvedObject: { kind, name }, reason = "", message = "" }) =>
        redactLine(`${kind} ${name}: ${reason}: ${message}`, 400),
      );
    return { warnings, eventsForbidden: false };
  } catch (error) {
    return { warnings: [], eventsForbidden: error instanceof KubeError && error.status === 403 };
  }
}

/** Quotes the warnings in one sentence, or says why they cannot be read. The text is empty if there are none. */
export function describeWarnings({ warnings, eventsForbidden }: PodWarnings, namespace: string): string {
  if (eventsForbidden)
    return `Kubernetes events may show the cause, but this user lacks the permission "list events" in namespace ${namespace}`;
  return warnings.length === 0 ? "" : `Kubernetes warns: ${warnings.join(" | ")}`;
}

/**
 * Makes a line of a log or an event safe to show, by hiding anything that looks like a token, a key or a
 * credential.
 */
export function redactLine(line: string, maxLength = 300): string {
  if (containsCredential(line)) return "(line hidden, because it may contain a credential)";
  return clean(line.trim().replace(SECRET, "..."), maxLength);
}

/**
 * Returns true if a warning event still applies to the pod. Kubernetes keeps an event for an hour, even after
 * the problem is resolved.
 */
function stillConcerns(event: Event, pod: V1Pod): boolean {
  const isScheduled = pod.spec?.nodeName !== undefined;
  const claims = pod.spec?.volumes?.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []) ?? [];
  if (claims.some((claim) => isAbout(event, "PersistentVolumeClaim", claim))) return !isScheduled;
  if (event.involvedObject.uid !== pod.metadata?.uid) return false;
  if (event.reason === "FailedScheduling") return !isScheduled;
  // The kubelet creates the pod's sandbox only after it has mounted the volumes.
  const isMounted = pod.status?.conditions?.some(
    ({ type, status }) => type === "PodReadyToStartContainers" && status === "True",
  );
  if (event.reason === "FailedAttachVolume" && isMounted === true) return false;
  // Kubernetes reports this once for each volume that moves to another node, which takes a while and is no fault.
  if (event.message?.startsWith("Multi-Attach") && Date.now() - eventTimeMs(event) < MOVE_MS) return false;
  // A sealed server fails the chart's readiness probe by design.
  if (event.message?.startsWith("Readiness probe") === true) return false;
  // Once the pod is running, its volumes and its network are set up, so only events about a container still
  // apply.
  return pod.status?.phase !== "Running" || event.involvedObject.fieldPath !== undefined;
}

function isAbout({ involvedObject }: Event, kind: string, name: string, uid = involvedObject.uid): boolean {
  return involvedObject.kind === kind && involvedObject.name === name && involvedObject.uid === uid;
}

function eventTimeMs({ series, lastTimestamp, eventTime }: Event): number {
  return new Date(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? 0).getTime();
}
