// Finds files that the server config refers to but that a new server would lack. Each server has its own
// volumes, so a plugin, a certificate or a log directory on the first server's volume does not exist on a new
// server's volume.
import { posix } from "node:path";
import { at, booleanAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { configBlocks, field, type ServerConfig } from "./configBlocks.ts";
import { Templated } from "./hclLiteral.ts";
import { configMap } from "./mergedConfig.ts";
import { topLevelFlag } from "./topLevelFlag.ts";

/**
 * A volume that is not shared between servers: it comes from a volumeClaimTemplate of the StatefulSet, or is
 * a hostPath directory.
 */
export interface OwnVolume {
  /** The name of the volumeClaimTemplate ("data" or "audit"), or "hostPath". */
  readonly name: string;
  /** The volume's mount path in the server container. */
  readonly at: string;
  /** The command lines of the init containers that can write to the volume, joined into one string. */
  readonly prepared: string;
  /** True if an init container can write to the volume. */
  readonly hasInit: boolean;
  /** The server's environment variables that refer to a file on the volume, such as a seal's credentials. */
  readonly variables: readonly (readonly [name: string, path: string])[];
}

/** A path on a per-server volume, and the config setting or environment variable that refers to it. */
export interface VolumePath {
  readonly setting: string;
  readonly path: string;
  readonly volume: string;
  /** True if an init container may create it, although its command line does not show that. */
  readonly mayBePrepared: boolean;
  /** True for a plugin_directory that the server creates and fills by itself. */
  readonly isDownloaded?: boolean;
}

/** Settings for files that the server creates itself, provided that their directory exists. */
const CREATED_BY_SERVER = new Set(["file_path", "log_file", "pid_file"]);

/** Host directories that exist on every Kubernetes node. */
const ON_EVERY_NODE = /^\/(?:dev|etc\/(?:ssl|pki|localtime)|run|var\/run|usr\/share)\b/;

/** Returns true for a hostPath volume whose content differs between the nodes. */
export function isNodeFolder(volume: unknown): boolean {
  return !ON_EVERY_NODE.test(textAt(volume, "hostPath", "path") ?? "/dev");
}

/** Returns true if the server creates its plugin_directory and downloads plugins into it at its start. */
export function downloadsPlugins(config: ServerConfig): boolean {
  return (
    topLevelFlag(config, "plugin_auto_download") === true &&
    configBlocks(config, "plugin").some(({ fields }) => field(fields, "image") !== undefined)
  );
}

export function ownVolumes(statefulSet: unknown): OwnVolume[] {
  const pod = at(statefulSet, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const claims = listAt(statefulSet, "spec", "volumeClaimTemplates").map(nameOf);
  const hostPathVolumes = listAt(pod, "volumes")
    .filter(isNodeFolder)
    .map((one) => textAt(one, "name") ?? "");
  const variables = listAt(server, "env").map(
    (one) => [textAt(one, "name") ?? "", (textAt(one, "value") ?? "").replace(/^file:\/\//, "")] as const,
  );
  return [...claims, ...hostPathVolumes].flatMap((name) => {
    const folder = textAt(
      listAt(server, "volumeMounts").find((one) => textAt(one, "name") === name),
      "mountPath",
    );
    if (folder === undefined) return [];
    const inits = initContainersOf(statefulSet, name);
    return {
      name: claims.includes(name) ? name : "hostPath",
      at: folder,
      prepared: inits.flatMap((one) => [...textsAt(one, "command"), ...textsAt(one, "args")]).join(" "),
      hasInit: inits.length > 0,
      variables: variables.filter(
        ([key, path]) => path.startsWith(folder.replace(/\/*$/, "/")) && !/_RAFT_|LOG/.test(key),
      ),
    };
  });
}

/**
 * Returns the configured paths that would be missing on a new server's volumes because no init container
 * creates them. The storage path is not included.
 */
export function missingPaths(config: ServerConfig, volumes: readonly OwnVolume[]): VolumePath[] {
  const named = [...settings(configMap(config), []), ...volumes.flatMap(({ variables }) => variables)];
  return missingOf(named, volumes).map((one) =>
    one.setting === "plugin_directory" && downloadsPlugins(config) ? { ...one, isDownloaded: true } : one,
  );
}

/** Returns those of the audit logs whose folder is missing on a new server's volumes before its init containers run. */
export function missingLogs(paths: readonly string[], volumes: readonly OwnVolume[]): VolumePath[] {
  return missingOf(
    paths.filter((path) => path.startsWith("/")).map((path) => ["file_path", path]),
    volumes.map((one) => ({ ...one, prepared: "" })),
  );
}

function missingOf(
  named: readonly (readonly [setting: string, path: string])[],
  volumes: readonly OwnVolume[],
): VolumePath[] {
  return named.flatMap(([setting, path]) => {
    const own = volumes.find((one) => !posix.relative(one.at, path).startsWith(".."));
    if (own === undefined) return [];
    const inside = posix.relative(own.at, path);
    const needed = CREATED_BY_SERVER.has(setting) ? posix.dirname(inside) : inside;
    const [top = ""] = needed.split("/");
    if (CREATED_BY_SERVER.has(setting) && top === ".") return [];
    // An init container that generates a random seal key gives each server a different key, so that key file
    // counts as missing.
    const isRandomKey =
      /^(?:current|previous)_key$|_SEAL_/.test(setting) && /random|\brand\b/.test(own.prepared);
    return own.prepared !== "" && own.prepared.includes(top) && !isRandomKey
      ? []
      : [{ setting, path, volume: own.name, mayBePrepared: own.hasInit }];
  });
}

/** Returns each absolute path in the config, with the name of its setting. */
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

function initContainersOf(statefulSet: unknown, volume: string): unknown[] {
  return listAt(statefulSet, "spec", "template", "spec", "initContainers").filter((one) =>
    listAt(one, "volumeMounts").some(
      (mount) => textAt(mount, "name") === volume && booleanAt(mount, "readOnly") !== true,
    ),
  );
}
