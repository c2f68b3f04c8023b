import { notApplicable, judgeObserved, failIfAny, type Check } from "../check.ts";
import { hasLeftOldStore } from "../../derived/progress.ts";
import { valueOr } from "../../read/observed.ts";
import { kubectl } from "../../../config/commands.ts";
import { showQuotas } from "../shared/remedyParts.ts";

/** Checks for Jobs and quotas that could disturb the migration. */
export const workloadChecks: readonly Check[] = [
  {
    id: "active-jobs",
    stage: "cutover",
    hazard: {
      ids: ["F23", "F22", "I41"],
      loss: "anything that the Job writes to OpenBao after the last comparison is not verified",
    },
    severity: "block",
    waivable: true,
    examines: "running Jobs in the namespace that this program did not create",
    judge: (state, { namespace }) => {
      const expected = "no running Job other than this program's";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has begun");
      // An unsealer's CronJob often runs every minute. Step pause suspends it, and waits for its last Job.
      const unsealing = (valueOr(state.unsealers, undefined)?.found ?? [])
        .filter((one) => one.unseals && one.isRunOfCronJob && one.namespace === namespace)
        .map(({ name }) => name);
      return judgeObserved(state.jobs, expected, (jobs) =>
        failIfAny(
          jobs
            .filter((job) => job.active && !job.ours && !unsealing.includes(job.name))
            .map((job) => job.name),
          "none",
          expected,
        ),
      );
    },
    remedy: [
      "Wait until the Job has ended, or delete it if it never will. This shows its progress:",
      kubectl(["get", "jobs"]),
    ],
  },
  {
    id: "quota-room",
    stage: "backup",
    hazard: {
      ids: ["F59"],
      loss: "Kubernetes may reject a Job or a pod that the migration needs, so that a stage fails halfway",
    },
    severity: "block",
    waivable: true,
    examines: "ResourceQuotas of the namespace that are used up",
    judge: ({ quotas }) => {
      const expected = "no quota of the namespace is used up";
      return judgeObserved(quotas, expected, (all) =>
        failIfAny(
          all
            .filter((quota) => quota.full.length > 0)
            .map((quota) => `${quota.name}: ${quota.full.join(", ")}`),
          all.length === 0 ? "no quota" : "every quota has enough capacity",
          expected,
        ),
      );
    },
    remedy: ["Raise the quota until stage land has ended. This shows it:", showQuotas()],
  },
];
