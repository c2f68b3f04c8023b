// Runs Argo CD on this machine: the real one from conda-forge, or else its stand-in.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { connect, isIPv4, Socket } from "node:net";
import { delimiter, dirname } from "node:path";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { plainEnvironment, tryRun, type Log } from "../cluster/run.ts";
import { OWN_LABELS } from "../objects/namespaces.ts";
import { ignoreStatus } from "../objects/requests.ts";
import { ArgoCdStandIn, DEFINITIONS_FOLDER } from "../standins/argoCd/argoCd.ts";
import { installCrds } from "../standins/crds/installCrds.ts";
import { executablesOnPath, locate } from "../tools/locate.ts";
import { nodeArguments } from "../tools/ownPrograms.ts";
import { partOf } from "../tools/toolList.ts";
import { ensureTools, toolPath } from "../tools/tools.ts";
import type { ProcessSettings } from "./processes.ts";

/** An environment variable for this project's tests. With "1", the stand-in serves although the real one could. */
export const USE_STAND_IN = "OPENBAO_RAFT_MIGRATION_TEST_ARGO_CD_STAND_IN";
/** Another such variable. With "1", the real Argo CD has the oldest version that the program supports. */
export const USE_OLDEST = "OPENBAO_RAFT_MIGRATION_TEST_ARGO_CD_OLDEST";

/**
 * The application controller serves its metrics on all addresses, and has no option to change that. So Argo
 * CD gets a network namespace that has only a loopback interface.
 */
const UNSHARE = [
  ...(process.getuid?.() === 0 ? [] : ["--map-root-user"]),
  "--net",
  "--pid",
  "--fork",
  "--kill-child",
  "--mount-proc",
  "--propagation=slave",
];

/** Objects that change all the time. The settings that come with Argo CD exclude them, too. */
const EXCLUSIONS = [
  {
    apiGroups: ["", "discovery.k8s.io", "coordination.k8s.io"],
    kinds: ["Endpoints", "EndpointSlice", "Lease"],
  },
];

export type LocalArgoCd = "real" | "stand-in";

interface ArgoCdSettings {
  /** The path of the kubeconfig that `kube` uses. */
  readonly kubeconfig: string;
  /** The namespace of Argo CD's settings and Applications. It is created if it is missing. */
  readonly namespace: string;
  readonly logFolder: string;
  readonly log: Log;
}

/**
 * Installs the real Argo CD into the tool cache, if it can run on this machine and reach this cluster.
 * @returns the reason why it cannot run, or undefined if it is installed
 */
export async function installArgoCd(kube: KubeClient, log: Log): Promise<string | undefined> {
  if (process.env[USE_STAND_IN] === "1") return `${USE_STAND_IN} is set`;
  if (executablesOnPath("micromamba").length === 0) return "micromamba is not on PATH";
  if (!isIPv4(apiServerOf(kube).host) || kube.config.getCurrentUser()?.exec !== undefined)
    return "the kubeconfig has a host name or a credential plugin, which would need the machine's network";
  if ((await tryRun(["unshare", ...UNSHARE, "ip", "link", "set", "lo", "up"])) === undefined)
    return "unshare and ip cannot create a network namespace for this user";
  const binaries = [argoCdBinary(), "redis-server"];
  await ensureTools(log, binaries);
  const isInstalled = binaries.every((binary) => locate(partOf(binary)).found !== undefined);
  return isInstalled ? undefined : "its download from conda-forge failed";
}

/**
 * Creates Argo CD's CRDs and settings in the cluster, and starts the controller.
 * @param kind "real" requires `installArgoCd`
 * @throws Error if the real Argo CD exits or does not listen in time
 */
export async function startArgoCd(
  kube: KubeClient,
  kind: LocalArgoCd,
  settings: ArgoCdSettings,
): Promise<{ stop(): Promise<void> }> {
  await installCrds(kube.config, DEFINITIONS_FOLDER);
  for (const [collection, object] of settingsObjects(settings.namespace))
    await ignoreStatus(409, kube.create(collection, object as KubeObject));
  if (kind === "real") return startProcesses(apiServerOf(kube), settings);
  return new ArgoCdStandIn(kube, settings.namespace, settings.log).start();
}

function argoCdBinary(): string {
  return process.env[USE_OLDEST] === "1" ? "argocd-oldest" : "argocd";
}

function apiServerOf({ config }: KubeClient): ProcessSettings["apiServer"] {
  const { hostname, port } = new URL(config.getCurrentCluster()?.server ?? "");
  return { host: hostname, port: Number(port || 443) };
}

/** Returns the objects without which Argo CD does not start or sync, each with the path of its collection. */
function settingsObjects(namespace: string): [string, object][] {
  const labels = { ...OWN_LABELS, "app.kubernetes.io/part-of": "argocd" };
  const core = `/api/v1/namespaces/${namespace}`;
  return [
    ["/api/v1/namespaces", { metadata: { name: namespace, labels } }],
    [
      `${core}/configmaps`,
      {
        metadata: { name: "argocd-cm", labels },
        data: { "resource.exclusions": JSON.stringify(EXCLUSIONS) },
      },
    ],
    [
      `${core}/secrets`,
      {
        metadata: { name: "argocd-secret", labels },
        stringData: { "server.secretkey": randomBytes(32).toString("hex") },
      },
    ],
    [
      `/apis/argoproj.io/v1alpha1/namespaces/${namespace}/appprojects`,
      {
        apiVersion: "argoproj.io/v1alpha1",
        kind: "AppProject",
        metadata: { name: "default", labels },
        spec: {
          sourceRepos: ["*"],
          destinations: [{ server: "*", namespace: "*" }],
          clusterResourceWhitelist: [{ group: "*", kind: "*" }],
        },
      },
    ],
  ];
}

async function startProcesses(
  apiServer: ProcessSettings["apiServer"],
  { kubeconfig, namespace, logFolder, log }: ArgoCdSettings,
): Promise<{ stop(): Promise<void> }> {
  mkdirSync(logFolder, { recursive: true, mode: 0o700 });
  const [argocd, redis] = [toolPath(argoCdBinary()), toolPath("redis-server")];
  const settings: ProcessSettings = { argocd, redis, namespace, apiServer, logFolder };
  const program = [process.execPath, ...nodeArguments("argoCd/processes")];
  const PATH = [dirname(toolPath("helm")), plainEnvironment()["PATH"], process.env["PATH"]].join(delimiter);
  const child = spawn("unshare", [...UNSHARE, ...program, JSON.stringify(settings)], {
    cwd: import.meta.dirname,
    env: plainEnvironment({ PATH, KUBECONFIG: kubeconfig }),
    // After Ctrl-C, a running step may still wait for a sync. Argo CD ends when this process does.
    detached: true,
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  let errors = "";
  child.stderr?.on("data", (chunk: Buffer) => (errors += chunk.toString("utf8")));
  const exited = once(child, "exit");
  await new Promise<void>((resolve, reject) => {
    child.on("message", (_message, socket) =>
      socket instanceof Socket ? relay(socket, apiServer) : resolve(),
    );
    exited.then(() => reject(new Error(`Argo CD did not start: ${errors.trim()}`)), reject);
  });
  child.on("exit", (code) => code === 0 || log(`Argo CD has stopped: ${errors.trim()}`));
  return {
    async stop() {
      if (child.connected) child.disconnect();
      await exited;
    },
  };
}

function relay(client: Socket, to: ProcessSettings["apiServer"]): void {
  const server = connect(to);
  client.pipe(server).pipe(client);
  for (const [one, other] of [
    [client, server],
    [server, client],
  ] as const)
    one.setNoDelay().on("error", () => other.destroy());
}
