// Says what this store and its config use that OpenBao 2.7 no longer includes, and what is not known about that.
import { posix } from "node:path";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { StoreUse } from "../../cluster/stepFacts.ts";
import { docsPath } from "../../config/commands.ts";
import { placeOf } from "../../jobs/pathPlace.ts";
import { describeMounts } from "../../openbao/differences/differences.ts";
import { CURRENT_MINOR } from "../../openbao/upgrade/releases.ts";
import { isOnImageVolume } from "../../openbao/upgrade/storeUse.ts";
import { clean } from "../../text/text.ts";
import { valueOr } from "../read/observed.ts";
import type { UpgradeFacts } from "../read/readUpgradeFacts.ts";

/** The seals that 2.6 has both built in and as plugins, and 2.7 only as plugins. */
const PLUGIN_SEALS: readonly string[] = [
  "alicloudkms",
  "awskms",
  "azurekeyvault",
  "gcpckms",
  "ocikms",
  "pkcs11",
];

export interface UpgradeState extends UpgradeFacts {
  /** The types of seal that the servers report. An environment variable can select one that the config does not name. */
  readonly runningSeals: readonly string[];
  /** What a step or a command has last recorded about the store, and on which day. */
  readonly store: (StoreUse & { readonly day: string }) | undefined;
}

/** Returns the seals that need a plugin on 2.7, and that have none yet. */
export function sealsWithoutPlugin(state: UpgradeState): string[] {
  const provided = valueOr(state.configUse, undefined)?.sealPlugins ?? [];
  return sealsOf(state).filter((type) => PLUGIN_SEALS.includes(type) && !provided.includes(type));
}

/** Returns one sentence for each thing that has to be replaced first, and for each part that could not be read. */
export function upgradeObstacles(state: UpgradeState): string[] {
  const found = [...inStore(state), ...inSeals(state), ...inLogFiles(state)];
  const unknown = unknowns(state);
  if (found.length > 0)
    return [
      ...found,
      ...unknown,
      `Change that before the upgrade, as ${docsPath("day-after.md#what-27-no-longer-includes")} describes.`,
    ];
  return unknown.length > 0
    ? unknown
    : [`Your mounts, seal and logs need nothing that ${CURRENT_MINOR} has removed.`];
}

function inStore({ store }: UpgradeState): string[] {
  if (store === undefined) return [];
  const { removedMounts, audit, day } = store;
  return [
    ...(removedMounts.count === 0
      ? []
      : [
          `${CURRENT_MINOR} has no built-in plugin for these mounts, which you had on ${day}: ${describeMounts(removedMounts)}.`,
        ]),
    ...(audit === undefined || audit.jsonx.count === 0
      ? []
      : [
          `${CURRENT_MINOR} lacks the format jsonx, which these audit devices had on ${day}: ${describeMounts(audit.jsonx)}.`,
        ]),
  ];
}

function inSeals(state: UpgradeState): string[] {
  return [
    ...sealsWithoutPlugin(state).map(
      (type) => `${CURRENT_MINOR} has your seal ${type} only as a plugin, and does not start without it.`,
    ),
    ...(sealsOf(state).includes("aead")
      ? [`${CURRENT_MINOR} lacks your seal aead, and does not start with it.`]
      : []),
  ];
}

function inLogFiles({ set, store, configUse }: UpgradeState): string[] {
  const container = serverContainer(set.spec?.template.spec?.containers);
  if (container?.securityContext?.readOnlyRootFilesystem !== true) return [];
  const files = [
    ...(store?.audit?.filesOnImageVolumes ?? []),
    ...(valueOr(configUse, undefined)?.logFiles ?? []),
  ];
  return [...new Set(files.map((file) => posix.normalize(file)))]
    .filter((file) => isOnImageVolume(file) && placeOf(set, file).kind === "container")
    .map(
      (file) =>
        `The image of ${CURRENT_MINOR} declares no volume, so with your read-only root it cannot write the log ${clean(file)}. The test below prints the Helm values for a volume.`,
    );
}

function unknowns({ store, configUse }: UpgradeState): string[] {
  const unreadFiles = valueOr(configUse, undefined)?.unreadFiles ?? [];
  const parts = [
    ...(store === undefined ? ["your mounts"] : []),
    ...(store?.audit === undefined ? ["your audit devices"] : []),
    ...(configUse.known ? [] : [`your server config (${configUse.why})`]),
    ...unreadFiles.map((path) => `the config file ${clean(path)}`),
  ];
  const list = new Intl.ListFormat("en-GB").format(parts);
  return parts.length === 0
    ? []
    : [`It is not known whether ${CURRENT_MINOR} has removed something for ${list}.`];
}

function sealsOf({ configUse, runningSeals }: UpgradeState): string[] {
  return [...new Set([...runningSeals, ...(valueOr(configUse, undefined)?.seals ?? [])])];
}
