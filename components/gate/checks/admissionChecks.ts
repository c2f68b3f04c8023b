import { isEntryOf } from "../../cluster/journal";
import type { MigrationConfig } from "../../config/configSchema";
import { EXEMPT_RELEASE } from "../../release/flux/fluxPause";
import {
  fail,
  problems,
  notApplicable,
  pass,
  seen,
  seenObject,
  unread,
  type Check,
  type Judgement,
} from "./check";
import { valueOr } from "../read/observed";
import { hasMoved } from "../progress";
import { claimNeeds, podNeeds, shortages, type Needs } from "../read/quota";
import type { AdmissionView } from "../read/readAdmission";
import type { ClusterState } from "../read/clusterState";
import { amount } from "../../cluster/text";
import { kubectl } from "../../config/commands";
import { stayWithOneNode, showQuotas } from "./remedyParts";
import { withFlux } from "../withFlux";

const JOB_REMEDY =
  "Exempt pods with the label app.kubernetes.io/managed-by: openbao-raft-migration from the policy. If a LimitRange or a ResourceQuota refuses them, raise it, or set the config key jobResources to what it allows.";

/** Whether the API server lets in what the stages make: asked by dry runs of the very manifests, before anything is touched. */
export const admissionChecks: readonly Check[] = [
  {
    id: "probe-pods-admitted",
    // Not "network": that stage counts as done where no policy closes the ports, probed or not.
    stage: "every",
    hazard: { ids: ["F59", "I42"], loss: "the probe cannot run, and what the network does is not known" },
    severity: "block",
    waivable: true,
    observe: "dry runs of the probe pods, and ResourceQuotas against all of them together",
    judge: (snapshot) => {
      const expected = "every probe pod is admitted, and there is room for all at once";
      if (journalHas(snapshot, "network-probe") || hasMoved(snapshot))
        return notApplicable("the network was probed");
      return admitted(snapshot, ["probe"], expected, (probes) => roomForAll(snapshot, probes, expected));
    },
    remedy: [
      "Exempt pods with the label openbao-raft-migration/probe from the policy, or raise the quota during the migration. If an interrupted run has left probe pods that use up the quota, delete them:",
      kubectl(["delete", "pod", "-l", "openbao-raft-migration/probe"]),
    ],
    source: "docs/codes.md F59",
  },
  {
    id: "backup-jobs-admitted",
    stage: "backup",
    hazard: { ids: ["F59"], loss: "the copy and the proof of the key wait for pods that never come" },
    severity: "block",
    waivable: true,
    observe: "dry runs of each Job of stage backup, and of the pod that its controller makes of it",
    judge: (snapshot) => jobsAdmitted(snapshot, ["backup-job"]),
    remedy: JOB_REMEDY,
    source: "docs/codes.md F59",
  },
  {
    id: "cutover-jobs-admitted",
    stage: "cutover",
    hazard: { ids: ["F59"], loss: "the Job that carries the data is refused while the server is down" },
    severity: "block",
    waivable: true,
    observe: "dry runs of each Job of the data path, and of the pod that its controller makes of it",
    judge: (snapshot) =>
      journalHas(snapshot, snapshot.path.readyBy)
        ? notApplicable("the data was carried over")
        : jobsAdmitted(snapshot, ["backup-job", "cutover-job"]),
    remedy: JOB_REMEDY,
    source: "docs/codes.md F59",
  },
  {
    id: "pause-admitted",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "Flux rolls a failed flip back, and starts the old server on file storage",
    },
    severity: "block",
    waivable: true,
    observe:
      "a dry run of the pause of the HelmRelease, with Flux's remediation off, and what the API server keeps of it",
    judge: withFlux((snapshot) => {
      const expected = "the pause is admitted as it is written";
      if (hasMoved(snapshot)) return notApplicable("the server was flipped");
      return admitted(snapshot, ["pause"], expected, (views) =>
        views.length === 0 ? notApplicable("there is no HelmRelease") : pass("admitted", expected),
      );
    }),
    remedy: EXEMPT_RELEASE,
    source: "docs/codes.md F54; devantler-tech/platform cluster-policies/flux",
  },
  {
    id: "followers-admitted",
    stage: "replicas",
    hazard: {
      ids: ["F59", "I42"],
      loss: "the StatefulSet's controller is refused the followers: one node on Raft remains",
    },
    severity: "block",
    waivable: true,
    observe: "a dry run of a pod from the StatefulSet's template, as its controller makes it for openbao-1",
    judge: (snapshot, config) => {
      const expected = "a pod from the template is admitted";
      if (missingPods(snapshot, config).length === 0) return notApplicable("every server's pod is there");
      return admitted(snapshot, ["follower"], expected, () => pass("admitted", expected));
    },
    remedy: ({ namespace }) => [
      "Change server.statefulSet.securityContext in the Helm values so that the pod meets the rule, or relax the namespace's label pod-security.kubernetes.io/enforce. This shows the labels:",
      kubectl(["get", "namespace", namespace, "--show-labels"], "cluster"),
    ],
    source: "docs/codes.md F59; Pod Security admission judges pods, not StatefulSets",
  },
  {
    id: "followers-quota",
    stage: "replicas",
    hazard: {
      ids: ["F59", "F37"],
      loss: "the quota refuses a follower, or its claims, when one node is on Raft",
    },
    severity: "block",
    waivable: true,
    observe:
      "what ResourceQuotas have left against the pods and claims of the servers that are not there yet",
    judge: (snapshot, config) => {
      const expected = "room for the pods and claims of every server";
      return seen(snapshot.quotas, expected, (quotas) => {
        if (quotas.length === 0) return pass("no quota", expected);
        return seen(snapshot.pods, expected, () =>
          seenObject(snapshot.statefulSet, "the StatefulSet", expected, () =>
            problems(shortages(quotas, serverNeeds(snapshot, config)), "room in all", expected),
          ),
        );
      });
    },
    remedy: ["Raise the quota by the missing amount. This shows it:", showQuotas(), ...stayWithOneNode()],
    source: "docs/codes.md F59",
  },
  {
    id: "verify-jobs-admitted",
    stage: "verify",
    hazard: {
      ids: ["F59", "F34", "F35", "F36"],
      loss: "no Job can try the servers' volumes: a follower's full audit volume is first met when its node leads",
    },
    severity: "block",
    waivable: true,
    observe:
      "dry runs of the Job on each server's volumes, and of its pod, and ResourceQuotas against all of them together",
    judge: (snapshot) => {
      const expected = "every Job and its pod are admitted, and there is room for all at once";
      if (journalHas(snapshot, "services")) return notApplicable("the volumes were tried");
      return admitted(snapshot, ["verify-job"], expected, (jobs) =>
        jobs.length === 0
          ? notApplicable("no volume that a Job can mount")
          : roomForAll(snapshot, jobs, expected),
      );
    },
    remedy: JOB_REMEDY,
    source: "docs/codes.md F34, F35, F36, F59",
  },
];

/** Whether the quotas have room for all of them at the same time. */
function roomForAll({ quotas }: ClusterState, views: readonly AdmissionView[], expected: string): Judgement {
  const needs = views.flatMap((one) => one.needs ?? []);
  return seen(quotas, expected, (all) =>
    problems(shortages(all, needs), amount(needs.length, "pod"), expected),
  );
}

function jobsAdmitted(snapshot: ClusterState, uses: readonly AdmissionView["use"][]): Judgement {
  const expected = "every Job and its pod are admitted";
  return admitted(snapshot, uses, expected, (jobs) =>
    jobs.length === 0
      ? notApplicable("this carry makes no Job")
      : pass(`${jobs.length} Jobs and pods`, expected),
  );
}

function journalHas({ journal }: ClusterState, step: string): boolean {
  return valueOr(journal, []).some(isEntryOf(step, "done"));
}

/** Judges the dry runs of some uses; what is refused goes before what is not known. */
function admitted(
  { admission }: ClusterState,
  uses: readonly AdmissionView["use"][],
  expected: string,
  judge: (views: readonly AdmissionView[]) => Judgement,
): Judgement {
  return seen(admission, expected, (all) => {
    const mine = all.filter((one) => uses.includes(one.use));
    const refused = mine.filter((one) => one.answer === "refused");
    if (refused.length > 0) return fail(told(refused), expected);
    const open = mine.filter((one) => one.answer === "unknown");
    return open.length > 0 ? unread(told(open), expected) : judge(mine);
  });
}

/** The API server's words on the first one, and the names of the others: one policy refuses all in the same words. */
function told(views: readonly AdmissionView[]): string {
  const [first, ...others] = views;
  const more = others.length === 0 ? "" : `; so also ${others.map(({ what }) => what).join(", ")}`;
  return `${first!.what}: ${first!.words}${more}`;
}

function missingPods({ pods }: ClusterState, { replicas }: MigrationConfig): number[] {
  const there = valueOr(pods, []).map((pod) => pod.ordinal);
  return Array.from({ length: replicas }, (_, n) => n).filter((n) => !there.includes(n));
}

/**
 * What the quotas must have room for: the missing pods and claims of all servers, openbao-0 among them, since the
 * cutover stops it.
 */
function serverNeeds(snapshot: ClusterState, config: MigrationConfig): Needs[] {
  const dry = valueOr(snapshot.admission, []).find((one) => one.use === "follower");
  const pod = dry?.needs ?? podNeeds({});
  const templates = valueOr(snapshot.statefulSet, undefined)?.claimTemplates ?? [];
  const defaultClass = valueOr(snapshot.storageClasses, []).find((one) => one.isDefault)?.name ?? "";
  const claims = valueOr(snapshot.claims, []);
  const without = Array.from({ length: config.replicas }, (_, n) => n).filter(
    (n) => !claims.some((claim) => claim.name === `data-${config.release}-${n}`),
  );
  return [
    ...missingPods(snapshot, config).map(() => pod),
    ...without.flatMap(() => templates.map((one) => claimNeeds(one.size, one.storageClass ?? defaultClass))),
  ];
}
