// The first open task after stage land: the upgrade to a version of OpenBao that gets security fixes.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { chartIn, CURRENT_CHART, CURRENT_POD_MANAGEMENT } from "../../chart/chartVersion.ts";
import { VALUES } from "../../chart/values.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { docsPath, own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { describeMounts } from "../../openbao/differences/differences.ts";
import { tagOf, versionIn } from "../../openbao/imageTag.ts";
import {
  CURRENT_MINOR,
  CURRENT_RELEASE,
  endsKubernetesRenewals,
  getsFixes,
  LAST_WITH_BUILT_IN_SEALS,
  nextImage,
  renewalWarning,
  type NextImage,
} from "../../openbao/upgrade/releases.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { clean } from "../../text/text.ts";
import { compareVersions, isAtLeast } from "../../text/version.ts";
import { readerWith, type ReadAccess } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { readUpgradeFacts } from "../read/readUpgradeFacts.ts";
import type { OpenTask } from "./openTasks.ts";
import { sealsWithoutPlugin, upgradeObstacles, type UpgradeState } from "./upgradeObstacles.ts";
import { currentState } from "../../run/state/deriveState.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";

const PAGE = "day-after.md#upgrade-openbao";
const REASON = "2.6 and older get no security fixes";
const SNAPSHOT_FILE = "openbao-backup.upgrade.snap";

type Servers = Pick<StatusFacts, "servers" | "pods">;

/**
 * Returns undefined before stage land has made the migration permanent, because an upgrade ends the chance of a rollback, and
 * once every server runs a version that gets fixes. Never throws.
 * @param config the config with the release's actual names
 */
export async function readUpgradeTask(
  config: MigrationConfig,
  access: ReadAccess,
  seen: Servers,
): Promise<OpenTask | undefined> {
  const oldest = oldestVersion(seen);
  if (oldest !== undefined && getsFixes(oldest)) return undefined;
  const reader = readerWith(config, access);
  const [journal, facts] = await Promise.all([
    reader.read("the journal", (kube) => readReleaseJournal(kube, config)),
    readUpgradeFacts(reader),
  ]);
  const migration = currentState(valueOr(journal, undefined)?.run?.entries ?? []);
  if (!migration.step("resume").isDone) return undefined;
  if (oldest === undefined)
    return {
      text: `It is not known which version of OpenBao the servers run. If it is older than ${CURRENT_MINOR}, upgrade it, because ${REASON}: ${docsPath(PAGE)}`,
      fix: [],
    };
  const text = `Upgrade OpenBao from ${oldest} to ${CURRENT_MINOR}: ${REASON}.`;
  if (!facts.known)
    return { text, fix: [`The commands are not known (${facts.why}). See ${docsPath(PAGE)}.`] };
  const runningSeals = Object.values(seen.servers).flatMap((one) => (one.known ? one.value.seal.type : []));
  const state = { ...facts.value, runningSeals, store: recordedStore(migration) };
  return { text, fix: upgradeSteps(config, state, oldest), showsFix: true };
}

/** A server that gives no answer counts with the tag of its image. */
function oldestVersion({ servers, pods }: Servers): string | undefined {
  const versions = valueOr(pods, []).flatMap(({ name, image }) => {
    const answer = servers[name];
    return (answer?.known === true ? versionIn(answer.value.seal.version) : undefined) ?? tagOf(image) ?? [];
  });
  // A floating tag such as "2" does not tell the minor version.
  return versions.filter((one) => one.includes(".")).sort(compareVersions)[0];
}

function recordedStore(migration: MigrationState): UpgradeState["store"] {
  const last = migration
    .step(["ending", "snapshot-command"])
    .results.findLast(({ observed }) => observed.storeUse !== undefined);
  return last?.observed.storeUse && { ...last.observed.storeUse, day: clean(last.time.slice(0, 10)) };
}

function upgradeSteps(config: MigrationConfig, state: UpgradeState, running: string): RemedyPart[] {
  const { set, source } = state;
  // Only from 2.6 on can a server load a seal from a plugin.
  const needsDetour = sealsWithoutPlugin(state).length > 0 && !isAtLeast(running, "2.6");
  const [version, minor] = needsDetour ? [LAST_WITH_BUILT_IN_SEALS, "2.6"] : [CURRENT_RELEASE, CURRENT_MINOR];
  const present = serverContainer(set.spec?.template.spec?.containers)?.image ?? "";
  const findings = [
    ...upgradeObstacles(state),
    ...(needsDetour ? [`A seal's plugin needs 2.6, so these commands upgrade to ${version} first.`] : []),
    ...(endsKubernetesRenewals(running, version) ? renewals(state) : []),
  ];
  if (isAtLeast(tagOf(present) ?? "", minor))
    return [
      ...findings,
      `The StatefulSet has the image ${clean(present)} already, so any new pod gets it.`,
      "Replace the pods in turn. Only a snapshot undoes this:",
      own("restart"),
    ];
  const image = nextImage(clean(present, 400), version);
  const { name, version: installed = "" } = chartIn(set) ?? {};
  const isCurrent = isAtLeast(installed, CURRENT_CHART);
  return [
    ...findings,
    ...(image.replacesHsm
      ? [`${CURRENT_MINOR} has no image for HSMs, so the commands use the standard one.`]
      : []),
    ...(image.isOfficial ? [] : [`Mirror or build version ${version} under the name below.`]),
    "Test the new image on a snapshot, which changes no server:",
    own("snapshot", SNAPSHOT_FILE, "--image", `${image.name}:${version}`),
    ...deliveryInfo(config).advice.upgrade(config, {
      ...source,
      chart: { name, version: isCurrent ? clean(installed) : CURRENT_CHART, isInstalled: isCurrent },
      values: valuesFor(set, image, version),
    }),
    "Once that is applied, replace the pods in turn. Only a snapshot undoes this:",
    own("restart"),
  ];
}

function renewals({ store }: UpgradeState): string[] {
  if (store === undefined) return [renewalWarning(undefined)];
  return store.kubernetesAuth.count === 0 ? [] : [renewalWarning(describeMounts(store.kubernetesAuth))];
}

/** Returns the Helm values of the upgrade, by their paths. */
function valuesFor({ spec }: V1StatefulSet, image: NextImage, version: string): Record<string, string> {
  const [registry = "", ...repository] = image.name.split("/");
  const podManagement = spec?.podManagementPolicy ?? CURRENT_POD_MANAGEMENT;
  return {
    ...(image.replacesHsm && {
      [VALUES.imageRegistry]: registry,
      [VALUES.imageRepository]: repository.join("/"),
    }),
    [VALUES.imageTag]: version,
    // With another strategy, Kubernetes would replace the pods at once, and nobody would unseal them.
    ...(spec?.updateStrategy?.type !== "OnDelete" && { [VALUES.updateStrategyType]: "OnDelete" }),
    // Kubernetes rejects a change of this field, and chart 0.20.0 has changed its default.
    ...(podManagement !== CURRENT_POD_MANAGEMENT && { [VALUES.podManagementPolicy]: podManagement }),
  };
}
