// The trial's pod is the server's pod. This file has all that is taken away from it, each with its reason.
import type {
  V1Container,
  V1PodSpec,
  V1PodTemplateSpec,
  V1StatefulSet,
  V1Volume,
  V1VolumeMount,
} from "@kubernetes/client-node";
import { selectorTakes } from "../cluster/selector";
import { serverContainer } from "../cluster/serverContainer";
import { COPY_PORT } from "../openbao/config/loopbackConfig";
import { SCRIPT } from "./jobResult";
import { ASKS_FOR_EVICTION } from "./podEviction";
import { neededContainers, type CopyNeeds } from "./trialContainers";

type Words = Readonly<Record<string, string>>;

export interface TrialPod extends CopyNeeds {
  /** Selectors of the namespace's Services. @default none */
  readonly services?: readonly Words[];
}

/** They have others call the pod, back it up, publish it or register it as the server, or give it the server's address. */
const AS_THE_SERVER =
  /(?:^|\.)(?:prometheus\.io|velero\.io|k8up\.io|external-dns\.alpha\.kubernetes\.io|consul\.hashicorp\.com)\/|\/(?:ipAddrs|hwAddr|ip_address|mac_address)/;
/** In the networks of Multus. */
const FIXED_ADDRESS = /"(?:ips|mac)"\s*:/;
/** The API server refuses a pod that has this for a container that it lacks. */
const OF_A_CONTAINER = /^(container\.[\w.]+\.kubernetes\.io\/)(.*)$/;
/** The node need not have room for the server twice. Other resources are devices, such as a TPM. */
const SIZE = /^(?:cpu|memory|ephemeral-storage|hugepages-.*)$/;
/** Kinds of volume of which each pod gets its own. */
const OF_THE_POD = ["emptyDir", "ephemeral", "secret", "configMap", "projected", "downwardAPI", "image"];
/** For a copy that others could take for the server at the usual port. */
const OTHER_PORT = 18_200;

/**
 * Pure: where the copy listens, on loopback. On the node's network the real server has the usual port, and a sidecar would
 * unseal, back up or publish what it finds there.
 */
export function portOfCopy({ spec }: V1StatefulSet, trial: TrialPod): number {
  const pod = spec?.template.spec;
  const { sidecars } = neededContainers(pod, trial);
  return sidecars.length > 0 || isOnNodeNetwork(pod, trial) ? OTHER_PORT : COPY_PORT;
}

/** Pure: the server's pod, in which the Job's script runs in the server's place. @param own what any Job's pod has */
export function trialPod(own: V1PodTemplateSpec, set: V1StatefulSet, trial: TrialPod): V1PodTemplateSpec {
  const { metadata, spec: pod } = set.spec?.template ?? {};
  const { automountServiceAccountToken: _token, enableServiceLinks: _links, ...job } = own.spec!;
  // Where a second server may not go is no rule for the copy, which goes to the server's volume.
  const { affinity: _affinity, topologySpreadConstraints: _spread, ...rest } = pod ?? {};
  const server = serverContainer(pod?.containers) ?? { name: SCRIPT };
  const script = job.containers[0]!;
  const volumes = new CopyVolumes(set, job.volumes ?? [], trial);
  const taken = [script, ...(job.initContainers ?? [])].map(({ name }) => name);
  const beside = (one: V1Container): V1Container => ({
    ...idle(one),
    name: taken.includes(one.name) ? renamed(one.name) : one.name,
    volumeMounts: volumes.ofHelper(one),
    // It keeps the user of the server's pod, which may be root.
    securityContext: { ...userOf(pod), ...one.securityContext },
  });
  const { inits, sidecars } = neededContainers(pod, trial);
  const isNative = (one: V1Container) => pod?.initContainers?.includes(one) === true;
  const before = (pod?.initContainers ?? []).filter((one) => [...inits, ...sidecars].includes(one));
  const initContainers = [...(job.initContainers ?? []), ...before.map(beside)];
  const containers = [
    inPlaceOf(server, script, volumes.ofServer(server, script), trial),
    ...sidecars.filter((one) => !isNative(one)).map(beside),
  ];
  const spec: V1PodSpec = {
    ...rest,
    ...job,
    hostNetwork: isOnNodeNetwork(pod, trial),
    initContainers,
    containers,
    volumes: volumes.all(),
  };
  return {
    metadata: {
      labels: { ...unselected(set, trial), ...own.metadata?.labels },
      annotations: {
        ...annotationsOf(metadata?.annotations, server.name),
        ...own.metadata?.annotations,
        "consul.hashicorp.com/connect-inject": "false",
      },
    },
    spec: asServer(spec, `${set.metadata?.name}-0`, server.name),
  };
}

/** The name of a container or a volume of the server, where the Job has one of the same name. */
export function renamed(name: string): string {
  return `server-${name}`;
}

/** An auto-unseal may need it, as for a cloud's metadata. An unseal key must not go over the loopback of a whole node. */
function isOnNodeNetwork(pod: V1PodSpec | undefined, { autoUnseal }: TrialPod): boolean {
  return pod?.hostNetwork === true && autoUnseal;
}

/** The server's container with the script as its command. */
function inPlaceOf(
  server: V1Container,
  script: V1Container,
  volumeMounts: V1VolumeMount[],
  { autoUnseal }: TrialPod,
): V1Container {
  const { args: _args, resources: theirs, ...rest } = idle(server);
  const devices = Object.entries(autoUnseal ? (theirs?.limits ?? {}) : {}).filter(
    ([name]) => !SIZE.test(name),
  );
  const limits = { ...Object.fromEntries(devices), ...script.resources?.limits };
  const isOwn = (name: string) => script.env?.some((one) => one.name === name) === true;
  const {
    runAsUser: _user,
    runAsGroup: _group,
    runAsNonRoot: _root,
    ...rights
  } = server.securityContext ?? {};
  return {
    ...rest,
    ...script,
    env: [...(server.env ?? []).filter(({ name }) => !isOwn(name)), ...(script.env ?? [])],
    resources: { ...script.resources, ...(Object.keys(limits).length > 0 && { limits }) },
    securityContext: {
      ...(!autoUnseal || rights.privileged !== true ? script.securityContext : {}),
      // Plugins write where the server can: into /tmp, and into their folder.
      readOnlyRootFilesystem: rights.readOnlyRootFilesystem ?? false,
      // Only the device of a seal may need more rights than any Job has.
      ...(autoUnseal && rights),
    },
    volumeMounts,
  };
}

/** Hooks unseal, initialise and register; probes would end a copy that is sealed; a port of the node is the server's. */
function idle(container: V1Container): V1Container {
  const { lifecycle: _hooks, ports: _ports, ...probed } = container;
  const { livenessProbe: _live, readinessProbe: _ready, startupProbe: _started, ...rest } = probed;
  return rest;
}

function userOf(pod: V1PodSpec | undefined): V1Container["securityContext"] {
  const { runAsUser, runAsGroup, runAsNonRoot = false } = pod?.securityContext ?? {};
  return {
    ...(runAsUser !== undefined && { runAsUser }),
    ...(runAsGroup !== undefined && { runAsGroup }),
    runAsNonRoot,
  };
}

/**
 * The server's labels, less those by which a Service would send clients to the copy, the StatefulSet would count it, or the
 * server would keep it off its node. The chart's Services, also those that Raft adds, all ask for `component`.
 */
function unselected({ spec }: V1StatefulSet, { services = [] }: TrialPod): Words {
  const { component: _component, ...labels } = spec?.template.metadata?.labels ?? {};
  const apart =
    spec?.template.spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const named = [
    spec?.selector,
    ...services.map((matchLabels) => ({ matchLabels, matchExpressions: [] })),
    ...(apart ?? []).map(({ labelSelector }) => labelSelector),
  ]
    .filter((selector) => selectorTakes(selector, labels))
    .flatMap((one) => [
      ...Object.keys(one?.matchLabels ?? {}),
      ...(one?.matchExpressions ?? []).map(({ key }) => key),
    ]);
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !named.includes(name)));
}

function annotationsOf(all: Words | undefined, server: string): Words {
  const kept = Object.entries(all ?? {}).flatMap(([name, value]) => {
    if (AS_THE_SERVER.test(name) || FIXED_ADDRESS.test(value) || name === ASKS_FOR_EVICTION) return [];
    const [, prefix, container] = OF_A_CONTAINER.exec(name) ?? [];
    if (prefix === undefined) return [[name, value] as const];
    return container === server ? [[prefix + SCRIPT, value] as const] : [];
  });
  return Object.fromEntries(kept);
}

/** A variable with the pod's name gets the server's, as the chart's HOSTNAME; who asks for its container gets the script's. */
function asServer(spec: V1PodSpec, pod: string, container: string): V1PodSpec {
  const copy = JSON.parse(JSON.stringify(spec), (key, value: unknown) =>
    key === "containerName" && value === container ? SCRIPT : value,
  ) as V1PodSpec;
  for (const one of [...(copy.initContainers ?? []), ...copy.containers])
    one.env = (one.env ?? []).map((variable) =>
      variable.valueFrom?.fieldRef?.fieldPath === "metadata.name"
        ? { name: variable.name, value: pod }
        : variable,
    );
  return copy;
}

/** The server's volumes in the trial's pod, where only the Job's script may write to what outlives the pod. */
class CopyVolumes {
  private readonly used = new Map<string, V1Volume>();

  constructor(
    private readonly set: V1StatefulSet,
    private readonly own: readonly V1Volume[],
    private readonly trial: TrialPod,
  ) {}

  ofServer({ volumeMounts = [] }: V1Container, script: V1Container): V1VolumeMount[] {
    const own = script.volumeMounts ?? [];
    const theirs = volumeMounts
      .filter(({ mountPath }) => !own.some((one) => one.mountPath === mountPath.replace(/\/$/, "")))
      .filter((mount) => !this.isIdleClaim(mount));
    return [...own, ...theirs.flatMap((mount) => this.mounted(mount, true))];
  }

  ofHelper({ volumeMounts = [] }: V1Container): V1VolumeMount[] {
    return volumeMounts.flatMap((mount) => this.mounted(mount, mount.readOnly === true));
  }

  all(): V1Volume[] {
    return [...this.own, ...this.used.values()];
  }

  /** A claim may be for one pod at a time. */
  private isIdleClaim({ name, mountPath }: V1VolumeMount): boolean {
    const { autoUnseal, config = "" } = this.trial;
    return (
      this.volume(name)?.persistentVolumeClaim !== undefined && !autoUnseal && !config.includes(mountPath)
    );
  }

  /** @param onlyReads who does gets the real data; others get an empty folder for a claim template, as on a new server */
  private mounted(mount: V1VolumeMount, onlyReads: boolean): V1VolumeMount[] {
    const isTemplate = this.set.spec?.volumeClaimTemplates?.some((one) => one.metadata?.name === mount.name);
    const isTaken = this.own.some(({ name }) => name === mount.name);
    if (isTemplate === true && isTaken && onlyReads) return [{ ...mount, readOnly: true }];
    const volume = isTemplate === true ? { emptyDir: {} } : this.volume(mount.name);
    if (volume === undefined) return [];
    const name = isTaken ? renamed(mount.name) : mount.name;
    this.used.set(name, { ...volume, name });
    return [{ ...mount, name, ...(!OF_THE_POD.some((kind) => kind in volume) && { readOnly: true }) }];
  }

  private volume(name: string): V1Volume | undefined {
    return this.set.spec?.template.spec?.volumes?.find((one) => one.name === name);
  }
}
