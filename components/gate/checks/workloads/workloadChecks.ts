import { notApplicable, judgeObserved, failIfAny, pass, type Check } from "../check";
import { hasLeftOldStore } from "../../derived/progress";
import { valueOr } from "../../read/observed";
import { kubectl } from "../../../config/commands";
import { showQuotas } from "../shared/remedyParts";

/** Checks for Jobs, PushSecrets, webhooks and quotas that could disturb the migration. */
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
    id: "cron-jobs",
    stage: "cutover",
    hazard: { ids: ["F22", "I24"], loss: "a CronJob starts during the outage" },
    severity: "warn",
    waivable: true,
    examines: "CronJobs in the namespace",
    judge: ({ cronJobs }) => {
      const expected = "any CronJobs, because stage cutover suspends them and stage land resumes them";
      return judgeObserved(cronJobs, expected, (list) => {
        const live = list.filter((job) => !job.suspended).map((job) => `${job.name} (${job.schedule})`);
        return pass(live.length === 0 ? "none" : `will be paused: ${live.join(", ")}`, expected);
      });
    },
    remedy: "There is nothing to do.",
  },
  {
    id: "push-secrets",
    stage: "cutover",
    hazard: {
      ids: ["F23", "I48"],
      loss: "the PushSecret writes new random values into the store during the migration",
    },
    severity: "warn",
    waivable: true,
    examines: "PushSecrets of External Secrets",
    judge: ({ pushSecrets }) => {
      const expected = "no PushSecret with a refresh interval";
      return judgeObserved(pushSecrets, expected, (names) => failIfAny(names, "none", expected));
    },
    remedy:
      'Set its refreshInterval to "0" until stage land has ended. If it comes from Git, make the change there.',
  },
  {
    id: "pod-webhooks",
    stage: "replicas",
    hazard: {
      ids: ["I9"],
      loss: "if the webhook keeps OpenBao from changing the labels of its pods, the leader's Service has no endpoint",
    },
    severity: "warn",
    waivable: true,
    examines: "mutating webhooks that intercept pod updates",
    judge: ({ podWebhooks }) => {
      const expected = "no mutating webhook on UPDATE of pods";
      return judgeObserved(podWebhooks, expected, (hooks) =>
        failIfAny(
          hooks
            .filter((hook) => hook.operations.some((one) => one === "UPDATE" || one === "*"))
            .map((hook) => hook.name),
          "none",
          expected,
        ),
      );
    },
    remedy:
      "Make sure that the webhook lets OpenBao change the labels openbao-* of its pods. Stage verify checks the endpoints of the leader's Service.",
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
