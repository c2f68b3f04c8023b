// Finds the additional config files that an OpenBao server is started with. The chart passes its own file,
// built from the ConfigMap, and appends `server.extraArgs`. If those arguments contain `-config=...`, the
// server merges several files, and the last storage block wins.
import { posix } from "node:path";
import { at, listAt, textAt, textsAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { ownVolumes, type OwnVolume } from "./volumePaths.ts";

/** A config file that the server is started with in addition to the chart's own file. */
export interface ConfigFile {
  readonly path: string;
  /**
   * The file's content. Undefined if the file does not come from a mounted Secret or ConfigMap, in which case
   * it can only be read inside the pod.
   */
  readonly text?: string;
}

/** Everything that configures the server in addition to the chart's ConfigMap. */
export interface AdditionalConfig {
  /** The additional config files, in the order in which the server merges them after the chart's own file. */
  readonly files: readonly ConfigFile[];
  /**
   * Names of environment variables that override the config and would give every server the same Raft path,
   * node id or role.
   */
  readonly variables: readonly string[];
  /** Volumes that are not shared between servers, and are therefore empty on a new server. */
  readonly volumes: readonly OwnVolume[];
}

export const NO_ADDITIONAL_CONFIG: AdditionalConfig = { files: [], variables: [], volumes: [] };

/** The chart copies the ConfigMap's text into this file. */
const CHART_FILE = "/tmp/storageconfig.hcl";
/**
 * Environment variables that take precedence over the Raft storage block of the config (OpenBao's
 * physical/raft/raft.go).
 */
const OVERRIDING_VARIABLES =
  /^(?:BAO|VAULT)_RAFT_(?:PATH|NODE_ID|RETRY_JOIN_AS_NON_VOTER|AUTOPILOT_DISABLE)$/;
const FLAG = /(?<=\s)--?config(?:=|\s+)(?:"([^"]*)"|'([^']*)'|([^\s;]+))/g;

/**
 * Reads the additional config files, the overriding environment variables and the per-server volumes of the
 * server container.
 */
export async function readAdditionalConfig(
  kube: KubeReader,
  namespace: string,
  statefulSet: unknown,
): Promise<AdditionalConfig> {
  const pod = at(statefulSet, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const files = await readConfigFiles(kube, namespace, pod);
  return { files, variables: findOverridingVariables(server), volumes: ownVolumes(statefulSet) };
}

/** Reads the additional config files of the server in a pod with this spec. */
export async function readConfigFiles(
  kube: KubeReader,
  namespace: string,
  pod: unknown,
): Promise<ConfigFile[]> {
  const server = serverContainer(listAt(pod, "containers"));
  const read = (path: string) => readMounted(kube, namespace, pod, server, path);
  return (await Promise.all(configPaths(server).map(read))).flat();
}

function findOverridingVariables(server: unknown): string[] {
  return listAt(server, "env").flatMap((one) => {
    const [name = "", value = ""] = [textAt(one, "name"), textAt(one, "value")];
    // A value with a reference such as "$(HOSTNAME)" differs in each pod, so it is not reported.
    return OVERRIDING_VARIABLES.test(name) && value !== "" && !value.includes("$(") ? [name] : [];
  });
}

/**
 * Returns true if the server container is started with a config file in addition to the chart's own file.
 * Reads no Secret.
 */
export function hasFurtherConfig(statefulSet: unknown): boolean {
  const containers = listAt(statefulSet, "spec", "template", "spec", "containers");
  return configPaths(serverContainer(containers)).length > 0;
}

function configPaths(server: unknown): string[] {
  const commandLine = [...textsAt(server, "command"), ...textsAt(server, "args")].join(" ");
  return [...commandLine.matchAll(FLAG)]
    .map(([, double, single, plain]) => double ?? single ?? plain ?? "")
    .filter((path) => path !== CHART_FILE);
}

/** The location of a container path: the volume that is mounted there, and the path inside that volume. */
interface VolumeLocation {
  readonly volume: unknown;
  readonly inside: string;
}

export function locateInVolume(pod: unknown, server: unknown, path: string): VolumeLocation | undefined {
  const mounts = listAt(server, "volumeMounts").map((mount) => ({
    name: textAt(mount, "name"),
    from: textAt(mount, "subPath") ?? "",
    rest: posix.relative(textAt(mount, "mountPath") ?? "", path),
  }));
  // If mounts are nested, the innermost one applies. It has the shortest relative path to the file.
  const nearest = mounts
    .filter(({ rest }) => !rest.startsWith(".."))
    .sort((a, b) => a.rest.length - b.rest.length)[0];
  if (nearest === undefined) return undefined;
  const volume = listAt(pod, "volumes").find((one) => textAt(one, "name") === nearest.name);
  return { volume, inside: posix.join(nearest.from, nearest.rest) };
}

/**
 * Reads a file that a container mounts from a Secret or ConfigMap. If `path` is a directory, returns the
 * config files in it.
 */
async function readMounted(
  kube: KubeReader,
  namespace: string,
  pod: unknown,
  container: unknown,
  path: string,
): Promise<ConfigFile[]> {
  const place = locateInVolume(pod, container, path);
  if (place === undefined) return [{ path }];
  const projected = listAt(place.volume, "projected", "sources");
  const sources = projected.length > 0 ? projected : [place.volume];
  const files = Object.assign(
    {},
    ...(await Promise.all(sources.map((source) => readVolumeFiles(kube, namespace, source)))),
  ) as Readonly<Record<string, string>>;
  const text = Object.hasOwn(files, place.inside) ? files[place.inside] : undefined;
  if (text !== undefined) return [{ path, text }];
  // When the path is a directory, the server loads only the .hcl and .json files in it.
  const found = Object.keys(files).filter(
    (name) => posix.relative(place.inside, posix.dirname(name)) === "" && /\.(?:hcl|json)$/.test(name),
  );
  if (found.length === 0) return [{ path }];
  return found.sort().map((name) => ({ path: posix.join(path, posix.basename(name)), text: files[name]! }));
}

/**
 * Returns the contents of a Secret or ConfigMap volume, keyed by file path inside the volume. Returns an
 * empty object for any other kind of volume.
 */
async function readVolumeFiles(
  kube: KubeReader,
  namespace: string,
  source: unknown,
): Promise<Record<string, string>> {
  const secret = at(source, "secret");
  const name = textAt(secret, "secretName") ?? textAt(secret, "name") ?? textAt(source, "configMap", "name");
  if (name === undefined) return {};
  const kind = secret === undefined ? "configmaps" : "secrets";
  const object = await kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/${kind}/${name}`);
  const items = listAt(secret ?? at(source, "configMap"), "items");
  const data = Object.entries((at(object, "data") ?? {}) as Record<string, string>);
  return Object.fromEntries(
    data.flatMap(([key, value]) => {
      const item = items.find((one) => textAt(one, "key") === key);
      if (items.length > 0 && item === undefined) return [];
      const text = secret === undefined ? value : Buffer.from(value, "base64").toString("utf8");
      return [[textAt(item, "path") ?? key, text]];
    }),
  );
}
