// Collects what the server needs beside its storage entries, and decides which pod the trial migration has to imitate.
import type { V1Container, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { placeOf } from "../../jobs/pathPlace.ts";
import { helperContainers } from "../../jobs/trialContainers.ts";
import { topLevel, type ServerConfig } from "../../openbao/config/configBlocks.ts";
import { trialSettings } from "../../openbao/config/loopbackConfig.ts";
import { downloadsPlugins, missingPaths, ownVolumes } from "../../openbao/config/volumePaths.ts";
import { shownId } from "../../openbao/inventory/compareInventory.ts";
import { Digester } from "../../openbao/inventory/digester.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { SERVER_MOUNTS } from "../../openbao/inventory/probeMounts.ts";
import {
  declaredLogs,
  readAuditLogs,
  readDatabaseNeeds,
  readPlugin,
  type Plugin,
} from "../../openbao/neededFiles.ts";
import { listMounts, type Mount } from "../../openbao/passiveEngines.ts";
import type { StepContext } from "../../run/step.ts";
import { OWN_FILES_CHECK } from "../../run/stepInput.ts";
import type { MissingFile } from "../../server/missingFileRemedy.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { findPod, readStatefulSet } from "../../server/serverPods.ts";
import { clean } from "../../text/text.ts";
import { sharedVolumes } from "../auditVolumes.ts";

/** A file that the server needs. */
export interface Need extends MissingFile {
  /** Who needs the file, in words, such as "audit device file/". */
  readonly user: string;
  /** True for a plugin that the server downloads by itself. */
  readonly isDownloaded?: boolean;
  /** The mount of a plugin. It is tested with a request, and every other need by a test of its path. */
  readonly mount?: Mount;
  /** The id of the mount that needs the file, as `inventory.accepted` takes it. */
  readonly id?: string;
  /** True for a plugin whose file the catalog names. */
  readonly isInCatalog?: boolean;
  /** True for a mounted plugin that the catalog no longer has. */
  readonly isUnregistered?: boolean;
}

export interface ServerNeeds {
  readonly set: V1StatefulSet;
  /** True if the test server gets the empty volumes of a new server, and false if it gets those of the first server. */
  readonly isNewServer: boolean;
  readonly pluginDirectory: string | undefined;
  /** True if a new server downloads its plugins to its own volume, where the first server has them already. */
  readonly downloadsToVolume: boolean;
  /** The init containers that the running pod lacks or has in another form. Nothing shows yet that they work. */
  readonly untriedInits: readonly string[];
  readonly needs: readonly Need[];
  /** The mounts that run a built-in plugin now. At their next start, they run an external one that has taken its name. */
  readonly builtInMounts: readonly Mount[];
  readonly readNeedOf: (mount: Mount) => Promise<Need>;
  /** What could not be read or cannot be tested, in words. */
  readonly untested: readonly string[];
}

export async function readServerNeeds(ctx: StepContext<"ownFilesWaived" | "accepted">): Promise<ServerNeeds> {
  const { release, namespace, replicas, ownFilesWaived, accepted = [] } = ctx.input;
  const [bao, token] = [ctx.bao(`${release}-0`), await ctx.token()];
  const [set, pod, config, allMounts, enabled, key] = await Promise.all([
    readStatefulSet(ctx).then(withoutCopyContainer),
    findPod(ctx, `${release}-0`),
    serverConfig(ctx),
    listMounts(bao, token),
    readAuditLogs(bao, token),
    inventoryKey(ctx.kube, namespace),
  ]);
  const digester = new Digester(key);
  const mounts = allMounts.filter(
    (mount) => !SERVER_MOUNTS.test(mount.type) && !accepted.includes(idOf(digester, mount)),
  );
  const isNewServer = replicas > 1 && ownFilesWaived !== true && !sealNeedsOwnVolume(config, set);
  const absolute = (path: string): string =>
    posix.resolve("/", serverContainer(set.spec?.template.spec?.containers)?.workingDir ?? "", path);
  const directory = topLevel(config, "plugin_directory");
  const pluginDirectory = typeof directory === "string" && directory !== "" ? absolute(directory) : undefined;
  const downloads = downloadsPlugins(config);
  const ofPlugin = (mount: Mount, { name, command, sha256, isFromImage }: Plugin): Need => ({
    kind: "plugin",
    user: `mount ${clean(mount.path)} (plugin ${clean(name)})`,
    path: posix.join(pluginDirectory ?? "/openbao/plugins", command ?? name),
    id: idOf(digester, mount),
    isInCatalog: command !== undefined,
    sha256,
    isDownloaded: downloads && isFromImage === true,
  });
  const readNeedOf = async (mount: Mount): Promise<Need> => {
    const { type: name, version = "" } = mount;
    const plugin = await readPlugin(bao, token, { type: pluginType(mount), name, version });
    return { ...ofPlugin(mount, plugin ?? { name }), mount, isUnregistered: plugin?.isUnregistered === true };
  };

  const logs = new Map([...declaredLogs(config), ...(enabled ?? [])].map((log) => [absolute(log.path), log]));
  const needs: Need[] = [...logs]
    .map(([path, { device, mustExist }]): Need => {
      return { kind: "log", user: `audit device ${clean(device)}`, path, mustExist };
    })
    .filter((log) => !isProvided(set, log));
  const unread = enabled === undefined ? ["the token may not read the audit devices (sys/audit)"] : [];
  for (const mount of mounts) {
    if (mount.builtIn === undefined) {
      needs.push(await readNeedOf(mount));
    } else if (mount.builtIn === "database") {
      const found = await readDatabaseNeeds(bao, token, mount);
      if (found === undefined) unread.push(`the connections of mount ${clean(mount.path)} cannot be read`);
      for (const [setting, path] of found?.files ?? [])
        needs.push({
          kind: "file",
          user: `mount ${clean(mount.path)} (${clean(setting)})`,
          path,
          id: idOf(digester, mount),
        });
      // Without plugin_directory, a server has only built-in plugins.
      if (pluginDirectory !== undefined)
        needs.push(...(found?.plugins ?? []).map((one) => ofPlugin(mount, one)));
    }
  }
  if (pluginDirectory !== undefined && !downloads)
    needs.push({ kind: "folder", user: "the setting plugin_directory", path: pluginDirectory });
  const isOnOwnVolume = (path: string): boolean => placeOf(set, path).kind === "server";
  const downloadsToVolume =
    isNewServer && downloads && pluginDirectory !== undefined && isOnOwnVolume(pluginDirectory);
  // Unless it imitates a new server, the test server has the first server's own volumes.
  const isTested = ({ path, isUnregistered }: Need): boolean =>
    isNewServer || !isOnOwnVolume(path) || isUnregistered === true;
  const skipped = needs
    .filter((need) => replicas > 1 && !isTested(need))
    .map(
      ({ user, path }) =>
        `${user} needs ${clean(path)}, but the trial uses the first server's volumes, because check ${OWN_FILES_CHECK} is waived`,
    );
  return {
    set,
    isNewServer,
    pluginDirectory,
    downloadsToVolume,
    untriedInits: untriedInits(set, pod),
    needs: needs
      .filter(isTested)
      // The test server downloads such a file itself when it starts, which is after the test of the paths.
      .filter(({ mount, isDownloaded }) => mount !== undefined || isDownloaded !== true || downloadsToVolume),
    builtInMounts: mounts.filter(({ builtIn }) => builtIn !== undefined),
    readNeedOf,
    untested: [...unread, ...skipped],
  };
}

export function pluginType({ storage }: Mount): "auth" | "secret" {
  return /(?:^|\/)auth\//.test(storage) ? "auth" : "secret";
}

function idOf(digester: Digester, mount: Mount): string {
  const path = mount.path.slice(mount.namespace.length);
  const entry =
    pluginType(mount) === "auth"
      ? ({ kind: "auth", name: `${mount.namespace}sys/${path}` } as const)
      : ({ kind: "mount", name: `${mount.namespace}sys/mounts/${path}` } as const);
  return shownId({ id: digester.entryId(entry) });
}

function untriedInits(set: V1StatefulSet, running: V1Pod | undefined): string[] {
  // The image is not compared, because admission webhooks often rewrite it.
  const formOf = ({ name, command, args }: V1Container): string => JSON.stringify([name, command, args]);
  const tried = (running?.spec?.initContainers ?? []).map(formOf);
  const { inits } = helperContainers(set.spec?.template.spec);
  return inits.filter((one) => !tried.includes(formOf(one))).map(({ name }) => name);
}

/**
 * Returns true if every server has the folder of this log. That is so at the top of its own volumes and of an emptyDir, and
 * anywhere on the audit volume, where the steps follower-N create the folders.
 */
function isProvided(set: V1StatefulSet, { path, mustExist }: Need): boolean {
  const { kind, mount, volume } = placeOf(set, path);
  if (mount === undefined || mount.readOnly === true || mustExist === true) return false;
  if (kind === "server" && mount.name === "audit" && sharedVolumes(set).includes("audit")) return true;
  const isAtTop = posix.relative(mount.mountPath, posix.dirname(path)) === "";
  return isAtTop && (kind === "server" || volume?.emptyDir !== undefined);
}

/**
 * Returns true if a test server could not start without the first server's volumes, for example because the seal's key is
 * there. Check files-on-volume refuses that with the true cause.
 */
function sealNeedsOwnVolume(config: ServerConfig, set: V1StatefulSet): boolean {
  return missingPaths(trialSettings(config), ownVolumes(set)).some(
    ({ setting }) => setting !== "plugin_directory",
  );
}
