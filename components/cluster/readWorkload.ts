import type { V1Pod, V1PodSpec } from "@kubernetes/client-node";
import { describeOwner, isOurs, ownersOf } from "./fieldOwners.ts";
import {
  copyStateOf,
  revisionOf,
  withoutCopyContainer,
  type CopyState,
  hasCopyContainer,
  COPY_CONTAINER,
} from "./copyContainer.ts";
import {
  at,
  booleanAt,
  bytesOf,
  isMap,
  labelsAt,
  listAt,
  nameOf,
  numberAt,
  textAt,
  textsAt,
} from "./fields.ts";
import { hookDelay, type HookDelay } from "./postStartHook.ts";
import { readinessRejectsSealed } from "./readinessProbe.ts";
import { restartControllers, restartsWithConfig } from "./restartMarkers.ts";
import { selectorMatchesLabels } from "./selector.ts";
import { isFromVaultChart, serverContainer, serverToken } from "./serverContainer.ts";
import { updateStrategyOf } from "./updateStrategy.ts";

export interface TolerationView {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

export interface NodeTerm {
  readonly key: string;
  readonly operator: string;
  readonly values: readonly string[];
}

export interface ClaimTemplateView {
  readonly name: string;
  readonly size: string;
  readonly storageClass?: string;
  readonly accessModes: readonly string[];
}

/** The fields of the OpenBao StatefulSet that the checks read. */
export interface StatefulSetView {
  /** The field manager that has last changed the spec, other than this program, and when. */
  readonly lastWriter?: string;
  readonly replicas: number;
  readonly readyReplicas: number;
  readonly updateRevision: string;
  readonly updateStrategy: string;
  /** Controllers such as Reloader, which change the pod template when a ConfigMap or Secret changes. */
  readonly restartControllers: readonly string[];
  /** True if Kubernetes replaces the pods whenever the chart renders another server config. */
  readonly restartsWithConfig: boolean;
  readonly isFromVaultChart: boolean;
  readonly podManagementPolicy: string;
  readonly serviceName: string;
  readonly podLabels: Readonly<Record<string, string>>;
  readonly claimTemplates: readonly ClaimTemplateView[];
  /** persistentVolumeClaimRetentionPolicy; "Retain" when not set. */
  readonly whenScaled: string;
  readonly whenDeleted: string;
  readonly image: string;
  readonly readiness: "none" | "http" | "exec" | "tcp";
  readonly readinessPath?: string;
  /** True if the readiness probe is known to fail on a sealed server. */
  readonly rejectsSealed: boolean;
  readonly hasLiveness: boolean;
  /** By how many seconds the postStart hook prolongs an outage. It is 0 without a hook. */
  readonly hookDelay: HookDelay;
  /** The CPU limit of the server's container, in cores. */
  readonly cpuLimit?: number;
  /**
   * The topology keys in which two server pods cannot share a value. They come from required pod
   * anti-affinity, and from the use of a host port.
   */
  readonly spreadKeys: readonly string[];
  /**
   * True if a preferred pod anti-affinity or a topology spread constraint asks the scheduler to spread the
   * server pods.
   */
  readonly prefersSpread: boolean;
  readonly nodeSelector: Readonly<Record<string, string>>;
  readonly nodeName?: string;
  /** Required node affinity: a node must match all terms of one of the lists. */
  readonly nodeTerms: readonly (readonly NodeTerm[])[];
  readonly tolerations: readonly TolerationView[];
  readonly setsNodeId: boolean;
  /**
   * The annotations of the pod template that control eviction by the descheduler, the cluster autoscaler and
   * Karpenter.
   */
  readonly evictionMarks: Readonly<Record<string, string>>;
  readonly hostNetwork: boolean;
  readonly dnsPolicy: string;
  readonly dnsSearches: readonly string[];
  /** The host names that the pod's `hostAliases` map to a fixed IP address. */
  readonly hostAliases: readonly string[];
  /**
   * The literal value of BAO_CLUSTER_ADDR in the pod template. It is absent if the variable is not set or
   * uses `valueFrom`.
   */
  readonly clusterAddress?: string;
  /** The same for BAO_API_ADDR, which is the address to which standbys redirect clients. */
  readonly apiAddress?: string;
  /** Names of the pod's sidecars and init containers. */
  readonly helpers: readonly string[];
  /** The name of a sidecar that declares TCP port 8201, which Raft needs. */
  readonly sidecarOnClusterPort?: string | undefined;
  /** True if the pod template has the cutover's init container, which the other fields ignore. */
  readonly copiesAtStart: boolean;
  /** The volume mounts of the server container, except those from volumeClaimTemplates. */
  readonly mounts: readonly MountView[];
  /** The security contexts of the pod and of the server container. This program's Jobs use the same. */
  readonly securityContext: Readonly<Record<"pod" | "container", Readonly<Record<string, unknown>>>>;
}

export interface MountView {
  readonly path: string;
  readonly kind: "claim" | "other" | "secret";
  /** The name of the PersistentVolumeClaim or Secret. It is empty for other kinds of volume. */
  readonly name: string;
}

function mountViews(pod: unknown, server: unknown): MountView[] {
  const volumes = new Map(listAt(pod, "volumes").map((one) => [nameOf({ metadata: one }), one]));
  return listAt(server, "volumeMounts").flatMap((mount): MountView[] => {
    const volume = volumes.get(textAt(mount, "name") ?? "");
    if (volume === undefined) return [];
    const path = textAt(mount, "mountPath") ?? "";
    const claim = textAt(volume, "persistentVolumeClaim", "claimName");
    if (claim !== undefined) return [{ path, kind: "claim", name: claim }];
    const secret = textAt(volume, "secret", "secretName");
    return [{ path, kind: secret === undefined ? "other" : "secret", name: secret ?? "" }];
  });
}

function literalVariable(container: unknown, name: string): string | undefined {
  return textAt(
    listAt(container, "env").findLast((one) => textAt(one, "name") === name),
    "value",
  );
}

export function statefulSetView(live: unknown): StatefulSetView {
  const object = withoutCopyContainer(live);
  const spec = at(object, "spec");
  const pod = at(spec, "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const probe = at(server, "readinessProbe");
  const labels = labelsAt(spec, "template", "metadata", "labels");
  const writer = ownersOf(live, ["spec"])
    .filter((one) => !isOurs(one))
    .sort((a, b) => a.time.localeCompare(b.time))
    .at(-1);
  return {
    ...(writer && { lastWriter: describeOwner(writer) }),
    copiesAtStart: hasCopyContainer(at(live, "spec", "template")),
    helpers: [...listAt(pod, "initContainers"), ...listAt(pod, "containers")].flatMap((one) =>
      one === server ? [] : (textAt(one, "name") ?? ""),
    ),
    sidecarOnClusterPort: textAt(
      sidecarsOf(pod, server).find((one) => listAt(one, "ports").some(isClusterPort)),
      "name",
    ),
    replicas: numberAt(spec, "replicas") ?? 1,
    readyReplicas: numberAt(object, "status", "readyReplicas") ?? 0,
    updateRevision: textAt(object, "status", "updateRevision") ?? "",
    updateStrategy: updateStrategyOf({ spec }),
    restartControllers: restartControllers(object),
    restartsWithConfig: restartsWithConfig(object),
    isFromVaultChart: isFromVaultChart(pod),
    podManagementPolicy: textAt(spec, "podManagementPolicy") ?? "OrderedReady",
    serviceName: textAt(spec, "serviceName") ?? "",
    podLabels: labels,
    claimTemplates: listAt(spec, "volumeClaimTemplates").map((template) => ({
      name: nameOf(template),
      size: textAt(template, "spec", "resources", "requests", "storage") ?? "",
      storageClass: textAt(template, "spec", "storageClassName"),
      accessModes: textsAt(template, "spec", "accessModes"),
    })),
    whenScaled: textAt(spec, "persistentVolumeClaimRetentionPolicy", "whenScaled") ?? "Retain",
    whenDeleted: textAt(spec, "persistentVolumeClaimRetentionPolicy", "whenDeleted") ?? "Retain",
    image: textAt(server, "image") ?? "",
    readiness: probeKind(probe),
    readinessPath: textAt(probe, "httpGet", "path"),
    rejectsSealed: readinessRejectsSealed(pod as V1PodSpec | undefined),
    hookDelay: hookDelay(server),
    cpuLimit: bytesOf(textAt(server, "resources", "limits", "cpu") ?? "") || undefined,
    hasLiveness: at(server, "livenessProbe") !== undefined,
    spreadKeys: listAt(pod, "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
      .filter(
        (term) =>
          at(term, "labelSelector") === undefined || selectorMatchesLabels(at(term, "labelSelector"), labels),
      )
      .map((term) => textAt(term, "topologyKey") ?? "")
      .concat(usesHostPort(pod) ? ["kubernetes.io/hostname"] : []),
    prefersSpread: [
      ...listAt(pod, "affinity", "podAntiAffinity", "preferredDuringSchedulingIgnoredDuringExecution").map(
        (one) => at(one, "podAffinityTerm"),
      ),
      ...listAt(pod, "topologySpreadConstraints"),
    ].some(
      (term) =>
        at(term, "labelSelector") !== undefined && selectorMatchesLabels(at(term, "labelSelector"), labels),
    ),
    nodeSelector: labelsAt(pod, "nodeSelector"),
    nodeName: textAt(pod, "nodeName"),
    nodeTerms: nodeTermsOf(
      at(pod, "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution"),
    ),
    tolerations: listAt(pod, "tolerations").map((one) => ({
      key: textAt(one, "key"),
      operator: textAt(one, "operator"),
      value: textAt(one, "value"),
      effect: textAt(one, "effect"),
    })),
    setsNodeId: setsNodeId(server),
    evictionMarks: evictionMarks(labelsAt(spec, "template", "metadata", "annotations")),
    hostNetwork: booleanAt(pod, "hostNetwork") === true,
    dnsPolicy: textAt(pod, "dnsPolicy") ?? "ClusterFirst",
    dnsSearches: textsAt(pod, "dnsConfig", "searches"),
    hostAliases: listAt(pod, "hostAliases").flatMap((one) => textsAt(one, "hostnames")),
    clusterAddress: literalVariable(server, "BAO_CLUSTER_ADDR"),
    apiAddress: literalVariable(server, "BAO_API_ADDR"),
    mounts: mountViews(pod, server),
    securityContext: { pod: securityContextOf(pod), container: securityContextOf(server) },
  };
}

/** Returns the containers that run next to the server, including init containers that keep running. */
function sidecarsOf(pod: unknown, server: unknown): unknown[] {
  const lasting = listAt(pod, "initContainers").filter((one) => textAt(one, "restartPolicy") === "Always");
  return [...lasting, ...listAt(pod, "containers")].filter((one) => one !== server);
}

function isClusterPort(port: unknown): boolean {
  return numberAt(port, "containerPort") === 8201 && (textAt(port, "protocol") ?? "TCP") === "TCP";
}

/** Returns the server's SELinux level. The container's seLinuxOptions replace those of its pod as a whole. */
export function seLinuxLevelOf({ pod, container }: StatefulSetView["securityContext"]): string | undefined {
  return textAt(container["seLinuxOptions"] ?? pod["seLinuxOptions"], "level") || undefined;
}

function securityContextOf(owner: unknown): Record<string, unknown> {
  const context = at(owner, "securityContext");
  return isMap(context) ? structuredClone(context) : {};
}

function evictionMarks(annotations: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const mark = /^(?:descheduler\.alpha\.kubernetes\.io|cluster-autoscaler\.kubernetes\.io|karpenter\.sh)\//;
  return Object.fromEntries(Object.entries(annotations).filter(([key]) => mark.test(key)));
}

function probeKind(probe: unknown): StatefulSetView["readiness"] {
  if (at(probe, "httpGet") !== undefined) return "http";
  if (at(probe, "exec") !== undefined) return "exec";
  return at(probe, "tcpSocket") !== undefined ? "tcp" : "none";
}

/** Parses the `nodeSelectorTerms` of the node affinity of a pod or a PersistentVolume. */
export function nodeTermsOf(selector: unknown): NodeTerm[][] {
  return listAt(selector, "nodeSelectorTerms").map((term) =>
    [...listAt(term, "matchExpressions"), ...listAt(term, "matchFields")].map((one) => ({
      key: textAt(one, "key") ?? "",
      operator: textAt(one, "operator") ?? "",
      values: textsAt(one, "values"),
    })),
  );
}

/**
 * Returns true if the pod uses the host's network or a host port. Two such pods cannot run on the same node.
 */
function usesHostPort(pod: unknown): boolean {
  const ports = listAt(pod, "containers").flatMap((one) => listAt(one, "ports"));
  return (
    booleanAt(pod, "hostNetwork") === true || ports.some((port) => (numberAt(port, "hostPort") ?? 0) > 0)
  );
}

export interface PodView {
  readonly name: string;
  readonly uid: string;
  readonly ordinal: number;
  readonly revision: string;
  readonly createdAt: number;
  readonly podIP?: string | undefined;
  readonly hostIP?: string | undefined;
  readonly node: string;
  readonly phase: string;
  readonly ready: boolean;
  /** True if the running server was ready, and its readiness probe now fails. */
  readonly hasLostReadiness: boolean;
  /** True if the pod is not ready because its node has stopped reporting to the control plane. */
  readonly isOnLostNode: boolean;
  readonly terminating: boolean;
  /** The name of the server's container. */
  readonly container: string;
  /**
   * The reason why the server container is waiting, such as ImagePullBackOff. It is absent once the container
   * has started.
   */
  readonly waitingFor?: string;
  /** True if the server has exited and has not become ready since. */
  readonly isCrashing: boolean;
  /** Present if the server has exited at least once in this pod. */
  readonly hasRestarted?: true;
  /** The state of the init container that copies the data to Raft. Only the pod of the cutover has one. */
  readonly copy?: CopyState;
  /** For how many seconds the pod's init containers ran, without those of the copy. */
  readonly initSeconds: number;
  readonly image: string;
  readonly seLinuxLevel?: string | undefined;
  /** The names of the pod's volumes that are not deleted with it. */
  readonly lastingVolumes: readonly string[];
  readonly setsNodeId: boolean;
  /** Whether the server process can read the token of its ServiceAccount. */
  readonly token: ReturnType<typeof serverToken>;
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Returns the view of a pod of the StatefulSet `release`, or undefined if the pod's name is not
 * `<release>-<ordinal>`.
 */
export function podView(object: unknown, release: string): PodView | undefined {
  const name = nameOf(object);
  const ordinal = ordinalOf(name, release);
  if (ordinal === undefined) return undefined;
  const labels = labelsAt(object, "metadata", "labels");
  const server = serverContainer(listAt(object, "spec", "containers"));
  const status = listAt(object, "status", "containerStatuses").find(
    (one) => textAt(one, "name") === textAt(server, "name"),
  );
  const waitingFor = textAt(status, "state", "waiting", "reason");
  const copy = copyStateOf(object as V1Pod);
  return {
    name,
    uid: textAt(object, "metadata", "uid") ?? "",
    ordinal,
    revision: revisionOf(object) ?? "",
    createdAt: creationTime(object),
    node: textAt(object, "spec", "nodeName") ?? "",
    podIP: textAt(object, "status", "podIP"),
    hostIP: textAt(object, "status", "hostIP"),
    phase: textAt(object, "status", "phase") ?? "",
    ...readinessOf(object, status),
    terminating: at(object, "metadata", "deletionTimestamp") !== undefined,
    container: textAt(server, "name") ?? "",
    ...(waitingFor !== undefined && { waitingFor }),
    isCrashing: isCrashing(status),
    ...(at(status, "lastState", "terminated") !== undefined && { hasRestarted: true }),
    ...(copy !== undefined && { copy }),
    initSeconds: initSeconds(object),
    image: textAt(server, "image") ?? "",
    seLinuxLevel: seLinuxLevelOf({
      pod: securityContextOf(at(object, "spec")),
      container: securityContextOf(server),
    }),
    lastingVolumes: listAt(object, "spec", "volumes")
      .filter((volume) => (at(volume, "emptyDir") ?? at(volume, "ephemeral")) === undefined)
      .map((volume) => textAt(volume, "name") ?? ""),
    setsNodeId: setsNodeId(server),
    token: serverToken(at(object, "spec")),
    labels,
  };
}

/** Returns when the pod was created, in milliseconds since 1970. */
export function creationTime(pod: unknown): number {
  return new Date((pod as V1Pod).metadata?.creationTimestamp ?? 0).getTime();
}

function initSeconds(pod: unknown): number {
  return listAt(pod, "status", "initContainerStatuses")
    .filter((one) => textAt(one, "name")?.startsWith(COPY_CONTAINER) === false)
    .map((one) => runTimeMs(at(one, "state", "terminated")) / 1000)
    .filter((seconds) => seconds > 0)
    .reduce((sum, seconds) => sum + seconds, 0);
}

/** Returns for how long a terminated container ran, or NaN if its state does not say so. */
function runTimeMs(terminated: unknown): number {
  const time = (field: string): number => Date.parse(textAt(terminated, field) ?? "");
  return time("finishedAt") - time("startedAt");
}

/**
 * A container that ran for longer than this had started successfully, so its exit does not count as a crash
 * loop.
 */
const START_MS = 60_000;

/**
 * Returns true if a container has exited or is in a crash loop. In a crash loop the container is briefly
 * running now and then, so a running container that is not ready also counts if its previous run was short.
 */
function isCrashing(status: unknown): boolean {
  if (at(status, "state", "terminated") !== undefined) return true;
  const previous = at(status, "lastState", "terminated");
  if (previous === undefined || booleanAt(status, "ready") === true) return false;
  if (at(status, "state", "running") === undefined) return true;
  return runTimeMs(previous) < START_MS;
}

/**
 * Returns true if the chart gives this container its pod's name as the node id. The chart sets BAO_RAFT_NODE_ID with
 * `valueFrom`, so a variable with a literal `value` is the user's own.
 */
export function setsNodeId(server: unknown): boolean {
  const isOfChart = (one: unknown): boolean =>
    textAt(one, "name") === "BAO_RAFT_NODE_ID" && at(one, "value") === undefined;
  return listAt(server, "env").some(isOfChart);
}

/** The number N in a name `<prefix>-N`. */
export function ordinalOf(name: string, prefix: string): number | undefined {
  if (!name.startsWith(`${prefix}-`)) return undefined;
  const rest = name.slice(prefix.length + 1);
  return /^(0|[1-9]\d{0,3})$/.test(rest) ? Number(rest) : undefined;
}

export interface TaintView {
  readonly key: string;
  readonly value: string;
  readonly effect: string;
}

export interface NodeView {
  readonly name: string;
  readonly hostname: string;
  readonly ready: boolean;
  readonly unschedulable: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly TaintView[];
  /** The node's operating system, such as "Rocky Linux 9.5 (Blue Onyx)". */
  readonly osImage: string;
}

export function nodeView(object: unknown): NodeView {
  const labels = labelsAt(object, "metadata", "labels");
  return {
    name: nameOf(object),
    hostname: labels["kubernetes.io/hostname"] ?? nameOf(object),
    ready: listAt(object, "status", "conditions").some(
      (one) => textAt(one, "type") === "Ready" && textAt(one, "status") === "True",
    ),
    unschedulable: booleanAt(object, "spec", "unschedulable") === true,
    labels,
    osImage: textAt(object, "status", "nodeInfo", "osImage") ?? "",
    taints: listAt(object, "spec", "taints").map((one) => ({
      key: textAt(one, "key") ?? "",
      value: textAt(one, "value") ?? "",
      effect: textAt(one, "effect") ?? "",
    })),
  };
}

/** The kubelet may report the end of a container a moment after it has started the next one. */
const RESTART_REPORT_MS = 3_000;

/** @param status the status of the server's container */
function readinessOf(
  pod: unknown,
  status: unknown,
): Pick<PodView, "ready" | "hasLostReadiness" | "isOnLostNode"> {
  const conditions = listAt(pod, "status", "conditions");
  const [all, containers] = ["Ready", "ContainersReady"].map((type) =>
    conditions.find((one) => textAt(one, "type") === type),
  );
  const ready = textAt(all, "status") === "True";
  const startedAt = Date.parse(textAt(status, "state", "running", "startedAt") ?? "");
  const changedAt = Date.parse(textAt(all, "lastTransitionTime") ?? "");
  return {
    ready,
    hasLostReadiness:
      !ready && booleanAt(status, "ready") === false && changedAt - startedAt > RESTART_REPORT_MS,
    // The node controller changes only the condition Ready. The kubelet changes both, except for a readiness gate.
    isOnLostNode:
      !ready && textAt(containers, "status") === "True" && textAt(all, "reason") !== "ReadinessGatesNotReady",
  };
}
