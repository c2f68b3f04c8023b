import type { Facts } from "../../components/cluster/stepFacts.ts";
import type { SealStatus } from "../../components/openbao/openBaoStatus.ts";
import { longestOutage, type LoadLog } from "../load/loadLog.ts";
import type { AcknowledgedCheck } from "../load/verifyAcknowledged.ts";
import type { Claim } from "./claim.ts";
import type { Hardening, SourceSeal } from "../options/seal.ts";
import { readsClaim } from "./readsClaim.ts";
import { noChangeClaim } from "./runClaims.ts";
import { failureReason } from "../pulumi/errorLines.ts";
import type { PulumiRun } from "../pulumi/pulumiStack.ts";
import { summaryOf } from "../pulumi/runStages.ts";

/**
 * The longest acceptable wait for a change of leader. Clients were measured to wait up to 2.8 s, and the rest
 * is a margin for slow machines.
 */
const STEP_DOWN_SECONDS = 5;

/**
 * What the rehearsal observes after stage harden has replaced the unseal key in the Secret with auto-unseal
 * or with shares for key holders.
 */
export interface HardenView {
  readonly wanted: Hardening;
  readonly seals: readonly Pick<SealStatus, "type" | "sealed" | "shares" | "threshold">[];
  /**
   * Number of servers that were restarted to prove that they can be unsealed without the old key (step
   * restart-sealed).
   */
  readonly restarted: number;
  /** Secrets and ConfigMaps that still contain the old unseal key. */
  readonly objectsWithOldKey: readonly string[];
  /** Whether the file named by `harden.keepKeyIn` contains the old unseal key. */
  readonly isKeyInFile: boolean;
  readonly differences: readonly string[];
  readonly compared: Facts<"compare-hardened">;
  readonly acknowledged: AcknowledgedCheck;
  readonly load: LoadLog;
  readonly noChange: boolean;
}

/**
 * Turns the observations after stage harden, which replaces the unseal key that was stored in a Secret, into
 * assertions for the report.
 */
export function hardenClaims(view: HardenView): Claim[] {
  const {
    wanted,
    seals,
    restarted,
    objectsWithOldKey,
    isKeyInFile,
    differences,
    compared,
    acknowledged,
    load,
    noChange,
  } = view;
  const { checked, lost, wrong } = acknowledged;
  const outage = (longestOutage(load).lengthMs / 1000).toFixed(1);
  return [
    {
      claim: `after stage harden, each server was restarted once more and ${wanted.kind === "people" ? "the key holders unsealed it with their key shares" : "unsealed itself with the new seal"}`,
      holds: restarted === seals.length && seals.every((seal) => !seal.sealed && isWanted(wanted, seal)),
      seen: `${restarted} restarted; ${describeSeals(seals)}`,
    },
    {
      claim:
        "no Secret and no ConfigMap of the cluster contains the old key, and the file named by harden.keepKeyIn does",
      holds: objectsWithOldKey.length === 0 && isKeyInFile,
      seen: `${objectsWithOldKey.join(", ") || "no object"}; the file ${isKeyInFile ? "has it" : "lacks it"}`,
    },
    {
      claim: "after stage harden, the content is what it was before",
      ofContent: true,
      holds: differences.length === 0 && compared.lost === 0 && compared.regressed === 0,
      seen: `${differences.slice(0, 3).join("; ") || "no difference"}; ${String(compared.lost)} lost by the program's own comparison`,
    },
    {
      claim: "every write acknowledged during stage harden is readable",
      ofContent: true,
      holds: checked > 0 && lost.length + wrong.length === 0,
      seen: `${checked} checked, ${lost.length} lost, ${wrong.length} wrong; longest time without a write ${outage} s`,
    },
    readsClaim(load, { when: "during stage harden" }),
    noChangeClaim(noChange, "a second pulumi up of stage harden changes nothing"),
  ];
}

function isWanted(wanted: Hardening, seal: HardenView["seals"][number]): boolean {
  if (wanted.kind !== "people") return seal.type === wanted.kind;
  return seal.type === "shamir" && seal.shares === wanted.shares && seal.threshold === wanted.threshold;
}

/**
 * What the rehearsal observes after it has undone an unfinished replacement of the unseal key (stage harden),
 * and set the stack back to the previous stage, land.
 */
export interface HardenRollbackView {
  /** The number of key shares and the threshold before stage harden began to replace the unseal key. */
  readonly former: Pick<SourceSeal, "shares" | "threshold">;
  readonly seals: readonly Pick<
    SealStatus,
    "type" | "sealed" | "shares" | "threshold" | "migrating" | "betweenSeals"
  >[];
  /** Pods that were deleted during the rollback. */
  readonly replaced: readonly string[];
  /**
   * Whether the server config and the unseal hook are the same as before stage harden began to replace the
   * unseal key.
   */
  readonly isReverted: boolean;
  readonly differences: readonly string[];
  readonly acknowledged: AcknowledgedCheck;
  readonly load: LoadLog;
  /** The `pulumi up` that ran after the config key `stage` was set back from harden to land. */
  readonly up: Pick<PulumiRun, "code" | "output">;
  /** True if the `pulumi up` after the rollback replaced no pod. */
  readonly isUntouched: boolean;
}

/**
 * Turns the observations after undoing an unfinished replacement of the unseal key (stage harden) into
 * assertions for the report.
 */
export function hardenRollbackClaims(view: HardenRollbackView): Claim[] {
  const { former, seals, replaced, isReverted, differences, acknowledged, load, up, isUntouched } = view;
  const isFormer = (seal: HardenRollbackView["seals"][number]) =>
    seal.type === "shamir" &&
    !seal.sealed &&
    seal.migrating !== true &&
    seal.betweenSeals !== true &&
    seal.shares === former.shares &&
    seal.threshold === former.threshold;
  const { checked, lost, wrong } = acknowledged;
  const outage = longestOutage(load).lengthMs / 1000;
  const summary = summaryOf(up as PulumiRun);
  return [
    {
      claim: "stage harden was interrupted and rolled back, and the old key unseals each server again",
      holds: replaced.length > 0 && seals.length > 0 && seals.every(isFormer),
      seen: `${replaced.join(", ") || "no server"} restarted; ${describeSeals(seals)}`,
    },
    {
      claim: "after the rollback, the servers have their previous config and unseal hook",
      holds: isReverted,
      seen: isReverted ? "no difference" : "another config or hook",
    },
    {
      claim: "after the rollback, the content is all there",
      ofContent: true,
      holds: differences.length === 0,
      seen: differences.slice(0, 3).join("; ") || "no difference",
    },
    {
      claim: "every write acknowledged during the rollback is readable",
      ofContent: true,
      holds: checked > 0 && lost.length + wrong.length === 0,
      seen: `${checked} checked, ${lost.length} lost, ${wrong.length} wrong`,
    },
    readsClaim(load, { when: "during the rollback" }),
    {
      claim: "during the rollback, clients waited no longer than for a change of leader",
      isAim: true,
      holds: outage <= STEP_DOWN_SECONDS,
      seen: `longest time without a write ${outage.toFixed(1)} s, expected at most ${STEP_DOWN_SECONDS} s`,
    },
    {
      claim: "with the stage set back to land, pulumi up only removes steps from Pulumi's state",
      holds: up.code === 0 && isUntouched && !/ (created|updated|replaced)\b/.test(summary),
      seen: `${up.code === 0 ? summary : `exit ${up.code}: ${failureReason(up.output)}`}; ${isUntouched ? "no" : "a"} pod was restarted`,
    },
  ];
}

function describeSeals(seals: HardenView["seals"]): string {
  return seals
    .map(({ type, sealed, shares, threshold }) => `${type} ${shares}/${threshold}${sealed ? ", sealed" : ""}`)
    .join("; ");
}
