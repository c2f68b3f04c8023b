// Decides whether the outdated pods may be replaced, and whether a snapshot is due first.
import type { PodView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { docsPath, own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { nextStartOf } from "../../gate/diagnosis/nextStart.ts";
import { diagnosePod } from "../../gate/diagnosis/podDiagnosis.ts";
import { isOutdated, mayReplace } from "../../gate/diagnosis/replacePod.ts";
import { tagOf, versionIn } from "../../openbao/imageTag.ts";
import { valueOr } from "../../gate/read/observed.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { unsealMethodIn } from "../../gate/derived/seal.ts";
import { Refused } from "../../run/step.ts";
import { SNAPSHOT_STEP } from "../commandContext.ts";
import type { SnapshotRequest } from "../snapshotCommand.ts";
import { CONTINUE_RUN, leaderIn, refusalFor, requireOperable, sealStatusIn } from "./unsealPlan.ts";
import { allowsRestart } from "../../gate/status/unfinished.ts";
import { isKnownToBeOlder } from "../../text/version.ts";
import { VALUES } from "../../chart/values.ts";
import { migrationIn } from "../../gate/derived/progress.ts";

const UNSAFE_CHANGE = "F111";

export interface RestartPlan {
  /** The outdated pods, the leader last. */
  readonly pods: readonly PodView[];
  /** Those of them that serve nobody. They are replaced first, which cannot cost the quorum. */
  readonly down: readonly PodView[];
  readonly leader: string;
  readonly replicas: number;
  readonly image: string;
  readonly changesImage: boolean;
  /** The snapshot to save first. */
  readonly snapshot?: SnapshotRequest;
  /** The file of the snapshot that an interrupted run of this upgrade has saved. */
  readonly savedFile?: string;
}

/** @throws Refused while a migration or a rollback decides when the pods restart */
export function requireMigrated(facts: StatusFacts, config: MigrationConfig): void {
  requireOperable(facts, config);
  if (!allowsRestart(facts, config))
    throw new Refused("this command needs a migration that has passed stage land", "F72", CONTINUE_RUN);
}

/**
 * @param outdated the names of the pods that would start with other settings
 * @returns undefined if no pod has to be replaced
 * @throws Refused if there is no leader, or if the new pods could harm the store
 */
export function planRestart(
  facts: StatusFacts,
  config: MigrationConfig,
  stack: string,
  outdated: readonly string[],
): RestartPlan | undefined {
  const diagnosis = requireOperable(facts, config);
  const set = valueOr(facts.statefulSet, undefined);
  const leader = leaderIn(facts);
  const pods = valueOr(facts.pods, [])
    .filter(({ name, terminating }) => outdated.includes(name) && !terminating)
    .sort((a, b) => Number(a.name === leader) - Number(b.name === leader));
  if (set === undefined || pods.length === 0) return undefined;
  if (leader === undefined) throw refusalFor([diagnosis], "F70");
  refuseUnsafeChange(facts, config, set.image);
  const { image, replicas } = set;
  // A server that only gives no answer may still be a working voter.
  const down = pods.filter(
    ({ name }) => (diagnosePod(facts, config, name)?.state ?? "unknown") !== "unknown",
  );
  const oldPods = pods.filter((pod) => pod.image !== image && !down.includes(pod)).map(({ uid }) => uid);
  const plan = { pods, down, leader, replicas, image, changesImage: oldPods.length > 0 };
  const version = versionIn(sealStatusIn(facts, leader)?.version ?? "") ?? "restart";
  const file = `openbao-backup.${stack.split("/").at(-1)}.${version}.snap`;
  if (plan.changesImage) {
    const savedFile = snapshotOfUpgrade(facts, image, oldPods);
    return savedFile === undefined ? { ...plan, snapshot: { file, image, oldPods } } : { ...plan, savedFile };
  }
  // A single node has no standby on which a stored key that is out of date would show first.
  return replicas === 1 && unsealMethodIn(facts, config) === "secret"
    ? { ...plan, snapshot: { file } }
    : plan;
}

/**
 * Returns the file of the snapshot with which this upgrade began, if it has replaced a pod since. Until then, each
 * run saves a newer snapshot.
 */
function snapshotOfUpgrade(
  facts: StatusFacts,
  image: string,
  remaining: readonly string[],
): string | undefined {
  const migration = migrationIn(facts);
  return migration
    .step(SNAPSHOT_STEP)
    .results.findLast(
      ({ observed: { image: tested, oldPods = [] } }) =>
        tested === image &&
        oldPods.length > remaining.length &&
        remaining.every((uid) => oldPods.includes(uid)),
    )?.observed.file;
}

/**
 * Checks what a new pod would start with. Flux or Argo CD may change that at any time, so call it before each pod.
 * @param image the image that the user has approved
 * @throws Refused
 */
export function refuseUnsafeChange(facts: StatusFacts, config: MigrationConfig, image: string): void {
  requireOperable(facts, config);
  const set = valueOr(facts.statefulSet, undefined);
  const pods = valueOr(facts.pods, []);
  if (set?.image !== image)
    throw new Refused(
      `the StatefulSet's image has changed from ${clean(image)} to ${clean(set?.image ?? "")} during this run`,
      UNSAFE_CHANGE,
    );
  if (set.updateStrategy !== "OnDelete" && pods.some((pod) => isOutdated(facts, pod)))
    throw new Refused(
      `the StatefulSet's update strategy is ${clean(set.updateStrategy)}, so Kubernetes replaces the pods itself`,
      UNSAFE_CHANGE,
      [
        `Set the Helm value ${VALUES.updateStrategyType} to OnDelete, or only unseal the new pods:`,
        own("unseal"),
      ],
    );
  for (const pod of pods) refuseOtherSealOrDowngrade(facts, pod, image);
  const isConfigKnown = valueOr(facts.renderedStorage, undefined) === "raft";
  if (
    nextStartOf(facts).opensStore === false ||
    (isConfigKnown && !pods.every((pod) => mayReplace(facts, pod)))
  )
    throw new Refused(
      "the server config no longer selects Raft storage on the pods' data volume",
      UNSAFE_CHANGE,
      ["Do not restart a pod. Revert that change of the Helm values."],
    );
}

function refuseOtherSealOrDowngrade(facts: StatusFacts, pod: PodView, image: string): void {
  const seal = sealStatusIn(facts, pod.name);
  if (seal?.sealed !== false) return;
  const nextSeal = valueOr(facts.nextPod, undefined)?.autoUnseal;
  if (seal.type === "shamir" && seal.recoverySeal !== true && nextSeal !== undefined)
    throw new Refused(
      `${pod.name} has a Shamir seal, but the server config now has the seal ${nextSeal}`,
      UNSAFE_CHANGE,
      [`A new seal needs a seal migration: see ${docsPath("seals.md")}.`],
    );
  // Tags are compared where both have one, because a company may give its own builds other version numbers.
  const running = tagOf(pod.image) ?? versionIn(seal.version);
  if (isKnownToBeOlder(tagOf(image), running))
    throw new Refused(
      `${pod.name} runs version ${running}, and ${clean(image)} is older. OpenBao does not support downgrades`,
      UNSAFE_CHANGE,
      [
        `Set the newer image again, because any pod that restarts gets the older one. To undo an upgrade, see ${docsPath("day-after.md#undo-an-upgrade")}.`,
      ],
    );
}
