// Each server has its own volumes. A file on the first server's volume, such as a plugin, a certificate or a log
// folder, is missing on a new server's, although the config names it.
import { posix } from "node:path";
import { at, booleanAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields";
import { serverContainer } from "../../cluster/serverContainer";
import type { ServerConfig } from "./configBlocks";
import { Templated } from "./hclLiteral";
import { configMap } from "./mergedConfig";

/** A volume that each server has for itself: the StatefulSet makes it, or it is a folder of the server's node. */
export interface OwnVolume {
  /** Name of the claim template: "data" or "audit"; or "hostPath". */
  readonly name: string;
  /** Where the server mounts it. */
  readonly at: string;
  /** Commands of the init containers that can write to it. */
  readonly prepared: string;
  /** Variables of the server that name a file on it, such as a seal's credentials. */
  readonly variables: readonly (readonly [name: string, path: string])[];
}

/** A path on such a volume that a setting of the config names. */
export interface VolumePath {
  readonly setting: string;
  readonly path: string;
  readonly volume: string;
}

/** The server makes these files itself if their folder exists. */
const WRITTEN = new Set(["file_path", "log_file", "pid_file"]);

/** Folders that every node has. */
const OF_EACH_NODE = /^\/(?:dev|etc\/(?:ssl|pki|localtime)|run|var\/run|usr\/share)\b/;

export function ownVolumes(statefulSet: unknown): OwnVolume[] {
  const pod = at(statefulSet, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const claims = listAt(statefulSet, "spec", "volumeClaimTemplates").map(nameOf);
  const ofNode = listAt(pod, "volumes")
    .filter((one) => !OF_EACH_NODE.test(textAt(one, "hostPath", "path") ?? "/dev"))
    .map((one) => textAt(one, "name") ?? "");
  const variables = listAt(server, "env").map(
    (one) => [textAt(one, "name") ?? "", (textAt(one, "value") ?? "").replace(/^file:\/\//, "")] as const,
  );
  return [...claims, ...ofNode].flatMap((name) => {
    const folder = textAt(
      listAt(server, "volumeMounts").find((one) => textAt(one, "name") === name),
      "mountPath",
    );
    if (folder === undefined) return [];
    return {
      name: claims.includes(name) ? name : "hostPath",
      at: folder,
      prepared: preparing(statefulSet, name),
      variables: variables.filter(
        ([key, path]) => path.startsWith(folder.replace(/\/*$/, "/")) && !/_RAFT_|LOG/.test(key),
      ),
    };
  });
}

/** Paths of the config that a new server's volumes lack, because no init container makes them. The storage is not one. */
export function missingPaths(config: ServerConfig, volumes: readonly OwnVolume[]): VolumePath[] {
  const named = [...settings(configMap(config), []), ...volumes.flatMap(({ variables }) => variables)];
  return named.flatMap(([setting, path]) => {
    const own = volumes.find((one) => !posix.relative(one.at, path).startsWith(".."));
    if (own === undefined) return [];
    const inside = posix.relative(own.at, path);
    const needed = WRITTEN.has(setting) ? posix.dirname(inside) : inside;
    const [top = ""] = needed.split("/");
    if (WRITTEN.has(setting) && top === ".") return [];
    // An init container that makes up a seal's key gives each server another one.
    const isMadeUp =
      /^(?:current|previous)_key$|_SEAL_/.test(setting) && /random|\brand\b/.test(own.prepared);
    return own.prepared !== "" && own.prepared.includes(top) && !isMadeUp
      ? []
      : [{ setting, path, volume: own.name }];
  });
}

/** Each absolute path in the config, with the name of its setting. */
function settings(value: unknown, keys: readonly string[]): [setting: string, path: string][] {
  const text = value instanceof Templated ? value.raw : value;
  if (typeof text === "string") {
    const path = text.replace(/^file:\/\//, "");
    const setting = keys.at(-1) ?? "";
    const isStore = setting === "path" && /^(?:storage|backend)$/.test(keys[0] ?? "");
    return path.startsWith("/") && !isStore ? [[setting, path]] : [];
  }
  if (Array.isArray(text)) return text.flatMap((one) => settings(one, keys));
  if (typeof text !== "object" || text === null) return [];
  return Object.entries(text).flatMap(([key, one]) => settings(one, [...keys, key.toLowerCase()]));
}

function preparing(statefulSet: unknown, volume: string): string {
  return listAt(statefulSet, "spec", "template", "spec", "initContainers")
    .filter((one) =>
      listAt(one, "volumeMounts").some(
        (mount) => textAt(mount, "name") === volume && booleanAt(mount, "readOnly") !== true,
      ),
    )
    .flatMap((one) => [...textsAt(one, "command"), ...textsAt(one, "args")])
    .join(" ");
}
