import { deliveryOf } from "../../release/deliveryOf";
import { fail, problems, notApplicable, pass, seen, seenObject, type Check } from "./check";
import { cutoverIsUnderWay, hasMoved } from "../progress";
import { amount } from "../../cluster/text";

/** Who else writes, and what would undo or disturb the cutover. */
export const fluxChecks: readonly Check[] = [
  {
    id: "owners-known",
    stage: "cutover",
    hazard: {
      ids: ["I1", "I38", "F53"],
      loss: "a Kustomization that the program does not know resumes the HelmRelease during the cutover",
    },
    severity: "block",
    waivable: true,
    observe: "the Flux Kustomizations that own the HelmRelease, up to the top",
    judge: ({ owners }) => {
      const expected = "each Kustomization that the labels of the HelmRelease lead to exists";
      return seen(owners, expected, (list) => {
        const gone = list.filter((one) => one.detail === "not found");
        const [nearest, ...above] = list.map(
          (one) => `${one.namespace}/${one.name}${one.suspended ? " (suspended)" : ""}`,
        );
        const left = above.length === 0 ? "" : `; told to leave it alone: ${above.join(", ")}`;
        return gone.length > 0
          ? fail(
              `Kustomization ${gone.map((one) => `${one.namespace}/${one.name}`).join(", ")} does not exist`,
              expected,
            )
          : pass(
              nearest === undefined ? "applied by hand" : `will be suspended: ${nearest}${left}`,
              expected,
            );
      });
    },
    remedy:
      "flux get kustomizations -A lists them. If that one is gone for good, remove the labels that name it: kubectl label helmrelease NAME -n NAMESPACE kustomize.toolkit.fluxcd.io/name- kustomize.toolkit.fluxcd.io/namespace-",
    source: "flux2#5341; sylva-core#1895",
  },
  {
    id: "waiting-kustomizations",
    stage: "cutover",
    hazard: {
      ids: ["I38"],
      loss: "from stage cutover until stage land has ended, new commits do not reach what these Kustomizations apply",
    },
    severity: "warn",
    waivable: true,
    observe: "Kustomizations that depend on the one that will be suspended, and have the same source",
    judge: ({ dependents }) => {
      const expected = "no Kustomization depends on the one that will be suspended";
      return seen(dependents, expected, (names) => problems(names, "none", expected));
    },
    remedy:
      "merge urgent changes before stage cutover, and go on to stage land soon; or remove the HelmRelease's Kustomization from their spec.dependsOn",
    source: "fluxcd.io, Kustomization, dependencies",
  },
  {
    id: "flux-remediation",
    stage: "cutover",
    hazard: {
      ids: ["I8", "F54"],
      loss: "after the move, Flux uninstalls the server if an upgrade fails",
    },
    severity: "warn",
    waivable: true,
    observe: "upgrade and install remediation of the HelmRelease",
    judge: ({ release }, config) => {
      const { hasHelmRelease, who } = deliveryOf(config);
      if (!hasHelmRelease) return notApplicable(`${who} delivers`);
      const expected =
        "a failed upgrade is rolled back and not uninstalled; during the move the program switches both off";
      return seenObject(release, "the HelmRelease", expected, (value) => {
        if (value.pausedByUs) return notApplicable("the program has paused it");
        const found = `upgrade retries ${value.upgradeRetries ?? 0}, strategy ${value.upgradeStrategy ?? "rollback"}, install retries ${value.installRetries ?? 0}`;
        return value.upgradeStrategy === "uninstall" ? fail(found, expected) : pass(found, expected);
      });
    },
    remedy: "set spec.upgrade.remediation.strategy to rollback in Git",
    source: "helm-controller#1559; flux2#5916",
  },
  {
    id: "values-preserved",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "after a rollback, Helm keeps the values of Raft, and the old server does not start",
    },
    severity: "block",
    waivable: true,
    observe: "spec.upgrade.preserveValues of the HelmRelease",
    judge: ({ release }, config) => {
      const { hasHelmRelease, who } = deliveryOf(config);
      if (!hasHelmRelease) return notApplicable(`${who} delivers`);
      const expected = "preserveValues is not set, so that Helm drops values that are removed";
      return seenObject(release, "the HelmRelease", expected, ({ preservesValues }) =>
        preservesValues ? fail("preserveValues: true", expected) : pass("not set", expected),
      );
    },
    remedy: "write the values that Helm keeps into spec.values, and remove spec.upgrade.preserveValues",
    source: "fluxcd.io helmreleases, upgrade configuration",
  },
  {
    id: "init-jobs",
    stage: "cutover",
    hazard: {
      ids: ["I2", "F57"],
      loss: "a Job that initialises an empty server overwrites the keys of the old store",
    },
    severity: "block",
    waivable: false,
    observe: "Jobs and CronJobs in the namespace whose containers run `operator init`",
    judge: (snapshot) => {
      const expected = "no running Job and no CronJob that can initialise a server";
      return seen(snapshot.jobs, expected, (jobs) =>
        seen(snapshot.cronJobs, expected, (cronJobs) =>
          problems(
            [
              ...jobs
                .filter((job) => job.active && job.initialises && !job.ours)
                .map((job) => `Job ${job.name}`),
              ...cronJobs
                .filter((job) => !job.suspended && job.initialises)
                .map((job) => `CronJob ${job.name}`),
            ],
            `${amount(jobs.length, "Job")}, ${amount(cronJobs.length, "CronJob")}, none that initialises`,
            expected,
          ),
        ),
      );
    },
    remedy:
      "suspend the Kustomization that applies the Job, and type kubectl delete job NAME -n NAMESPACE; for a CronJob, set spec.suspend to true",
  },
  {
    id: "active-jobs",
    stage: "cutover",
    hazard: {
      ids: ["F22", "I41"],
      loss: "what the Job writes after the last comparison is in no proof",
    },
    severity: "block",
    waivable: true,
    observe: "Jobs of others in the namespace that have not ended",
    judge: (snapshot) => {
      const expected = "no Job of others is running";
      if (hasMoved(snapshot) || cutoverIsUnderWay(snapshot)) return notApplicable("the cutover has begun");
      return seen(snapshot.jobs, expected, (jobs) =>
        problems(
          jobs.filter((job) => job.active && !job.ours).map((job) => job.name),
          "none",
          expected,
        ),
      );
    },
    remedy: "wait until it ends (kubectl get jobs -n NAMESPACE), or delete it if it never will",
  },
  {
    id: "cron-jobs",
    stage: "cutover",
    hazard: { ids: ["F22", "I24"], loss: "a CronJob starts during the outage" },
    severity: "warn",
    waivable: true,
    observe: "CronJobs in the namespace",
    judge: ({ cronJobs }) => {
      const expected = "nothing: stage cutover pauses them, and stage land resumes them";
      return seen(cronJobs, expected, (list) => {
        const live = list.filter((job) => !job.suspended).map((job) => `${job.name} (${job.schedule})`);
        return pass(live.length === 0 ? "none" : `will be paused: ${live.join(", ")}`, expected);
      });
    },
    remedy: "nothing to do",
  },
  {
    id: "push-secrets",
    stage: "cutover",
    hazard: {
      ids: ["I48", "F22"],
      loss: "the PushSecret writes new random values into the store while it moves",
    },
    severity: "warn",
    waivable: true,
    observe: "PushSecrets of External Secrets",
    judge: ({ externalWriters }) => {
      const expected = "no PushSecret with a refresh interval";
      return seen(externalWriters, expected, (all) => {
        const live = all.filter((one) => one.kind === "PushSecret" && !/^0[a-z]*$/.test(one.detail || "1h"));
        return problems(
          live.map((one) => `${one.namespace}/${one.name}`),
          "none",
          expected,
        );
      });
    },
    remedy:
      'until stage land has ended, suspend the Kustomization that applies it, or set its refreshInterval to "0"',
  },
  {
    id: "pod-webhooks",
    stage: "replicas",
    hazard: {
      ids: ["I9"],
      loss: "if the webhook keeps OpenBao from changing the labels of its pods, the Service of the leader stays empty",
    },
    severity: "warn",
    waivable: true,
    observe: "mutating webhooks that take in updates of pods",
    judge: ({ podWebhooks }) => {
      const expected = "no mutating webhook on UPDATE of pods";
      return seen(podWebhooks, expected, (hooks) =>
        problems(
          hooks
            .filter((hook) => hook.operations.some((one) => one === "UPDATE" || one === "*"))
            .map((hook) => hook.name),
          "none",
          expected,
        ),
      );
    },
    remedy:
      "exempt the labels openbao-* in OpenBao's namespace from the webhook; stage verify counts the endpoints of the Service",
  },
  {
    id: "quota-room",
    stage: "backup",
    hazard: { ids: ["F59"], loss: "the Job that carries the data is refused while the server is down" },
    severity: "block",
    waivable: true,
    observe: "ResourceQuotas of the namespace that are used up",
    judge: ({ quotas }) => {
      const expected = "no quota of the namespace is used up";
      return seen(quotas, expected, (all) =>
        problems(
          all
            .filter((quota) => quota.full.length > 0)
            .map((quota) => `${quota.name}: ${quota.full.join(", ")}`),
          all.length === 0 ? "no quota" : "room in all",
          expected,
        ),
      );
    },
    remedy:
      "raise the quota until stage land has ended; kubectl describe resourcequota -n NAMESPACE shows it",
    source: "docs/codes.md F59",
  },
];
