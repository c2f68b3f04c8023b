import type { Landing } from "../landing.ts";
import { wantedReplicas, wantsRaft } from "../release.ts";
import { NotMerged } from "../../run/awaitedMerge.ts";

/** With plain Helm, the user's next upgrade takes its values from the default branch of the checkout's remote. */
export const helmLanding: Landing = {
  valuesField: "values",
  valuesRemedy: "Upgrade the Helm release with the values file that stage land committed.",
  needsReapply: true,

  whatAppliesGit: async (_release, git) =>
    (await git?.hasRemote()) ? "the next Helm upgrade reads the values file" : undefined,

  // With the old values, the next upgrade would stop two of three servers and lose the quorum.
  async whyGitIsOutdated({ input }, _release, git) {
    if (git === undefined || !(await git.hasRemote())) return undefined;
    const committed = await git.newest();
    if (wantsRaft(committed) && wantedReplicas(committed) === input.replicas) return undefined;
    throw new NotMerged(
      `Git (${committed.from}) does not have the new Helm values yet. Do not upgrade the release until it does, because the old values would take OpenBao down`,
    );
  },

  // The user's other values files and --set can add or override values, but cannot remove a value of the
  // committed file.
  comparison: () => Promise.resolve({ isDrift: ({ kind }) => kind === "extra" }),
};
