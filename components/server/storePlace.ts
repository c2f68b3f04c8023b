import { posix } from "node:path";
import { at, listAt, nameOf, textAt } from "../cluster/fields.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { ownVolumes } from "../openbao/config/volumePaths.ts";
import { DATA_PATH } from "../chart/defaults.ts";

/** The name of the chart's claim template for the data volume, and the default mount path of that volume. */
const DATA = { name: "data", at: DATA_PATH };
/**
 * The name of the init container that the remedy of check store-place tells the user to add for one start, to
 * move the store to the data volume.
 */
export const MOVER = "move-store";

/**
 * Where the server keeps its store, derived from the storage path in its config and the volume mounts of its
 * container.
 */
export interface StorePlace {
  readonly path: string;
  /**
   * "data" is the chart's data volume, "other" is another volume that outlives the pod, and "pod" is storage
   * that is deleted with the pod.
   */
  readonly on: "data" | "other" | "pod";
  /** True if the volume comes from the Helm value server.volumes, and not from a claim template. */
  readonly isOwn: boolean;
  /** A description of the store's volume for messages, such as "claim data-openbao-0". */
  readonly words: string;
  /**
   * The volume's name in the pod and its mount path. Absent if the store is in the container's own file
   * system.
   */
  readonly mount?: { readonly name: string; readonly at: string; readonly subPath: boolean };
  /** The path of the store relative to the root of the volume. Empty if the store is at the root. */
  readonly folder: string;
  /** True if an init container, or a subPath mount, creates the store's folder on a new volume. */
  readonly isPrepared: boolean;
  /** The path at which the server mounts the chart's data volume, or will mount it. */
  readonly dataAt: string;
  readonly hasDataTemplate: boolean;
  readonly hasMover: boolean;
  /** The securityContext of the server's container, as JSON. */
  readonly securityContext?: string;
  /** The resources of the server's container, as JSON. A quota may require them of an init container, too. */
  readonly resources?: string;
}

/**
 * Works out which volume contains the store.
 * @param written the `path` of the storage block, as written in the ConfigMap
 */
export function storePlace(set: unknown, written: string): StorePlace {
  const pod = at(set, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const path = posix.resolve(
    textAt(server, "workingDir") ?? "/",
    written.replaceAll("HOSTNAME", `${nameOf(set)}-0`),
  );
  const templates = listAt(set, "spec", "volumeClaimTemplates").map(nameOf);
  const hasDataTemplate = templates.includes(DATA.name);
  const mounts = listAt(server, "volumeMounts").map((one) => ({
    name: textAt(one, "name") ?? "",
    at: posix.resolve("/", textAt(one, "mountPath") ?? ""),
    from: textAt(one, "subPath") ?? textAt(one, "subPathExpr") ?? "",
  }));
  const data = mounts.find(({ name, from }) => hasDataTemplate && name === DATA.name && from === "");
  if (hasDataTemplate && data === undefined) mounts.push({ ...DATA, from: "" });
  const [nearest] = mounts
    .filter((mount) => `${path}/`.startsWith(posix.join(mount.at, "/")))
    .sort((a, b) => b.at.length - a.at.length);
  const folder =
    nearest === undefined ? "" : posix.resolve("/", nearest.from, posix.relative(nearest.at, path)).slice(1);
  const security = at(server, "securityContext");
  const resources = JSON.stringify(at(server, "resources") ?? {});
  return {
    path,
    folder,
    hasDataTemplate,
    dataAt: data?.at ?? DATA.at,
    ...volumeOf(set, nearest?.name, templates),
    isOwn: nearest !== undefined && !templates.includes(nearest.name),
    ...(nearest && { mount: { name: nearest.name, at: nearest.at, subPath: nearest.from !== "" } }),
    isPrepared:
      nearest?.from !== "" ||
      ownVolumes(set).some(({ name, prepared }) => name === DATA.name && prepared.includes(folder)),
    hasMover: listAt(pod, "initContainers").some((one) => textAt(one, "name") === MOVER),
    ...(security !== undefined && { securityContext: JSON.stringify(security) }),
    ...(resources !== "{}" && { resources }),
  };
}

function volumeOf(
  set: unknown,
  name: string | undefined,
  templates: readonly string[],
): Pick<StorePlace, "on" | "words"> {
  if (name === undefined) return { on: "pod", words: "the container's own file system" };
  if (templates.includes(name))
    return { on: name === DATA.name ? "data" : "other", words: `claim ${name}-${nameOf(set)}-0` };
  const volume = listAt(set, "spec", "template", "spec", "volumes").find(
    (one) => textAt(one, "name") === name,
  );
  const claim = textAt(volume, "persistentVolumeClaim", "claimName");
  if (claim !== undefined)
    return { on: claim === `${DATA.name}-${nameOf(set)}-0` ? "data" : "other", words: `claim ${claim}` };
  const kind = Object.keys(volume ?? {}).find((key) => key !== "name") ?? "emptyDir";
  return {
    on: ["emptyDir", "ephemeral"].includes(kind) ? "pod" : "other",
    words: `the ${kind} volume "${name}"`,
  };
}
