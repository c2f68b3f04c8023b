// Selects the server's sidecars and init containers that the trial migration's pod, which runs a test server
// on a copy of the data, needs. All others are omitted, because a second instance of such a container might
// unseal, initialise, back up or register a server.
import type { V1Container, V1PodSpec } from "@kubernetes/client-node";
import { serverContainer } from "../cluster/serverContainer.ts";

/** What the trial migration's test server, which runs on a copy of the data, depends on. */
export interface CopyNeeds {
  /**
   * True if the server uses auto-unseal, which may take its settings from the server's environment variables.
   */
  readonly autoUnseal: boolean;
  /** The part of the server's config that the trial migration's test server uses, too. @default none */
  readonly config?: string;
  /**
   * The names of the containers to keep, if the user has configured them.
   * @default detected by neededContainers
   */
  readonly containers?: readonly string[] | undefined;
  /**
   * If set, the test server has what a new server has: an empty volume for each claim template. `prepared` names those
   * on which it needs a file, so that their init containers run. @default it sees the data volume that the Job mounts
   */
  readonly newServer?: { readonly prepared: readonly string[] } | undefined;
}

const LOCAL_ADDRESS = /(?:localhost|127(?:\.\d+){3}|\[::1\]|POD_IP\)?):(?!820[01]\b)(\d+)/g;
/**
 * Environment variables that every server has. The folders that they name therefore do not indicate a
 * dependency on a sidecar.
 */
const COMMON_VARIABLES = ["HOME", "TMPDIR"];

/**
 * Returns the pod's containers other than the server, split into init containers and sidecars. An init
 * container with restartPolicy Always counts as a sidecar.
 */
export function helperContainers(pod: V1PodSpec | undefined): Record<"inits" | "sidecars", V1Container[]> {
  const { containers = [], initContainers = [] } = pod ?? {};
  return {
    inits: initContainers.filter(({ restartPolicy }) => restartPolicy !== "Always"),
    sidecars: [
      ...initContainers.filter(({ restartPolicy }) => restartPolicy === "Always"),
      ...containers.filter((one) => one !== serverContainer(containers)),
    ],
  };
}

/**
 * Returns the containers that the trial migration's test server needs. A sidecar is needed if the server's
 * settings mention a local port that it serves, or a folder that it writes to. An init container is needed if
 * it writes to a folder that the server or another needed container mounts.
 */
export function neededContainers(
  pod: V1PodSpec | undefined,
  needs: CopyNeeds,
): ReturnType<typeof helperContainers> {
  const all = helperContainers(pod);
  if (needs.containers !== undefined) {
    const isNamed = ({ name }: V1Container) => needs.containers?.includes(name);
    return { inits: all.inits.filter(isNamed), sidecars: all.sidecars.filter(isNamed) };
  }
  const server = serverContainer(pod?.containers);
  const settings = settingsText(server, needs);
  const fills = ({ volumeMounts = [] }: V1Container, folders: readonly { name: string }[]) =>
    volumeMounts.some(
      ({ name, readOnly }) =>
        readOnly !== true && folders.some((one) => one.name === name) && startsEmpty(pod, name),
    );
  const named = (server?.volumeMounts ?? []).filter(({ mountPath }) => settings.includes(mountPath));
  const ports = [...settings.matchAll(LOCAL_ADDRESS)].map(([, port = ""]) => port);
  // If there is only one sidecar, assume that it serves the port, because its port may be set in a config
  // file that is not visible here.
  const serves = (one: V1Container) =>
    ports.some((port) => all.sidecars.length === 1 || mentionsPort(one, port));
  const sidecars = all.sidecars.filter((one) => serves(one) || fills(one, named));
  // The seal's key may be on such a volume, too.
  const prepared = needs.newServer && [...needs.newServer.prepared, ...named.map(({ name }) => name)];
  const prepares = ({ volumeMounts = [] }: V1Container) =>
    volumeMounts.some(
      ({ name, readOnly }) => readOnly !== true && prepared?.includes(name) && isFromTemplate(pod, name),
    );
  const inits: V1Container[] = [];
  for (const one of all.inits.toReversed()) {
    const folders = [server, ...sidecars, ...inits].flatMap((later) => later?.volumeMounts ?? []);
    if (fills(one, folders) || prepares(one)) inits.unshift(one);
  }
  return { inits, sidecars };
}

function settingsText(server: V1Container | undefined, { autoUnseal, config = "" }: CopyNeeds): string {
  const variables = (autoUnseal ? (server?.env ?? []) : []).filter(
    ({ name }) => !COMMON_VARIABLES.includes(name),
  );
  return [config, ...variables.map(({ value }) => value ?? "")].join("\n");
}

function startsEmpty(pod: V1PodSpec | undefined, volume: string): boolean {
  return (
    pod?.volumes?.some((one) => one.name === volume && (one.emptyDir ?? one.ephemeral) !== undefined) === true
  );
}

function isFromTemplate(pod: V1PodSpec | undefined, volume: string): boolean {
  return pod?.volumes?.some(({ name }) => name === volume) !== true;
}

function mentionsPort({ ports, command, args, env }: V1Container, port: string): boolean {
  return new RegExp(`(?<!\\d)${port}(?!\\d)`).test(JSON.stringify([ports, command, args, env]));
}
