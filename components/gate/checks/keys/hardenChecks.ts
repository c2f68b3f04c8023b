import { clean } from "../../../text/text.ts";
import {
  GENERATE_ROOT,
  generateRootNeedsToken,
  allowRemedy,
  isGranted,
  LEASES_REMEDY,
  ROTATE,
} from "../../../openbao/hardenNeeds.ts";
import { pluginSealProblem } from "../../../openbao/config/sealStanza.ts";
import { fail, failIfAny, notApplicable, pass, judgeObserved, judgeExisting, type Check } from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { sealIsChanging, migrationIn } from "../../derived/progress.ts";
import { sealOf } from "../../derived/seal.ts";
import { docsPath } from "../../../config/commands.ts";
import { writePolicy } from "../shared/remedyParts.ts";
import { USE_A_SECRET } from "../../../openbao/config/literalCredentials.ts";
import { VALUES } from "../../../chart/values.ts";

/**
 * Checks the preconditions of the optional stage harden, which replaces the stored unseal key and can revoke
 * the root token.
 */
export const hardenChecks: readonly Check[] = [
  {
    id: "harden-seal",
    stage: "harden",
    hazard: { ids: ["F92"], loss: "the servers restart with a seal that cannot unseal them" },
    severity: "block",
    waivable: false,
    examines: "the files of harden.seal, the servers' version, and the StatefulSet's update strategy",
    judge: (state, { harden }) => {
      const { wantedSeal, statefulSet } = state;
      const expected =
        "one seal stanza without a credential, a map of Helm values, and updateStrategy OnDelete";
      if (harden?.seal === undefined) return notApplicable("the config key harden.seal is not set");
      return judgeObserved(wantedSeal, expected, ({ fault, isPlugin }) => {
        const tooOld = isPlugin === true ? pluginSealProblem(sealOf(state)?.version ?? "") : undefined;
        if (tooOld !== undefined)
          return fail(
            tooOld,
            "OpenBao 2.6 or later",
            "Upgrade OpenBao to 2.6 or later, or choose a built-in seal.",
          );
        if (fault !== undefined) return fail(clean(fault, 500), expected);
        return judgeExisting(statefulSet, "the StatefulSet", expected, ({ updateStrategy }) =>
          failIfAny(
            updateStrategy === "OnDelete" ? [] : [`updateStrategy ${updateStrategy}`],
            "the files of harden.seal are valid",
            expected,
          ),
        );
      });
    },
    remedy: `Correct the files that the config key harden.seal names (${docsPath("seals.md")} has an example). The Helm value ${VALUES.updateStrategyType} must be OnDelete.`,
  },
  {
    id: "harden-credential",
    stage: "harden",
    hazard: {
      ids: ["F92"],
      loss: "the seal's credential gets into the Helm values, and from there into Git or a log",
    },
    severity: "block",
    waivable: false,
    examines: "the files of harden.seal, for a literal key, token or password",
    judge: ({ wantedSeal, journal }, { harden }) => {
      const expected = "only references to Secrets";
      if (harden?.seal === undefined) return notApplicable("the config key harden.seal is not set");
      const change = migrationIn({ journal }).step("seal-values");
      // An earlier release accepted such values, and a change of the seal that it began must be able to finish.
      if (change.hasStarted || change.hasPassed)
        return notApplicable("step seal-values has begun, and itself refuses to commit a credential");
      return judgeObserved(wantedSeal, expected, ({ credential }) =>
        credential === undefined ? pass("no literal credential", expected) : fail(credential, expected),
      );
    },
    remedy: `${USE_A_SECRET} (${docsPath("seals.md")} has an example).`,
  },
  {
    id: "harden-rights",
    stage: "harden",
    hazard: {
      ids: ["F27", "I44"],
      loss: "the old key can still decrypt new data, or nobody can create a root token again",
    },
    severity: "block",
    waivable: false,
    examines:
      "the capabilities of the program's token on sys/rotate and, from OpenBao 2.6, on sys/generate-root-token",
    judge: (state, { harden }) => {
      const expected =
        "a token that may rotate the encryption key, and may generate a new root token after the old one is revoked";
      const token = valueOr(state.token, undefined);
      if (token?.isRejected === true)
        return notApplicable("there is no valid token (see check token-rights)");
      const capabilities = token && valueOr(token.capabilities, undefined);
      // If a killed run left a server sealed during the seal migration, the run must be allowed to unseal it
      // first.
      if (harden === undefined || capabilities === undefined || sealIsChanging(state))
        return notApplicable("the steps of stage harden check these permissions themselves");
      // The steps use the root token from the key Secret if it has one.
      const hasRoot = valueOr(state.keySecret, undefined)?.hasToken === true;
      const revokes = hasRoot && harden.rootToken !== undefined;
      const unmetNeed = [
        ...(!hasRoot && (harden.seal ?? harden.shares) !== undefined ? [ROTATE] : []),
        ...(revokes && generateRootNeedsToken(sealOf(state)?.version ?? "") ? [GENERATE_ROOT] : []),
      ].find((need) => !isGranted(need, capabilities[need.path] ?? []));
      return unmetNeed === undefined
        ? pass("the token has these permissions", expected)
        : fail(
            `${unmetNeed.rule} needs ${unmetNeed.capabilities.join("+")}`,
            expected,
            allowRemedy(unmetNeed),
          );
    },
    remedy: ["Update the token's policy:", writePolicy()],
  },
  {
    id: "root-token-leases",
    stage: "harden",
    hazard: {
      ids: ["F103"],
      loss: "revoking the root token also revokes the leases that were created with it, so OpenBao drops those database users and revokes those certificates",
    },
    severity: "block",
    waivable: false,
    examines: "leases of the secrets engines in all namespaces",
    judge: (state) => {
      const { leasingMounts, keySecret } = state;
      const expected = "no lease outside auth/, unless the config key harden.rootLeases is set";
      if (!leasingMounts.known || sealIsChanging(state))
        return notApplicable("step revoke-root-token counts the leases itself");
      if (leasingMounts.value === undefined || valueOr(keySecret, undefined)?.hasToken !== true)
        return notApplicable("no root token will be revoked, or the config allows its leases to be revoked");
      return failIfAny(
        leasingMounts.value.map((mount) => `leases in ${mount}`),
        "none",
        expected,
      );
    },
    remedy: LEASES_REMEDY,
  },
];
