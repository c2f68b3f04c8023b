// Tells the user how every server gets a file that only the running pod, or only the first server, has. No remedy restarts
// the server, because that pod may have the only copy of the file. The trial migration tests the next pod instead.
import type { V1Container, V1StatefulSet } from "@kubernetes/client-node";
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { helmValues, keepRest, VALUES } from "../chart/values.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { kubectl } from "../config/commands.ts";
import { snippetOf, type RemedyPart } from "../config/remedy.ts";
import { placeOf } from "../jobs/pathPlace.ts";
import { deliveryInfo } from "../release/deliveryInfo.ts";
import { ownValues, type ReleaseName } from "../release/release.ts";
import { toYaml } from "../text/toYaml.ts";

/** A file that a new pod lacks. */
export interface MissingFile {
  readonly kind: "log" | "plugin" | "file" | "folder";
  readonly path: string;
  /** True for an audit log that the server does not create itself. */
  readonly mustExist?: boolean | undefined;
  /** The checksum of a plugin. */
  readonly sha256?: string | undefined;
}

/** The entries that one file needs in the chart's lists. */
interface Additions {
  readonly volumes?: readonly object[];
  readonly volumeMounts?: readonly object[];
  readonly extraInitContainers?: readonly object[];
}

const LISTS = ["volumes", "volumeMounts", "extraInitContainers"] as const;
/** The remedy covers this many files. The next run names the others. */
export const MOST_SHOWN_FILES = 5;
/** Matches text that a terminal, Helm's templates or Kubernetes would not leave as it is. */
const NOT_LITERAL = /[\p{C}\p{Zl}\p{Zp}]|\{\{|\$[$(]/u;

/** Keeps a plugin that has the right checksum, so that a server with its own copy can start without the download. */
const FETCH_PLUGIN =
  'echo "$2  $1" | sha256sum -c || { mkdir -p "${1%/*}"; wget -O "$1.new" "$3"; echo "$2  $1.new" | sha256sum -c; chmod 755 "$1.new"; mv "$1.new" "$1"; }';

export function missingFileRemedy(
  release: ReleaseName & { readonly release: string },
  set: V1StatefulSet,
  missing: readonly MissingFile[],
): RemedyPart[] {
  return [
    ...valuesForFiles(release, set, missing),
    `${deliveryInfo(release).applyValues} Do not restart the server: the migration does that when it is safe.`,
  ];
}

/** Returns the Helm values that provide the files, and what has to be prepared for them. */
export function valuesForFiles(
  release: ReleaseName & { readonly release: string },
  set: V1StatefulSet,
  missing: readonly MissingFile[],
): RemedyPart[] {
  const hasPlugin = missing.some(({ kind }) => kind === "plugin");
  const files = [...new Map(missing.map((file) => [file.path, file])).values()]
    // The init container that provides a plugin also creates its folder.
    .filter(({ kind }) => kind !== "folder" || !hasPlugin)
    .slice(0, MOST_SHOWN_FILES)
    .map((file) => (NOT_LITERAL.test(file.path) ? { ...file, path: "/FOLDER/FILE" } : file));
  const additions = files.map((file) => additionsFor(set, file));
  const lists = LISTS.map((list) => {
    const entries = additions.flatMap((one) => one[list] ?? []);
    return [VALUES[list], [...new Map(entries.map((one) => [JSON.stringify(one), one])).values()]] as const;
  }).filter(([, entries]) => entries.length > 0);
  const values = ownValues(release, helmValues(Object.fromEntries(lists)));
  const restartsAtOnce = set.spec?.updateStrategy?.type !== "OnDelete";
  return [
    ...new Set(files.flatMap((file) => preparation(set, `${release.release}-0`, file))),
    "Add these Helm values:",
    // Helm reads YAML 1.1, in which more words than in YAML 1.2 need quotes.
    snippetOf(toYaml(values)),
    keepRest(...lists.map(([name]) => name)),
    ...(restartsAtOnce
      ? [`Also set ${VALUES.updateStrategyType} to OnDelete, so that the change does not restart the server.`]
      : []),
  ];
}

function preparation(set: V1StatefulSet, pod: string, { kind, path }: MissingFile): RemedyPart[] {
  const container = serverContainer(set.spec?.template.spec?.containers)?.name ?? "openbao";
  const save = (as: string) => kubectl(["cp", "-c", container, `${pod}:${path}`, `./${as}`]);
  const name = posix.basename(path);
  if (kind === "folder") return [];
  if (kind === "file") {
    const secret = nameFor("file", path);
    return [
      `Put ${path} into a Secret, and then delete the local copy:`,
      save(secret),
      kubectl(["create", "secret", "generic", secret, `--from-file=file=${secret}`]),
    ];
  }
  if (kind === "plugin")
    return [
      `Save the plugin ${name}, unless you have it elsewhere:`,
      save(name),
      "Build it into the server's image, or put it on a web server that the pods can reach, and write its address in place of URL below.",
    ];
  return ["container", "pod"].includes(placeOf(set, path).kind)
    ? [`The audit log ${path} is lost whenever the pod is replaced. If you need it, save it now:`, save(name)]
    : [];
}

function additionsFor(set: V1StatefulSet, { kind, path, mustExist, sha256 }: MissingFile): Additions {
  if (kind === "file") {
    const name = nameFor("file", path);
    return {
      volumes: [{ name, secret: { secretName: name } }],
      volumeMounts: [{ name, mountPath: path, subPath: "file", readOnly: true }],
    };
  }
  const folder = kind === "folder" ? path : posix.dirname(path);
  const { kind: place, mount, volume } = placeOf(set, path);
  // The init container gets a new emptyDir if it could not write to the volume that has the path.
  const canPrepare =
    place === "pod" ? (volume?.emptyDir ?? volume?.ephemeral) !== undefined : place !== "container";
  const { readOnly: _readOnly, ...target } =
    canPrepare && mount !== undefined
      ? mount
      : { name: nameFor("folder", folder), mountPath: folder, readOnly: false };
  const added = canPrepare ? {} : { volumes: [{ name: target.name, emptyDir: {} }], volumeMounts: [target] };
  const {
    image,
    securityContext,
    resources = {},
  } = serverContainer(set.spec?.template.spec?.containers) ?? {};
  const init = (name: string, command: string[]): V1Container[] => [
    // An admission policy or a quota may require these settings of every container.
    {
      name,
      image,
      command,
      volumeMounts: [target],
      ...(securityContext && { securityContext }),
      ...(Object.keys(resources).length > 0 && { resources }),
    },
  ];
  if (kind === "plugin") {
    const sum = /^[\da-f]{64}$/.exec(sha256 ?? "")?.[0] ?? "SHA256";
    const command = ["sh", "-ec", FETCH_PLUGIN, "-", path, sum, "URL"];
    return { ...added, extraInitContainers: init(nameFor("plugin", path), command) };
  }
  if (mustExist === true) {
    const command = ["sh", "-ec", 'mkdir -p "${1%/*}"; touch "$1"', "-", path];
    return { ...added, extraInitContainers: init(nameFor("log", path), command) };
  }
  return canPrepare
    ? { extraInitContainers: init(nameFor("folder", folder), ["mkdir", "-p", folder]) }
    : added;
}

/** Returns a name for a container, volume or Secret. It differs for each path, so that a later remedy can add more. */
function nameFor(what: string, path: string): string {
  return `openbao-${what}-${createHash("sha256").update(path).digest("hex").slice(0, 6)}`;
}
