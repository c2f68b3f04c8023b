import type { MigrationConfig } from "../../../config/configSchema.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  unread,
  type Check,
  type Judgement,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { isDataMigrated, recordsIn } from "../../derived/progress.ts";
import { claimNeeds, podNeeds, shortages, type Needs } from "../../../cluster/quota.ts";
import type { AdmissionView } from "../../read/cluster/readAdmission.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { amount } from "../../../text/text.ts";
import { kubectl, setConfig } from "../../../config/commands.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { stayWithOneNode, showQuotas } from "../shared/remedyParts.ts";
import { wholeSecurityContext } from "../shared/valuesRemedy.ts";
import { VALUES } from "../../../chart/values.ts";

const JOB_REMEDY: readonly RemedyPart[] = [
  "If a ResourceQuota is too small, raise it during the migration. This shows how much of it is used:",
  showQuotas(),
  "If a quota, a LimitRange or a policy requires other requests or limits, set them. Adapt these amounts to what it allows:",
  setConfig({
    "jobResources.requests.cpu": "10m",
    "jobResources.requests.memory": "32Mi",
    "jobResources.limits.cpu": "500m",
    "jobResources.limits.memory": "512Mi",
  }),
  "If a policy has another objection, exempt pods with the label app.kubernetes.io/managed-by: openbao-raft-migration from it. PodSecurity cannot exempt pods by label, so relax the namespace's label pod-security.kubernetes.io/enforce if the finding names it.",
];

/**
 * Checks that the API server will admit the pods and Jobs that the stages create. They use dry runs of the
 * real manifests, so nothing in the cluster changes.
 */
export const admissionChecks: readonly Check[] = [
  {
    id: "probe-pods-admitted",
    // This check applies to every stage, not only to stage network. That stage counts as done if no policy
    // blocks the ports, even if no probe pod has run, and the check would then be skipped.
    stage: "every",
    hazard: {
      ids: ["F59", "I42"],
      loss: "the probe pods cannot run, so the network between the servers cannot be tested",
    },
    severity: "block",
    waivable: true,
    examines: "dry runs of the network probe pods, and whether the ResourceQuotas allow all of them at once",
    judge: (state) => {
      const expected = "every probe pod is admitted, and the quotas allow all of them at once";
      if (isStepDone(state, "network-probe") || isDataMigrated(state))
        return notApplicable("the network was probed");
      return judgeDryRuns(state, ["probe"], expected, (probes) => judgeQuotaRoom(state, probes, expected));
    },
    remedy: [
      ...JOB_REMEDY,
      "If an interrupted run has left probe pods that use up the quota, delete them:",
      kubectl(["delete", "pod", "-l", "openbao-raft-migration/probe"]),
    ],
  },
  {
    id: "backup-jobs-admitted",
    stage: "backup",
    hazard: {
      ids: ["F59"],
      loss: "the Jobs that copy the store and test the unseal key cannot start, so stage backup times out",
    },
    severity: "block",
    waivable: true,
    examines: "dry runs of each Job of stage backup and of its pod",
    judge: (state) => judgeJobDryRuns(state, ["backup-job"]),
    remedy: JOB_REMEDY,
  },
  {
    id: "cutover-jobs-admitted",
    stage: "cutover",
    hazard: {
      ids: ["F59"],
      loss: "Kubernetes may reject the Job that copies the data, so that the cutover fails halfway",
    },
    severity: "block",
    waivable: true,
    examines: "dry runs of each Job of the migration method and of its pod",
    judge: (state) =>
      isStepDone(state, state.method.readyBy)
        ? notApplicable("the data has already been migrated")
        : judgeJobDryRuns(state, ["backup-job", "cutover-job"]),
    remedy: JOB_REMEDY,
  },
  // Pod Security admission rejects pods, but not the StatefulSet that creates them.
  {
    id: "followers-admitted",
    stage: "replicas",
    hazard: {
      ids: ["F59", "I42"],
      loss: "Kubernetes rejects the followers' pods, so Raft runs with only one node",
    },
    severity: "block",
    waivable: true,
    examines: "a dry run of the pod that the StatefulSet would create for openbao-1",
    judge: (state, config) => {
      const expected = "a pod from the StatefulSet's template is admitted";
      if (missingPods(state, config).length === 0) return notApplicable("all server pods exist");
      return judgeDryRuns(state, ["follower"], expected, () => pass("admitted", expected));
    },
    remedy: (config, _now, state) => [
      "If the finding names a quota, raise it. If it names a LimitRange or a policy, change the Helm values so that the pod meets that rule, or exempt the servers from it.",
      `If it names PodSecurity, change ${VALUES.securityContext} in the Helm values so that the pod meets the rule.`,
      ...wholeSecurityContext(config, state, {}),
      "Or relax the namespace's label pod-security.kubernetes.io/enforce. This shows the labels:",
      kubectl(["get", "namespace", config.namespace, "--show-labels"], "cluster"),
    ],
  },
  {
    id: "followers-quota",
    stage: "replicas",
    hazard: {
      ids: ["F59", "F37"],
      loss: "after the cutover to one Raft node, a quota rejects a follower's pod or its volume claims",
    },
    severity: "block",
    waivable: true,
    examines:
      "whether the ResourceQuotas allow the pods and volume claims of the servers that do not exist yet",
    judge: (state, config) => {
      const expected = "enough quota for the pods and volume claims of every server";
      return judgeObserved(state.quotas, expected, (quotas) => {
        if (quotas.length === 0) return pass("no quota", expected);
        return judgeObserved(state.pods, expected, () =>
          judgeExisting(state.statefulSet, "the StatefulSet", expected, () =>
            failIfAny(
              shortages(quotas, serverNeeds(state, config)),
              "every quota has enough capacity",
              expected,
            ),
          ),
        );
      });
    },
    remedy: ["Raise the quota by the missing amount. This shows it:", showQuotas(), ...stayWithOneNode()],
  },
  {
    id: "verify-jobs-admitted",
    stage: "verify",
    hazard: {
      ids: ["F59", "F34", "F35", "F36"],
      loss: "no Job can test the servers' volumes, so a follower's full audit volume is only noticed when that follower becomes the leader",
    },
    severity: "block",
    waivable: true,
    examines:
      "dry runs of the Jobs that test each server's volumes and of their pods, and whether the ResourceQuotas allow all of them at once",
    judge: (state, config) => {
      const expected = "every Job and its pod are admitted, and the quotas allow all of them at once";
      if (isStepDone(state, "services")) return notApplicable("the volumes have already been tested");
      return judgeDryRuns(state, ["verify-job"], expected, (jobs) =>
        jobs.length === 0
          ? notApplicable("no volume that a Job can mount")
          : judgeQuotaRoom(
              state,
              jobs,
              expected,
              serverNeeds(state, config).filter(({ pod }) => pod !== undefined),
            ),
      );
    },
    remedy: JOB_REMEDY,
  },
];

/**
 * Checks that the ResourceQuotas allow all of the given pods to exist at the same time.
 * @param servers the server pods that do not exist yet, but will run beside them
 */
function judgeQuotaRoom(
  { quotas }: ClusterState,
  views: readonly AdmissionView[],
  expected: string,
  servers: readonly Needs[] = [],
): Judgement {
  const needs = views.flatMap((one) => one.needs ?? []);
  return judgeObserved(quotas, expected, (all) =>
    failIfAny(shortages(all, [...needs, ...servers]), amount(needs.length, "pod"), expected),
  );
}

function judgeJobDryRuns(state: ClusterState, uses: readonly AdmissionView["use"][]): Judgement {
  const expected = "every Job and its pod are admitted";
  return judgeDryRuns(state, uses, expected, (jobs) =>
    jobs.length === 0
      ? notApplicable("this migration method creates no Job")
      : pass(`${jobs.length} Jobs and pods`, expected),
  );
}

function isStepDone({ journal }: ClusterState, step: string): boolean {
  return recordsIn(journal).step(step).isDone;
}

/**
 * Fails if a dry run with one of the given `uses` was rejected, and returns "unknown" if one has no result.
 * Otherwise `judge` decides.
 */
export function judgeDryRuns(
  { admission }: ClusterState,
  uses: readonly AdmissionView["use"][],
  expected: string,
  judge: (views: readonly AdmissionView[]) => Judgement,
): Judgement {
  return judgeObserved(admission, expected, (all) => {
    const relevant = all.filter((one) => uses.includes(one.use));
    const refused = relevant.filter((one) => one.answer === "refused");
    if (refused.length > 0) return fail(describeRejections(refused), expected);
    const undecided = relevant.filter((one) => one.answer === "unknown");
    return undecided.length > 0 ? unread(describeRejections(undecided), expected) : judge(relevant);
  });
}

/**
 * Returns the API server's message for the first object, and only the names of the others, because a policy
 * usually rejects them all with the same message.
 */
function describeRejections(views: readonly AdmissionView[]): string {
  const [first, ...others] = views;
  const more =
    others.length === 0 ? "" : `; the same applies to ${others.map(({ what }) => what).join(", ")}`;
  return `${first!.what}: ${first!.words}${more}`;
}

function missingPods({ pods }: ClusterState, { replicas }: MigrationConfig): number[] {
  const existing = valueOr(pods, []).map((pod) => pod.ordinal);
  return Array.from({ length: replicas }, (_, n) => n).filter((n) => !existing.includes(n));
}

/**
 * Returns the resources that the quotas must still allow: the pods and PersistentVolumeClaims of all servers
 * that do not exist at the moment. That can include openbao-0, because the cutover stops it.
 */
function serverNeeds(state: ClusterState, config: MigrationConfig): Needs[] {
  const followerDryRun = valueOr(state.admission, []).find((one) => one.use === "follower");
  const pod = followerDryRun?.needs ?? podNeeds({});
  const templates = valueOr(state.statefulSet, undefined)?.claimTemplates ?? [];
  const defaultClass = valueOr(state.storageClasses, []).find((one) => one.isDefault)?.name ?? "";
  const claims = valueOr(state.claims, []);
  const ordinalsWithoutClaim = Array.from({ length: config.replicas }, (_, n) => n).filter(
    (n) => !claims.some((claim) => claim.name === `data-${config.release}-${n}`),
  );
  return [
    ...missingPods(state, config).map(() => pod),
    ...ordinalsWithoutClaim.flatMap(() =>
      templates.map((one) => claimNeeds(one.size, one.storageClass ?? defaultClass)),
    ),
  ];
}
