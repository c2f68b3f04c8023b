import { fail, notApplicable, pass, judgeObserved, unclear, type Check } from "../check.ts";
import { clean } from "../../../text/text.ts";
import { hasNewKeys, hasLeftOldStore } from "../../derived/progress.ts";
import { git, removeConfig } from "../../../config/commands.ts";

const NOT_CONFIGURED = "the config key git.keySecret is not set";
const COMMIT_COPY =
  "Only the committed file counts, so commit it, on the branch in the config key git.branch if that branch exists.";
const STOP_COMPARING = ["To stop comparing the file, remove its config key:", removeConfig("git.keySecret")];

/** Checks the SOPS-encrypted copy of the key Secret in Git, which the config key `git.keySecret` names. */
export const gitKeyChecks: readonly Check[] = [
  // See devantler-tech/platform#1979.
  {
    id: "git-key-generation",
    stage: "every",
    hazard: {
      ids: ["H6", "I49"],
      loss: "a deploy tool, or a person who restores from Git, may overwrite the correct keys with the keys of another store",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines:
      "the file git.keySecret on the branch that stage land commits to, decrypted in memory with SOPS and compared with the key Secret",
    judge: (state) => {
      const expected =
        "the same keys as the Secret in the cluster, encrypted to the recipients in .sops.yaml";
      const reseed = state.method.makesNewKeys;
      if (reseed && hasLeftOldStore(state))
        return notApplicable(
          "the migration creates new keys, and its own steps write them to this file and compare it",
        );
      return judgeObserved(state.gitKey, expected, (view) => {
        if (view === undefined) return notApplicable(NOT_CONFIGURED);
        const { file, copy, fault } = view;
        if (copy === "same") return pass(`${file}: equal`, expected);
        if (copy === "faulty")
          return fail(
            clean(fault ?? file, 500),
            expected,
            `Correct the problem in the finding. ${COMMIT_COPY}`,
          );
        if (copy === "unreadable")
          return unclear(`${file}: encrypted, and none of your age identities can decrypt it`, expected);
        if (copy !== "missing")
          return fail(`${file}: contains different keys than the Secret in the cluster`, expected);
        return reseed
          ? pass(`${file}: does not exist yet, and step git-keys will write it`, expected)
          : fail(`${file}: no such file`, expected, [
              `Correct the path in the config key git.keySecret, or create the file with SOPS. ${COMMIT_COPY}`,
              ...STOP_COMPARING,
            ]);
      });
    },
    remedy: [
      `If SOPS cannot decrypt the file, set SOPS_AGE_KEY_FILE to your age identity. If its keys differ, keep a copy of it, because another store may need them. Then edit the file with SOPS so that it contains the live keys. ${COMMIT_COPY}`,
      ...STOP_COMPARING,
    ],
  },
  {
    id: "git-key-sink",
    stage: "every",
    hazard: {
      ids: ["H6", "F69"],
      loss: "the new keys are created, but their copy cannot be written to Git",
    },
    severity: "block",
    waivable: false,
    examines:
      "if the migration creates new keys (the config key carry is reseed): the checkout's branch and uncommitted changes, sops on the PATH, its creation rules, a test encryption of placeholders in memory, and (with git.push) a dry run of the push",
    judge: (state) => {
      const expected =
        "a clean checkout on a branch, and a sops whose creation rules encrypt a Secret to age recipients";
      if (!state.method.makesNewKeys) return notApplicable("this migration method does not create new keys");
      // Once the new keys exist, a killed run may have left uncommitted files in the Git checkout. They must
      // not stop the next run.
      if (hasNewKeys(state))
        return notApplicable(
          "the new keys already exist, and steps git-keys and git-keys-land write them to Git",
        );
      return judgeObserved(state.gitKey, expected, (view) => {
        if (view === undefined) return notApplicable(NOT_CONFIGURED);
        return view.sinkProblem === undefined
          ? pass(view.file, expected)
          : fail(clean(view.sinkProblem, 500), expected);
      });
    },
    remedy: (config) => [
      "Correct the problem in the finding. Writing the file also needs SOPS 3.10 or newer, a rule with age and encrypted_regex in .sops.yaml, and a checkout that is on a branch and has no uncommitted changes. This lists the changes:",
      git("-C", config.git?.checkout ?? ".", "status"),
    ],
  },
];
