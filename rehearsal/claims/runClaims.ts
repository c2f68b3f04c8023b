import type { StageFailed } from "../pulumi/runStages.ts";
import type { Claim } from "./claim.ts";

/**
 * Returns the first assertion of every report, that every stage passed. Without this assertion, an aborted
 * run would have no failing assertion.
 */
export function stagesClaim(passed: readonly { readonly name: string }[], failed?: StageFailed): Claim {
  const names = passed.map((stage) => stage.name).join(", ") || "none";
  return {
    claim: "every stage passed",
    holds: failed === undefined,
    seen:
      failed === undefined
        ? names
        : `stage ${failed.stage} failed: ${failed.message.replaceAll("\n", "; ")}; passed before it: ${names}`,
  };
}

/**
 * Checks that successful Pulumi runs printed no error, which would make a user doubt the result.
 * @param lines the error lines of the Pulumi runs that succeeded
 */
export function errorsClaim(lines: readonly string[]): Claim {
  return {
    claim: 'no line of a run that passed says "error"',
    holds: lines.length === 0,
    seen: [...new Set(lines)].join(" | ") || "no such line",
  };
}

export function noChangeClaim(holds: boolean, claim = "a second pulumi up changes nothing"): Claim {
  return { claim, holds, seen: holds ? "no change" : "changes" };
}
