import { amount } from "../../../text/text.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  type Check,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { isDataMigrated } from "../../derived/progress.ts";
import type { ClaimTemplateView } from "../../../cluster/readWorkload.ts";
import { claimsWithoutVolume, type WantedClaim } from "./followerVolumes.ts";
import {
  classOf,
  isMadeByHand,
  type ClaimView,
  type StorageClassView,
} from "../../read/storage/readStorage.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import { docsPath, kubectl } from "../../../config/commands.ts";
import { stayWithOneNode } from "../shared/remedyParts.ts";
import { claimSizeCheck } from "./claimSizeCheck.ts";

/** Checks that each follower will get its volumes. */
export const followerVolumeChecks: readonly Check[] = [
  {
    id: "storage-class",
    stage: "every",
    hazard: { ids: ["F37"], loss: "the followers' pods stay Pending, because they get no volume" },
    severity: "block",
    waivable: false,
    followersOnly: true,
    examines: "the StorageClass of each volumeClaimTemplate",
    judge: withFollowersDue(({ statefulSet, storageClasses, claims }) => {
      const expected =
        "every volumeClaimTemplate names a StorageClass that exists, or there is a default one";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(storageClasses, expected, (classes) =>
          failIfAny(
            set.claimTemplates
              .filter((one) => !classes.some(({ name }) => name === classOf(one, classes)))
              .filter((one) => !isBoundByName(one, classes, valueOr(claims, [])))
              .map(
                ({ name, storageClass }) =>
                  `${name}: no ${storageClass === undefined ? "default StorageClass" : `"${storageClass}"`}`,
              ),
            "all exist",
            expected,
          ),
        ),
      );
    }),
    remedy: [
      "Create the missing StorageClass, or mark one as the default. This lists them:",
      kubectl(["get", "storageclass"], "cluster"),
    ],
  },
  // See kubernetes.io, Persistent Volumes: static provisioning.
  {
    id: "free-volumes",
    stage: "every",
    hazard: { ids: ["F37"], loss: "the followers' pods stay Pending, because they get no volume" },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the Available PersistentVolumes, if a claim template's StorageClass does not provision volumes",
    judge: withFollowersDue((state, { release, replicas }) => {
      const expected = "a free volume for each claim of each follower, accessible from that follower's node";
      const set = valueOr(state.statefulSet, undefined);
      const wanted = findClaimsNeedingVolumes(state, release, replicas);
      if (set === undefined || wanted.length === 0)
        return notApplicable("no volume has to be created by hand");
      // A migration in progress may have begun with a Role that cannot list PersistentVolumes, and must be
      // able to finish with that Role.
      if (!state.freeVolumes.known && isDataMigrated(state)) return notApplicable(state.freeVolumes.why);
      return judgeObserved(state.freeVolumes, expected, (free) => {
        const taken = valueOr(state.pods, []).map(({ node }) => node);
        const left = claimsWithoutVolume(wanted, free, set, valueOr(state.nodes, []), taken);
        if (left[0] === undefined) return pass(amount(wanted.length, "volume"), expected);
        const { storageClass, template } = left[0];
        const spreadAdvice =
          set.spreadKeys.length > 0
            ? ` Put each follower's local volumes on a different node, and none on ${taken.join(" or ")}.`
            : "";
        return fail(
          `no provisioner creates volumes of storage class "${storageClass}", and there is no free volume for ${shortList(left.map(({ name }) => name))}`,
          expected,
          [
            `Create a PersistentVolume for each of these claims, as you did for ${template.name}-${release}-0. It needs storageClassName "${storageClass}", at least ${template.size}, and an empty folder that the server's user can write to.${spreadAdvice}`,
            ...stayWithOneNode(),
          ],
        );
      });
    }),
    remedy: `Create a PersistentVolume for each claim of each follower. To count them, this check needs permission to list persistentvolumes (${docsPath("security.md#kubernetes-permissions")}).`,
  },
  claimSizeCheck,
];

/**
 * Returns true if a PersistentVolumeClaim from this template is already bound with the template's storage
 * class name. Statically provisioned volumes bind by that name, so the StorageClass object need not exist.
 */
function isBoundByName(
  template: ClaimTemplateView,
  classes: readonly StorageClassView[],
  claims: readonly ClaimView[],
): boolean {
  return claims.some(
    (one) =>
      one.template === template.name &&
      one.phase === "Bound" &&
      one.storageClass === classOf(template, classes),
  );
}

/**
 * Returns the followers' PersistentVolumeClaims that are not bound yet and whose volumes have to be created
 * by hand.
 */
function findClaimsNeedingVolumes(state: ClusterState, release: string, replicas: number): WantedClaim[] {
  if (!state.storageClasses.known) return [];
  const [classes, claims] = [state.storageClasses.value, valueOr(state.claims, [])];
  const templates = (valueOr(state.statefulSet, undefined)?.claimTemplates ?? []).filter(
    (one) => isMadeByHand(one, classes) && isBoundByName(one, classes, claims),
  );
  return Array.from({ length: replicas - 1 }, (_, at) => at + 1)
    .flatMap((ordinal) =>
      templates.map((template) => ({
        name: `${template.name}-${release}-${ordinal}`,
        ordinal,
        template,
        storageClass: classOf(template, classes),
      })),
    )
    .filter(({ name }) => !claims.some((one) => one.name === name && one.phase === "Bound"));
}
