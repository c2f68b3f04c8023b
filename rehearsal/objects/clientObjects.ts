import { gzipSync } from "node:zlib";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { goClientFlags, goClientsCommand, type GoClients } from "./goClients.ts";
import { NODE_IMAGE } from "./names.ts";
import { SOURCE_NAMESPACE } from "./namespaces.ts";

export const LOAD_NAMESPACE = "openbao-client";
export const LOAD_POD = "openbao-client";
export const LOAD_SCRIPT = "client";
/** How long the client may take to end. A Go client gives up on a request after 60 s. */
export const END_SECONDS = 75;
/**
 * The Secret with the client load's restricted OpenBao token, under the key `token`. It is created when the
 * source server is installed.
 */
export const LOAD_TOKEN_SECRET = "openbao-client-token";
/**
 * Pods with this label may reach OpenBao's port 8200 (see networkpolicy.yaml in the sample GitOps
 * repository).
 */
export const CLIENT_LABEL = { "openbao-client": "true" } as const;

/**
 * Anti-affinity that keeps the client off the server's node if possible, so that the client's log survives a
 * failure of that node.
 */
const BESIDE_SERVER = {
  weight: 100,
  podAffinityTerm: {
    topologyKey: "kubernetes.io/hostname",
    namespaces: [SOURCE_NAMESPACE],
    labelSelector: { matchLabels: { component: "server" } },
  },
};

const CA_FILE = "/token/ca.crt";
const TMP = { name: "tmp", emptyDir: {} };

/** Size of each part of a program. A ConfigMap can contain at most 1 MiB. */
const PART_BYTES = 700 * 1024;

/** The settings of the client load. */
export interface LoadSettings {
  /** HOST:PORT of OpenBao's Service. */
  readonly address: string;
  /**
   * Name of the Ingress whose Service receives the writes. @default none: all requests go to OpenBao's main
   * Service
   */
  readonly ingress?: string;
  /** Go clients that make the writes and reads in turn, instead of the client itself. @default none */
  readonly go?: GoClients | undefined;
  /** A node on which the client must not run. @default none */
  readonly awayFrom?: string | undefined;
  /** KV v2 path to write below, without `data/`: `secret/load/<run>`. */
  readonly prefix: string;
  /** The id in the names of the items that the client deletes and recreates. @default none: it only adds secrets */
  readonly changes?: string;
  /** The id in the names of the client's transit keys, and whether malformed requests create them. @default none */
  readonly encryption?: { readonly id: string; readonly provokes: boolean };
  /** The role from which the client gets an identity token to keep. @default none */
  readonly identityRole?: string | undefined;
  /** Whether all writes go to one secret. @default false */
  readonly overwrites?: boolean | undefined;
  /** Milliseconds between two writes. */
  readonly intervalMs: number;
  /** Timeout of one attempt, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * Whether the client uses TLS. It then trusts the CA that is in the same Secret as its token. @default
   * false
   */
  readonly tls?: boolean;
}

/**
 * Compresses a binary and splits it into ConfigMaps, so that the cluster needs no container image from this
 * project.
 */
export function programParts(
  binary: Buffer,
  owner: string,
): (KubeObject & { binaryData: Record<string, string> })[] {
  const packed = gzipSync(binary, { level: 9 });
  const count = Math.ceil(packed.length / PART_BYTES);
  return Array.from({ length: count }, (_, at) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `${owner}-${partKey(at)}`, namespace: LOAD_NAMESPACE },
    binaryData: { [partKey(at)]: packed.subarray(at * PART_BYTES, (at + 1) * PART_BYTES).toString("base64") },
  }));
}

/**
 * Returns the client's ServiceAccount, Role and RoleBinding, each with its API collection path. They only
 * allow watching the Ingresses in the source server's namespace.
 */
export function clientAccount(): [collection: string, object: KubeObject & Record<string, unknown>][] {
  const apiGroup = "rbac.authorization.k8s.io";
  const rbac = `/apis/${apiGroup}/v1/namespaces/${SOURCE_NAMESPACE}`;
  const named = { apiVersion: `${apiGroup}/v1`, metadata: { name: LOAD_POD } };
  const rules = [{ apiGroups: ["networking.k8s.io"], resources: ["ingresses"], verbs: ["watch"] }];
  const roleRef = { apiGroup, kind: "Role", name: LOAD_POD };
  const subjects = [{ kind: "ServiceAccount", name: LOAD_POD, namespace: LOAD_NAMESPACE }];
  return [
    [
      `/api/v1/namespaces/${LOAD_NAMESPACE}/serviceaccounts`,
      { ...named, apiVersion: "v1", kind: "ServiceAccount" },
    ],
    [`${rbac}/roles`, { ...named, kind: "Role", rules }],
    [`${rbac}/rolebindings`, { ...named, kind: "RoleBinding", roleRef, subjects }],
  ];
}

/** Returns the client's pod. It is never restarted, so that its log covers exactly one run. */
export function clientPod(settings: LoadSettings): KubeObject & { spec: object } {
  const { go, encryption, tls = false } = settings;
  const [mount, ...rest] = settings.prefix.split("/");
  const args = [
    `--address=${settings.address}`,
    ...(settings.ingress === undefined ? [] : [`--ingress=${SOURCE_NAMESPACE}/${settings.ingress}`]),
    ...(go === undefined ? [] : goClientFlags(go)),
    `--prefix=${[mount, "data", ...rest].join("/")}`,
    ...(settings.overwrites === true ? ["--overwrite"] : []),
    ...(settings.changes === undefined ? [] : [`--changes=${settings.changes}`]),
    ...(encryption === undefined ? [] : [`--encrypt=${encryption.id}`]),
    ...(encryption?.provokes === true ? ["--provoke"] : []),
    ...(settings.identityRole === undefined ? [] : [`--identity-role=${settings.identityRole}`]),
    `--interval-ms=${settings.intervalMs}`,
    `--timeout-ms=${settings.timeoutMs}`,
    ...(tls ? [`--ca-file=${CA_FILE}`] : []),
  ];
  const volumes = [{ name: "token", secret: { secretName: LOAD_TOKEN_SECRET, defaultMode: 0o440 } }];
  const spec = scriptSpec({ name: LOAD_SCRIPT, args, volumes });
  if (go !== undefined) {
    const command = goClientsCommand(go, tls ? CA_FILE : undefined);
    spec.containers.push(container("go-clients", go.image, command, [...volumes, TMP]));
    spec.volumes.push(TMP);
  }
  const otherNodes = {
    matchFields: [{ key: "metadata.name", operator: "NotIn", values: [settings.awayFrom] }],
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: LOAD_POD, namespace: LOAD_NAMESPACE, labels: { ...CLIENT_LABEL, app: LOAD_POD } },
    spec: {
      ...spec,
      restartPolicy: "Never",
      serviceAccountName: LOAD_POD,
      terminationGracePeriodSeconds: END_SECONDS,
      affinity: {
        podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [BESIDE_SERVER] },
        ...(settings.awayFrom !== undefined && {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [otherNodes] },
          },
        }),
      },
    },
  };
}

/** A script that the rehearsal runs in a pod, with its arguments and volumes. */
interface PodProgram {
  readonly name: string;
  /** @default none */
  readonly args?: readonly string[];
  /** Each volume is mounted at /NAME, where NAME is the volume's name. @default none */
  readonly volumes?: readonly Volume[];
}

type Volume = Readonly<Record<string, unknown>> & { readonly name: string };
type PodSpec = Readonly<Record<string, unknown>> & { containers: object[]; volumes: Volume[] };

/**
 * Returns a ConfigMap that contains a script, so that the cluster needs no container image from this project
 * and the user needs no compiler.
 */
export function scriptObject(name: string, text: string): KubeObject & { data: Record<string, string> } {
  const metadata = { name: `${name}-script`, namespace: LOAD_NAMESPACE };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data: { "main.cjs": text } };
}

/** Returns the spec of a pod in which Node runs the script from `scriptObject` with this name. */
export function scriptSpec({ name, args = [], volumes = [] }: PodProgram): PodSpec {
  const script = { name: "script", configMap: { name: `${name}-script` } };
  return podSpec(name, NODE_IMAGE, ["node", "/script/main.cjs", ...args], [...volumes, script]);
}

/**
 * Returns the spec of a pod that unpacks a compiled program and runs it.
 * @param parts names of the ConfigMaps that contain the program
 * @param image an image with a shell, cat, gunzip and chmod
 */
export function programSpec(name: string, parts: readonly string[], image: string): object {
  const unpack = 'cat /parts/* | gunzip > "$1" && chmod 0755 "$1" && exec "$@"';
  const sources = parts.map((part) => ({ configMap: { name: part } }));
  const volumes = [{ name: "parts", projected: { sources } }, TMP];
  return podSpec(name, image, ["/bin/sh", "-ec", unpack, "unpack", `/tmp/${name}`], volumes);
}

function podSpec(
  name: string,
  image: string,
  command: readonly string[],
  volumes: readonly Volume[],
): PodSpec {
  return {
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000, fsGroup: 1000 },
    containers: [container(name, image, command, volumes)],
    volumes: [...volumes],
  };
}

function container(
  name: string,
  image: string,
  command: readonly string[],
  volumes: readonly Volume[],
): object {
  return {
    name,
    image,
    imagePullPolicy: "IfNotPresent",
    command,
    resources: { requests: { cpu: "20m", memory: "32Mi" } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
    volumeMounts: volumes.map((volume) => ({ name: volume.name, mountPath: `/${volume.name}` })),
  };
}

function partKey(at: number): string {
  return `part-${String(at).padStart(3, "0")}`;
}
