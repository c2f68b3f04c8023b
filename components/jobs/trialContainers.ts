// Run a second time, a sidecar or an init container of the server may unseal, initialise, back up or register. So the
// trial's pod has only those that give its server something.
import type { V1Container, V1PodSpec } from "@kubernetes/client-node";
import { serverContainer } from "../cluster/serverContainer";

/** What the server of a copy depends on. */
export interface CopyNeeds {
  /** By an auto-unseal, which may take its settings from the server's variables. */
  readonly autoUnseal: boolean;
  /** The settings of the server's config that the copy has, too. @default none */
  readonly config?: string;
  /** The containers that the user has named. @default those that are found to be needed */
  readonly containers?: readonly string[] | undefined;
}

const OWN_ADDRESS = /(?:localhost|127(?:\.\d+){3}|\[::1\]|POD_IP\)?):(?!820[01]\b)(\d+)/g;
/** Every server has them, so they tell nothing of who fills these folders. */
const ANY_SERVER = ["HOME", "TMPDIR"];

/** Pure: the pod's containers beside the server's, by what they are. A sidecar may be written as an init container. */
export function helpersOf(pod: V1PodSpec | undefined): Record<"inits" | "sidecars", V1Container[]> {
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
 * Pure: a sidecar is needed if the server's settings name a port that it serves, or a folder that it fills. An init container
 * is needed if it fills a folder of the server, or of another container that is needed.
 */
export function neededContainers(pod: V1PodSpec | undefined, needs: CopyNeeds): ReturnType<typeof helpersOf> {
  const all = helpersOf(pod);
  if (needs.containers !== undefined) {
    const isNamed = ({ name }: V1Container) => needs.containers?.includes(name);
    return { inits: all.inits.filter(isNamed), sidecars: all.sidecars.filter(isNamed) };
  }
  const server = serverContainer(pod?.containers);
  const settings = settingsOf(server, needs);
  const fills = ({ volumeMounts = [] }: V1Container, folders: readonly { name: string }[]) =>
    volumeMounts.some(
      ({ name, readOnly }) =>
        readOnly !== true && folders.some((one) => one.name === name) && startsEmpty(pod, name),
    );
  const named = (server?.volumeMounts ?? []).filter(({ mountPath }) => settings.includes(mountPath));
  const ports = [...settings.matchAll(OWN_ADDRESS)].map(([, port = ""]) => port);
  // The only sidecar serves the port, even if that stands in a file of its own.
  const serves = (one: V1Container) => ports.some((port) => all.sidecars.length === 1 || names(one, port));
  const sidecars = all.sidecars.filter((one) => serves(one) || fills(one, named));
  const inits: V1Container[] = [];
  for (const one of all.inits.toReversed()) {
    const folders = [server, ...sidecars, ...inits].flatMap((later) => later?.volumeMounts ?? []);
    if (fills(one, folders)) inits.unshift(one);
  }
  return { inits, sidecars };
}

function settingsOf(server: V1Container | undefined, { autoUnseal, config = "" }: CopyNeeds): string {
  const variables = (autoUnseal ? (server?.env ?? []) : []).filter(({ name }) => !ANY_SERVER.includes(name));
  return [config, ...variables.map(({ value }) => value ?? "")].join("\n");
}

function startsEmpty(pod: V1PodSpec | undefined, volume: string): boolean {
  return (
    pod?.volumes?.some((one) => one.name === volume && (one.emptyDir ?? one.ephemeral) !== undefined) === true
  );
}

function names({ ports, command, args, env }: V1Container, port: string): boolean {
  return new RegExp(`(?<!\\d)${port}(?!\\d)`).test(JSON.stringify([ports, command, args, env]));
}
