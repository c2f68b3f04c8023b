import { sealOf, unsealMethodIn, sharesWereDistributed } from "../../derived/seal.ts";
import { fail, failIfAny, notApplicable, pass, judgeObserved, type Check } from "../check.ts";
import { removeConfig } from "../../../config/commands.ts";
import { amount } from "../../../text/text.ts";
import { askToSet } from "../../../config/remedy.ts";
import { describeKeyFile } from "../../../openbao/keys/keyFile.ts";
import type { SealStatus } from "../../../openbao/openBaoStatus.ts";
import { useKeyHolders } from "../../../openbao/keys/keySource.ts";

const NOT_USED = "the program does not unseal with a key file";

const NO_SHARES = "the config key harden.shares is not set";

const SHARES_HANDED_OUT = "the key holders already have the key shares";

/**
 * Checks the key shares that are outside the cluster: those in the key file, and those that stage harden
 * hands out to key holders. The latter are checked from the first preview on, because key holders need time
 * to send their PGP keys.
 */
export const shareChecks: readonly Check[] = [
  {
    id: "key-file",
    stage: "every",
    hazard: { ids: ["F24", "F25"], loss: "after the server restarts, the program cannot unseal it" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blocksOtherChecks: true,
    examines:
      "the format and number of the key shares in the key file, and whether they fit together. No value is reported",
    judge: (state, config) => {
      const expected =
        "a file with the whole output of this server's initialisation, or with enough of its key shares";
      if (config.keyFile === undefined || unsealMethodIn(state, config) !== "secret")
        return notApplicable(NOT_USED);
      const place = describeKeyFile(config.keyFile);
      return judgeObserved(state.keySecret, expected, ({ keyFile }) => {
        if (keyFile === undefined) return notApplicable(NOT_USED);
        if (keyFile.fault !== undefined) return fail(keyFile.fault, expected);
        const found = `${place} has ${amount(keyFile.count, "key share")}`;
        const seal = sealOf(state);
        // A rollback to the old store needs that store's shares, whose number differs after a rekey.
        if (seal?.initialized !== true || config.rollback === "discard-writes") return pass(found, expected);
        const problem = problemOfCount(keyFile, seal);
        return problem === undefined ? pass(found, expected) : fail(`${found}, but ${problem}`, expected);
      });
    },
    remedy: (config) => [
      "Put into the file what OpenBao printed at its initialisation, or the key shares, one on each line. After a rekey, only the new shares are valid. Only you should be able to read the file.",
      ...askToSet("keyFile", "the path of the right file, if it is elsewhere"),
      ...useKeyHolders(config),
    ],
  },
  {
    id: "share-pgp-keys",
    stage: "every",
    hazard: { ids: ["F62"], loss: "a key holder gets a key share that nobody can decrypt" },
    severity: "block",
    waivable: false,
    skippedInOutage: true,
    examines: "the PGP keys that harden.shares.pgpKeys names, read on this machine",
    judge: (state, { harden }) => {
      const expected = "one PGP public key for each key holder, currently valid for encryption";
      if (harden?.shares === undefined) return notApplicable(NO_SHARES);
      if (sharesWereDistributed(state)) return notApplicable(SHARES_HANDED_OUT);
      return judgeObserved(state.pgpProblems, expected, (found) => {
        const descriptions = found.map(
          (fault) => `[${fault.at}] is ${fault.found}, expected ${fault.expected}`,
        );
        return failIfAny(descriptions, `${harden.shares?.pgpKeys.length} keys`, expected);
      });
    },
    remedy:
      "Ask that key holder to export a PGP public key that can encrypt, and name its file in the config key harden.shares.pgpKeys.",
  },
  {
    id: "share-opener",
    stage: "every",
    hazard: {
      ids: ["F62"],
      loss: "stage harden stops, because there is no stored unseal key to replace with key shares",
    },
    severity: "block",
    waivable: false,
    skippedInOutage: true,
    examines: "how the servers are unsealed",
    judge: (state, config) => {
      const expected = "servers that are unsealed with the key Secret, whose key harden.shares replaces";
      if (config.harden?.shares === undefined) return notApplicable(NO_SHARES);
      if (sharesWereDistributed(state)) return notApplicable(SHARES_HANDED_OUT);
      const unsealMethod = unsealMethodIn(state, config);
      if (unsealMethod === "secret") return pass("the servers are unsealed with the key Secret", expected);
      return fail(
        unsealMethod === "people" ? "key holders already unseal the servers" : "the servers use auto-unseal",
        expected,
      );
    },
    remedy: [
      "Key holders change their key shares or recovery keys with OpenBao's own key rotation. Remove the config key:",
      removeConfig("harden.shares"),
    ],
  },
];

/**
 * Returns why the shares in the key file cannot be those of a server with this seal, or undefined if they can.
 * Whether they decrypt its store is tested later, by step key-proof.
 */
function problemOfCount(
  { count, hasSpareShare }: { readonly count: number; readonly hasSpareShare: boolean },
  { shares, threshold }: SealStatus,
): string | undefined {
  if (count < threshold) return `the server needs ${threshold}`;
  if (count > shares) return `the server has only ${shares}, so the file belongs to another server`;
  if (count === threshold)
    return hasSpareShare
      ? `they have a lower threshold than the server's ${threshold}, so the file belongs to another server`
      : undefined;
  return hasSpareShare
    ? undefined
    : `they do not fit together with the server's threshold of ${threshold}: one is mistyped, or belongs to another key`;
}
