import { docsPath } from "../../../config/commands.ts";
import { DIFFERENCES_PAGE } from "../../../openbao/differences/differences.ts";
import { REVIEWER_TOKEN_CHECK } from "../../../run/stepInput.ts";
import { describePodTokens, removePodTokens } from "../../../server/reviewerTokens.ts";
import { hasLeftOldStore } from "../../derived/progress.ts";
import { valueOr } from "../../read/observed.ts";
import { waive } from "../../waivers.ts";
import { fail, notApplicable, pass, type Check } from "../check.ts";

/** Checks that applications can still log in once the server's pod has been replaced. */
export const loginChecks: readonly Check[] = [
  {
    id: REVIEWER_TOKEN_CHECK,
    stage: "cutover",
    hazard: {
      ids: ["I55"],
      loss: "Kubernetes rejects that token once the cutover has replaced the pod, so no application can log in, even after a rollback",
    },
    severity: "block",
    waivable: true,
    examines:
      "the mounts of Kubernetes auth that have a token_reviewer_jwt. On file storage, and if you may run a command in the server's pod, the size of the encrypted config shows whether that token is too short to be the pod's",
    judge: (state, config) => {
      const expected = "no token_reviewer_jwt that ends with the server's pod";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      if (state.method.makesNewKeys) return notApplicable("this migration method keeps no auth method");
      const mounts = valueOr(state.podTokenMounts, undefined);
      if (mounts === undefined)
        return notApplicable(
          "the mounts could not be read, but a step reads them again before it stops the server",
        );
      if (mounts.length === 0) return pass("none", expected);
      const account = valueOr(state.policySubjects, undefined)?.servers[0]?.serviceAccount ?? config.release;
      return fail(describePodTokens(mounts), expected, [
        ...removePodTokens(mounts, `${config.namespace}:${account}`),
        "If you know that the token is long-lived, or belongs to another cluster, keep it and waive this check:",
        waive(REVIEWER_TOKEN_CHECK, "The token does not belong to the pod", config, state.takenAt),
      ]);
    },
    remedy: `Write the mount's config again without the token: ${docsPath(`${DIFFERENCES_PAGE}#kubernetes-auth`)}`,
  },
];
