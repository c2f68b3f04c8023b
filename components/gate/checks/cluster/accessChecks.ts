import { reaches } from "../../../config/configSchema.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  shortList,
  type Check,
  type Judgement,
} from "../check.ts";
import { timeOf } from "../../../cluster/fields.ts";
import { isHeld } from "../../read/cluster/readLease.ts";
import { valueOr } from "../../read/observed.ts";
import { ROLLBACK_PERMISSIONS_STAGE } from "../../permissions/permissions.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { amount } from "../../../text/text.ts";
import { docsPath, git, kubectl } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { hasLanded } from "../../derived/progress.ts";
import { blockOnlyCutover } from "../git/dueCommits.ts";
import { recordsOf } from "../../../cluster/stepRecords.ts";

/** Checks for a concurrent run, the user's Kubernetes permissions, and the Git checkout. */
export const accessChecks: readonly Check[] = [
  // See pulumi pkg/backend/diy/lock.go.
  {
    id: "no-other-run",
    stage: "every",
    hazard: { ids: ["F8", "F9", "F10"], loss: "two runs could change the same store at the same time" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    examines: "the Lease that lets only one run work at a time, and which run owns it",
    judge: ({ lease, serverTime, takenAt }) => {
      const expected = "no other run owns the Lease";
      return judgeObserved(lease, expected, (currentLease) => {
        if (currentLease === undefined || currentLease.holder === "")
          return pass("the Lease is free", expected);
        if (currentLease.holderEnded)
          return pass(`the Lease was left by ${currentLease.holder}, which has ended`, expected);
        const now = timeOf(valueOr(serverTime, undefined)) ?? timeOf(takenAt) ?? 0;
        if (isHeld(currentLease, now))
          return fail(
            `the Lease is owned by ${currentLease.holder}, renewed ${currentLease.renewTime || "at an unknown time"}`,
            expected,
          );
        return pass(
          `the Lease of ${currentLease.holder} has expired, last renewed ${currentLease.renewTime}`,
          expected,
        );
      });
    },
    remedy: "Wait until that run has ended. If it dies, the next run takes the Lease over by itself.",
  },
  {
    id: "journal-readable",
    stage: "every",
    hazard: {
      ids: ["F5", "F66"],
      loss: "without the journal, the run cannot tell which steps are already done, and may repeat them",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    examines: "the journal, the ConfigMap in which this program records its steps",
    judge: ({ journal }) => {
      const expected = "a readable journal, or no journal yet";
      return judgeObserved(journal, expected, (entries) =>
        pass(amount(recordsOf(entries).count, "entry"), expected),
      );
    },
    remedy: [
      "The journal is a ConfigMap. Check that you may read it:",
      kubectl(["auth", "can-i", "get", "configmaps"]),
    ],
  },
  {
    id: "rights",
    stage: "every",
    hazard: { ids: ["F59"], loss: "a step may fail for lack of a permission while OpenBao is not available" },
    severity: "block",
    waivable: true,
    alsoRollback: true,
    examines: "SelfSubjectAccessReviews for the verbs of each stage up to the configured one",
    judge: ({ access }, config) => {
      const expected = "every Kubernetes permission that the stages up to the configured stage need";
      const furthest = config.rollback ? ROLLBACK_PERMISSIONS_STAGE : config.stage;
      return judgeObserved(access, expected, ({ asked, denied }) =>
        failIfAny(
          denied
            .filter((one) => reaches(furthest, one.stage))
            .map((one) => `${one.permission} (stage ${one.stage})`),
          `${asked.length} permissions`,
          expected,
        ),
      );
    },
    remedy: [
      `Ask an administrator for a Role with the missing verbs (${docsPath("security.md#kubernetes-permissions")}). This lists your present permissions:`,
      kubectl(["auth", "can-i", "--list"]),
    ],
  },
  {
    id: "git-checkout",
    stage: "land",
    hazard: {
      ids: ["F69"],
      loss: "the cluster runs on Raft, but Git still has the old Helm values and would undo the migration",
    },
    severity: "block",
    waivable: false,
    examines:
      "the checkout's folder and repository, the files that the config names, and the network policies openbao-raft",
    judge: (state, config) =>
      withCheckout(
        state,
        "a Git checkout that contains the files named in the config",
        ({ folder, files, refused }, expected) => {
          if (folder !== "repository")
            return fail(`${config.git?.checkout ?? ""} is ${PATH_PROBLEMS[folder]}`, expected);
          const absent = files.filter((file) => file.state !== "file");
          if (absent.length === 0 && refused !== undefined)
            return fail(refused.why, expected, refused.remedy);
          const problems = [...absent.map(describeFile), ...(refused === undefined ? [] : [refused.why])];
          // If some of the files are there, the checkout's folder is the right one.
          if (absent.length > 0 && absent.length < files.length)
            return fail(shortList(problems), expected, COMMIT_THE_FILE);
          return failIfAny(problems, amount(files.length, "file"), expected);
        },
      ),
    remedy: [
      "Correct the problem in the finding. The file paths in the config key git are relative to the checkout. If the checkout's folder is wrong, change it.",
      ...askToSet("git.checkout", "the folder of your Git checkout"),
    ],
  },
  {
    id: "git-landing",
    stage: "every",
    hazard: {
      ids: ["F69"],
      loss: "stage land will be unable to edit these files after the migration, so Git will still have the Helm values for one server",
    },
    severity: "block",
    waivable: true,
    examines:
      "whether stage land can edit the files in the newest commit of the checkout, and gets the cluster's server config from them",
    judge(state, config) {
      if (hasLanded(state)) return notApplicable("stage land is done");
      const judgement = withCheckout(
        state,
        "files that stage land can edit",
        ({ folder, files, unfit }, expected) => {
          if (folder !== "repository") return notApplicable("there is no repository");
          const absent = files.filter((file) => file.state !== "file");
          if (absent.length === 0)
            return unfit === undefined ? pass("the files can be edited", expected) : fail(unfit, expected);
          if (reaches(config.stage, "land"))
            return notApplicable("the check git-checkout reports the missing files");
          return fail(shortList(absent.map(describeFile)), expected, COMMIT_THE_FILE);
        },
      );
      return blockOnlyCutover(judgement, state, config);
    },
    remedy:
      "Do what the finding says. Otherwise stage land cannot finish, and the delivery stays paused after the cutover.",
  },
  {
    id: "git-clean",
    stage: "land",
    hazard: {
      ids: ["F69"],
      loss: "uncommitted changes would be mixed into the commits of stage land",
    },
    severity: "block",
    waivable: false,
    examines: "git status of the checkout",
    judge: (state) =>
      withCheckout(state, "no uncommitted changes", ({ folder, changed }, expected) =>
        folder === "repository"
          ? failIfAny(changed, "clean", expected)
          : notApplicable("there is no repository"),
      ),
    remedy: (config) => [
      "Commit or stash the changes. This lists them:",
      git("-C", config.git?.checkout ?? ".", "status"),
    ],
  },
];

const COMMIT_THE_FILE =
  "Commit a regular file at that path, or pull the commit that adds it. If the path is wrong, correct it in the config key git, where it is relative to the checkout.";

const PATH_PROBLEMS: Readonly<Record<string, string>> = {
  missing: "missing",
  "not-a-folder": "not a folder",
  "not-a-repository": "not a Git repository",
  outside: "a symbolic link that points outside the checkout",
  other: "not a regular file",
};

type Checkout = NonNullable<Extract<ClusterState["checkout"], { known: true }>["value"]>;

function describeFile({ path, state }: Checkout["files"][number]): string {
  return `${path}: ${PATH_PROBLEMS[state]}`;
}

function withCheckout(
  { checkout }: ClusterState,
  expected: string,
  judge: (checkout: Checkout, expected: string) => Judgement,
): Judgement {
  return judgeObserved(checkout, expected, (value) =>
    value === undefined ? notApplicable("no checkout is configured") : judge(value, expected),
  );
}
