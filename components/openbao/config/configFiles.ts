// The chart starts the server with its own file, made of the ConfigMap, and appends `server.extraArgs`. With
// `-config=...` in them the server merges several files, and of two storage blocks it takes the later one.
import { posix } from "node:path";
import { at, listAt, textAt, textsAt } from "../../cluster/fields";
import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { serverContainer } from "../../cluster/serverContainer";
import { ownVolumes, type OwnVolume } from "./volumePaths";

/** A config file that the server is started with beside the chart's own. */
export interface ConfigFile {
  readonly path: string;
  /** Undefined where it lies in no Secret or ConfigMap that the pod mounts: only the pod itself can read it then. */
  readonly text?: string;
}

/** What the server reads in addition to the ConfigMap's text. */
export interface BesideConfig {
  /** In the order in which the server merges them, after the chart's own. */
  readonly files: readonly ConfigFile[];
  /** Variables that give every server the same store, node id or role, whatever its config says. */
  readonly variables: readonly string[];
  /** Volumes that each server has for itself: those of a new server are empty. */
  readonly volumes: readonly OwnVolume[];
}

export const NOTHING_BESIDE: BesideConfig = { files: [], variables: [], volumes: [] };

/** The chart copies the ConfigMap's text into this file. */
const CHART_FILE = "/tmp/storageconfig.hcl";
/** The Raft storage takes these variables before its config (physical/raft/raft.go). */
const OVERRULING = /^(?:BAO|VAULT)_RAFT_(?:PATH|NODE_ID|RETRY_JOIN_AS_NON_VOTER|AUTOPILOT_DISABLE)$/;
const FLAG = /(?<=\s)--?config(?:=|\s+)(?:"([^"]*)"|'([^']*)'|([^\s;]+))/g;

/** Reads the other config files that the server's container is started with. */
export async function readBesideConfig(
  kube: KubeClient,
  namespace: string,
  statefulSet: unknown,
): Promise<BesideConfig> {
  const pod = at(statefulSet, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const read = (path: string) => readMounted(kube, namespace, pod, server, path);
  const files = (await Promise.all(configPaths(server).map(read))).flat();
  return { files, variables: overruling(server), volumes: ownVolumes(statefulSet) };
}

function overruling(server: unknown): string[] {
  return listAt(server, "env").flatMap((one) => {
    const [name = "", value = ""] = [textAt(one, "name"), textAt(one, "value")];
    // "$(HOSTNAME)" has another value in each pod.
    return OVERRULING.test(name) && value !== "" && !value.includes("$(") ? [name] : [];
  });
}

/** True if the server's container is started with a config file beside the chart's. This reads no Secret. */
export function hasFurtherConfig(statefulSet: unknown): boolean {
  const containers = listAt(statefulSet, "spec", "template", "spec", "containers");
  return configPaths(serverContainer(containers)).length > 0;
}

function configPaths(server: unknown): string[] {
  const words = [...textsAt(server, "command"), ...textsAt(server, "args")].join(" ");
  return [...words.matchAll(FLAG)]
    .map(([, double, single, plain]) => double ?? single ?? plain ?? "")
    .filter((path) => path !== CHART_FILE);
}

/** Where a path lies: the volume, and the path inside it. */
interface Place {
  readonly volume: unknown;
  readonly inside: string;
}

function placeOf(pod: unknown, server: unknown, path: string): Place | undefined {
  const mounts = listAt(server, "volumeMounts").map((mount) => ({
    name: textAt(mount, "name"),
    from: textAt(mount, "subPath") ?? "",
    rest: posix.relative(textAt(mount, "mountPath") ?? "", path),
  }));
  // The nearest mount has the shortest way to the file.
  const nearest = mounts
    .filter(({ rest }) => !rest.startsWith(".."))
    .sort((a, b) => a.rest.length - b.rest.length)[0];
  if (nearest === undefined) return undefined;
  const volume = listAt(pod, "volumes").find((one) => textAt(one, "name") === nearest.name);
  return { volume, inside: posix.join(nearest.from, nearest.rest) };
}

/** A file that a container of the pod has from a Secret or ConfigMap; of a folder, the config files in it. */
export async function readMounted(
  kube: KubeClient,
  namespace: string,
  pod: unknown,
  container: unknown,
  path: string,
): Promise<ConfigFile[]> {
  const place = placeOf(pod, container, path);
  if (place === undefined) return [{ path }];
  const projected = listAt(place.volume, "projected", "sources");
  const sources = projected.length > 0 ? projected : [place.volume];
  const files = Object.assign(
    {},
    ...(await Promise.all(sources.map((source) => filesOf(kube, namespace, source)))),
  ) as Readonly<Record<string, string>>;
  const text = Object.hasOwn(files, place.inside) ? files[place.inside] : undefined;
  if (text !== undefined) return [{ path, text }];
  // From a folder the server reads the files with these endings.
  const found = Object.keys(files).filter(
    (name) => posix.relative(place.inside, posix.dirname(name)) === "" && /\.(?:hcl|json)$/.test(name),
  );
  if (found.length === 0) return [{ path }];
  return found.sort().map((name) => ({ path: posix.join(path, posix.basename(name)), text: files[name]! }));
}

/** Texts of a Secret or ConfigMap by the paths at which a volume shows them; empty for any other kind of volume. */
async function filesOf(
  kube: KubeClient,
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
