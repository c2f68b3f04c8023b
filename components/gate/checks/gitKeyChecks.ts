import { fail, notApplicable, pass, seen, unclear, type Check } from "./check";
import { clean } from "../../cluster/text";
import { cutoverIsUnderWay, hasMoved, newKeysAreMade } from "../progress";
import { git, removeConfig } from "../../config/commands";

const NOT_CONFIGURED = "git.keySecret names no file";

/** The encrypted copy of the key Secret in Git: config key git.keySecret. */
export const gitKeyChecks: readonly Check[] = [
  {
    id: "git-key-generation",
    stage: "every",
    hazard: {
      ids: ["H6", "I49"],
      loss: "a deploy tool, or a person after a disaster, puts keys of another store over the right ones",
    },
    severity: "block",
    waivable: true,
    observe: "the file git.keySecret on the branch to land on, decrypted by sops into memory and compared",
    judge: (snapshot) => {
      const expected = "the keys of the live Secret, encrypted to the recipients of .sops.yaml";
      const reseed = snapshot.path.makesNewKeys;
      if (reseed && (cutoverIsUnderWay(snapshot) || hasMoved(snapshot)))
        return notApplicable("steps git-keys and git-keys-land write and compare it");
      return seen(snapshot.gitKey, expected, (view) => {
        if (view === undefined) return notApplicable(NOT_CONFIGURED);
        const { file, copy, fault } = view;
        if (copy === "same") return pass(`${file}: equal`, expected);
        if (copy === "faulty") return fail(clean(fault ?? file, 500), expected);
        if (copy === "unreadable")
          return unclear(`${file}: encrypted, and no age identity of this user opens it`, expected);
        if (copy !== "missing") return fail(`${file}: another generation than the live Secret`, expected);
        return reseed
          ? pass(`${file}: not there yet; step git-keys writes it`, expected)
          : fail(`${file}: no such file`, expected);
      });
    },
    remedy: [
      "Edit the file with SOPS so that it contains the live keys. If SOPS cannot decrypt it, set SOPS_AGE_KEY_FILE to your age identity. To stop comparing the file, remove its config key:",
      removeConfig("git.keySecret"),
    ],
    source: "docs/codes.md H6; platform#1979",
  },
  {
    id: "git-key-sink",
    stage: "every",
    hazard: {
      ids: ["H6", "I29", "F69"],
      loss: "new keys are made, and cannot be written where a copy is wanted",
    },
    severity: "block",
    waivable: false,
    observe:
      "for carry reseed: the checkout's branch and changes, sops on PATH, its creation rules, an encryption of placeholders in memory, and with git.push a dry run of the push",
    judge: (snapshot) => {
      const expected =
        "a clean checkout on a branch, and sops, which encrypts a Secret by its rules, to age recipients that they name";
      if (!snapshot.path.makesNewKeys) return notApplicable("this data path makes no new keys");
      // Files that a killed run of step git-keys or of stage land left behind do not stop the next run.
      if (newKeysAreMade(snapshot))
        return notApplicable("the new keys are made; steps git-keys and git-keys-land write them");
      return seen(snapshot.gitKey, expected, (view) => {
        if (view === undefined) return notApplicable(NOT_CONFIGURED);
        return view.sinkProblem === undefined
          ? pass(view.file, expected)
          : fail(clean(view.sinkProblem, 500), expected);
      });
    },
    remedy: (config) => [
      "Install SOPS 3.10 or newer, and give .sops.yaml a rule with age and encrypted_regex. Switch the checkout to a branch, and commit or stash what this lists:",
      git("-C", config.git?.checkout ?? ".", "status"),
    ],
  },
];
