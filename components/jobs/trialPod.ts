// Builds the pod of the trial migration, which runs a test server on a copy of the data, from the server's
// pod. This file lists everything that is removed from the server's pod, each with its reason.
import type {
  V1Container,
  V1PodSpec,
  V1PodTemplateSpec,
  V1StatefulSet,
  V1Volume,
  V1VolumeMount,
} from "@kubernetes/client-node";
import { selectorMatchesLabels } from "../cluster/selector.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { COPY_PORT } from "../openbao/config/loopbackConfig.ts";
import { SCRIPT_CONTAINER } from "./jobResult.ts";
import { isPerPod } from "./pathPlace.ts";
import { ASKS_FOR_EVICTION } from "./podEviction.ts";
import { neededContainers, type CopyNeeds } from "./trialContainers.ts";

type StringMap = Readonly<Record<string, string>>;

export interface TrialPod extends CopyNeeds {
  /** Selectors of the namespace's Services. @default none */
  readonly services?: readonly StringMap[];
}

/**
 * Matches annotations that the trial migration's test pod must not inherit from the server's pod. They make
 * other tools scrape, back up, publish or register the pod as the server, or give it the server's IP or MAC
 * address.
 */
const SERVER_IDENTITY =
  /(?:^|\.)(?:prometheus\.io|velero\.io|k8up\.io|external-dns\.alpha\.kubernetes\.io|consul\.hashicorp\.com)\/|\/(?:ipAddrs|hwAddr|ip_address|mac_address)/;
/** Matches a fixed IP or MAC address in the value of Multus's network annotation. */
const FIXED_ADDRESS = /"(?:ips|mac)"\s*:/;
/**
 * Matches an annotation that applies to one container. The API server rejects a pod that has such an
 * annotation for a container that does not exist.
 */
const CONTAINER_ANNOTATION = /^(container\.[\w.]+\.kubernetes\.io\/)(.*)$/;
/**
 * Matches the resource limits that the trial migration's test pod does not inherit from the server's pod,
 * because the node may not have room for a second server. All other resources are devices, such as a TPM.
 */
const SIZE_RESOURCE = /^(?:cpu|memory|ephemeral-storage|hugepages-.*)$/;
/** Where the script has the real data volume if the test server has an empty one at the usual path. */
const REAL_DATA = "/openbao/first-data";
/**
 * The port of the trial migration's test server when the usual port would let others mistake it for the real
 * server.
 */
const OTHER_PORT = 18_200;

/**
 * Returns the loopback port on which the trial migration's test server listens. It avoids the usual port in
 * two cases: on the host network, where the real server has that port, and beside a sidecar, which might
 * unseal, back up or publish any server that it finds there.
 */
export function trialServerPort({ spec }: V1StatefulSet, trial: TrialPod): number {
  const pod = spec?.template.spec;
  const { sidecars } = neededContainers(pod, trial);
  return sidecars.length > 0 || isOnNodeNetwork(pod, trial) ? OTHER_PORT : COPY_PORT;
}

/**
 * Builds the trial migration's test pod: a copy of the server's pod in which the Job's script runs instead of
 * the server.
 * @param own the pod that buildJob makes for every Job
 */
export function trialPod(own: V1PodTemplateSpec, set: V1StatefulSet, trial: TrialPod): V1PodTemplateSpec {
  const { metadata, spec: pod } = set.spec?.template ?? {};
  const { automountServiceAccountToken: _token, enableServiceLinks: _links, ...job } = own.spec!;
  // Drop the rules that spread the servers across nodes. The trial migration's test pod must run on the node
  // of the server's volume.
  const { affinity: _affinity, topologySpreadConstraints: _spread, ...rest } = pod ?? {};
  const server = serverContainer(pod?.containers) ?? { name: SCRIPT_CONTAINER };
  const script = trial.newServer ? withDataMoved(job.containers[0]!) : job.containers[0]!;
  const volumes = new CopyVolumes(set, job.volumes ?? [], trial);
  const taken = [script, ...(job.initContainers ?? [])].map(({ name }) => name);
  const asHelper = (one: V1Container): V1Container => ({
    ...withoutHooksProbesAndPorts(one),
    name: taken.includes(one.name) ? prefixedName(one.name) : one.name,
    volumeMounts: volumes.ofHelper(one),
    // A sidecar or init container keeps the user of the server's pod, which may be root.
    securityContext: { ...userOf(pod), ...one.securityContext },
  });
  const { inits, sidecars } = neededContainers(pod, trial);
  const isNative = (one: V1Container) => pod?.initContainers?.includes(one) === true;
  const before = (pod?.initContainers ?? []).filter((one) => [...inits, ...sidecars].includes(one));
  const initContainers = [...(job.initContainers ?? []), ...before.map(asHelper)];
  const containers = [
    scriptContainer(server, script, volumes.ofServer(server, script), trial),
    ...sidecars.filter((one) => !isNative(one)).map(asHelper),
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
      labels: { ...unselectedLabels(set, trial), ...own.metadata?.labels },
      annotations: {
        ...inheritedAnnotations(metadata?.annotations, server.name),
        ...own.metadata?.annotations,
        "consul.hashicorp.com/connect-inject": "false",
      },
    },
    spec: withServerIdentity(spec, `${set.metadata?.name}-0`, server.name),
  };
}

/**
 * Returns the name for one of the server's containers or volumes when the Job already uses its original name.
 */
export function prefixedName(name: string): string {
  return `server-${name}`;
}

/**
 * Returns true if the trial migration's test pod uses the host network as the server does. It does so only
 * with auto-unseal, which may need it to reach a cloud's metadata service. An unseal key must not be sent
 * over a loopback interface that the whole node shares.
 */
function isOnNodeNetwork(pod: V1PodSpec | undefined, { autoUnseal }: TrialPod): boolean {
  return pod?.hostNetwork === true && autoUnseal;
}

/** Returns the script's container with its writable mount of the data volume out of the test server's way. */
function withDataMoved({ env = [], volumeMounts = [], ...script }: V1Container): V1Container {
  return {
    ...script,
    env: [...env, { name: "MIGRATION_DATA_FOLDER", value: REAL_DATA }],
    volumeMounts: volumeMounts.map((mount) =>
      mount.mountPath === "/openbao/data" ? { ...mount, mountPath: REAL_DATA } : mount,
    ),
  };
}

/** Returns the server's container, changed to run the Job's script. */
function scriptContainer(
  server: V1Container,
  script: V1Container,
  volumeMounts: V1VolumeMount[],
  { autoUnseal }: TrialPod,
): V1Container {
  const { args: _args, resources: theirs, ...rest } = withoutHooksProbesAndPorts(server);
  const devices = Object.entries(autoUnseal ? (theirs?.limits ?? {}) : {}).filter(
    ([name]) => !SIZE_RESOURCE.test(name),
  );
  const limits = { ...Object.fromEntries(devices), ...script.resources?.limits };
  const isOwn = (name: string) => script.env?.some((one) => one.name === name) === true;
  const {
    runAsUser: _user,
    runAsGroup: _group,
    runAsNonRoot: _root,
    ...privileges
  } = server.securityContext ?? {};
  return {
    ...rest,
    ...script,
    env: [...(server.env ?? []).filter(({ name }) => !isOwn(name)), ...(script.env ?? [])],
    resources: { ...script.resources, ...(Object.keys(limits).length > 0 && { limits }) },
    securityContext: {
      ...(!autoUnseal || privileges.privileged !== true ? script.securityContext : {}),
      // Plugins need to write where the real server can, such as /tmp and the plugin folder.
      readOnlyRootFilesystem: privileges.readOnlyRootFilesystem ?? false,
      // Inherit the server's privileges only with auto-unseal, because a seal's device may need them.
      ...(autoUnseal && privileges),
    },
    volumeMounts,
  };
}

/**
 * Returns the container without its lifecycle hooks, probes and ports. Hooks may unseal, initialise or
 * register a server, probes would kill a sealed server, and a host port is taken by the real server.
 */
function withoutHooksProbesAndPorts(container: V1Container): V1Container {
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
 * Returns the server's labels without those that would make a Service send clients to the trial migration's
 * test pod, make the StatefulSet count it, or let the server's anti-affinity keep it off the node. All of the
 * chart's Services, including those added for Raft, select the label `component`.
 */
function unselectedLabels({ spec }: V1StatefulSet, { services = [] }: TrialPod): StringMap {
  const { component: _component, ...labels } = spec?.template.metadata?.labels ?? {};
  const antiAffinity =
    spec?.template.spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const named = [
    spec?.selector,
    ...services.map((matchLabels) => ({ matchLabels, matchExpressions: [] })),
    ...(antiAffinity ?? []).map(({ labelSelector }) => labelSelector),
  ]
    .filter((selector) => selectorMatchesLabels(selector, labels))
    .flatMap((one) => [
      ...Object.keys(one?.matchLabels ?? {}),
      ...(one?.matchExpressions ?? []).map(({ key }) => key),
    ]);
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !named.includes(name)));
}

function inheritedAnnotations(all: StringMap | undefined, server: string): StringMap {
  const kept = Object.entries(all ?? {}).flatMap(([name, value]) => {
    if (SERVER_IDENTITY.test(name) || FIXED_ADDRESS.test(value) || name === ASKS_FOR_EVICTION) return [];
    const [, prefix, container] = CONTAINER_ANNOTATION.exec(name) ?? [];
    if (prefix === undefined) return [[name, value] as const];
    return container === server ? [[prefix + SCRIPT_CONTAINER, value] as const] : [];
  });
  return Object.fromEntries(kept);
}

/**
 * Rewrites the pod's references to itself. A variable that takes the pod's name, such as the chart's
 * HOSTNAME, gets the server pod's name. A reference to the server's container is changed to the script's
 * container.
 */
function withServerIdentity(spec: V1PodSpec, pod: string, container: string): V1PodSpec {
  const copy = JSON.parse(JSON.stringify(spec), (key, value: unknown) =>
    key === "containerName" && value === container ? SCRIPT_CONTAINER : value,
  ) as V1PodSpec;
  for (const one of [...(copy.initContainers ?? []), ...copy.containers])
    one.env = (one.env ?? []).map((variable) =>
      variable.valueFrom?.fieldRef?.fieldPath === "metadata.name"
        ? { name: variable.name, value: pod }
        : variable,
    );
  return copy;
}

/**
 * Returns true for a PersistentVolumeClaim that the trial migration's test pod does not need. It is not
 * mounted, because a claim may allow only one pod at a time.
 */
export function isUnusedClaim(
  { spec }: V1StatefulSet,
  { autoUnseal, config = "" }: TrialPod,
  { name, mountPath }: V1VolumeMount,
): boolean {
  const volume = spec?.template.spec?.volumes?.find((one) => one.name === name);
  return volume?.persistentVolumeClaim !== undefined && !autoUnseal && !config.includes(mountPath);
}

/**
 * Maps the server's volumes into the trial migration's test pod, so that only the Job's script can write to a
 * volume that outlives the pod.
 */
class CopyVolumes {
  private readonly used = new Map<string, V1Volume>();
  private readonly set: V1StatefulSet;
  private readonly own: readonly V1Volume[];
  private readonly trial: TrialPod;

  constructor(set: V1StatefulSet, own: readonly V1Volume[], trial: TrialPod) {
    this.set = set;
    this.own = own;
    this.trial = trial;
  }

  ofServer({ volumeMounts = [] }: V1Container, script: V1Container): V1VolumeMount[] {
    const own = script.volumeMounts ?? [];
    const theirs = volumeMounts
      .filter(({ mountPath }) => !own.some((one) => one.mountPath === mountPath.replace(/\/$/, "")))
      .filter((mount) => !isUnusedClaim(this.set, this.trial, mount));
    return [...own, ...theirs.flatMap((mount) => this.mounted(mount, true))];
  }

  ofHelper({ volumeMounts = [] }: V1Container): V1VolumeMount[] {
    return volumeMounts.flatMap((mount) => this.mounted(mount, mount.readOnly === true));
  }

  all(): V1Volume[] {
    return [...this.own, ...this.used.values()];
  }

  /**
   * Returns the mount for the trial migration's test pod, and records the volume that it needs.
   * @param onlyReads true if the container only reads the volume. It then sees the real data of a claim
   * template that the Job mounts, too, unless the pod imitates a new server. Any other mount of a claim template gets an empty folder, as on a new
   * server.
   */
  private mounted(mount: V1VolumeMount, onlyReads: boolean): V1VolumeMount[] {
    const isTemplate = this.set.spec?.volumeClaimTemplates?.some((one) => one.metadata?.name === mount.name);
    const isTaken = this.own.some(({ name }) => name === mount.name);
    if (isTemplate === true && isTaken && onlyReads && !this.trial.newServer)
      return [{ ...mount, readOnly: true }];
    const volume = isTemplate === true ? { emptyDir: {} } : this.volume(mount.name);
    if (volume === undefined) return [];
    const name = isTaken ? prefixedName(mount.name) : mount.name;
    this.used.set(name, { ...volume, name });
    return [{ ...mount, name, ...(!isPerPod(volume) && { readOnly: true }) }];
  }

  private volume(name: string): V1Volume | undefined {
    return this.set.spec?.template.spec?.volumes?.find((one) => one.name === name);
  }
}
