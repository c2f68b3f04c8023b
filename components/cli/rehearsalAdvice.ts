import { own } from "../config/commands.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import type { Advice } from "../gate/status/advice.ts";
import type { Status } from "../gate/status/status.ts";
import { readEvidenceFile } from "../run/evidence/evidenceFile.ts";
import { programDigest } from "../run/evidence/programDigest.ts";

const HOUR_MS = 3_600_000;

/**
 * Advises a rehearsal (a test migration on a throw-away cluster) if the project's folder has no valid record
 * that the next stage has passed in one. This is only a quick check for the status. The preflight gate does
 * the full check: it compares the whole plan, and can read such a record from another Pulumi stack.
 */
export function rehearsalAdvice(
  folder: string,
  { rehearsal, waivers }: MigrationConfig,
  { stack, stages, takenAt, run, diagnosis }: Status,
): Advice | undefined {
  // A stage that runs again to add nodes needs no new rehearsal, so only the stages after the last passed one count.
  const nextStage = stages[stages.findLastIndex(({ state }) => state === "passed") + 1];
  const isWaived = waivers.some(
    ({ check, expires }) => check === "rehearsal-evidence" && expires >= takenAt.slice(0, 10),
  );
  // If the next stage has already begun, the user should finish it, so no rehearsal is advised.
  if (
    rehearsal.throwAway ||
    isWaived ||
    nextStage?.state !== "to do" ||
    run !== undefined ||
    diagnosis.state !== "available" ||
    diagnosis.refusal !== undefined
  )
    return undefined;
  const advice = (why: string) => ({
    text: `${why} Rehearse first:`,
    commands: [own("rehearse")],
  });
  const evidenceFile = readEvidenceFile(folder, stack);
  // A stage needs proof of a passed rehearsal. If one has passed although there is no file with that proof,
  // the proof must come from another Pulumi stack.
  if (evidenceFile === undefined)
    return nextStage === stages[0] ? advice("This folder has no evidence of a rehearsal.") : undefined;
  const passed = "evidence" in evidenceFile ? evidenceFile.evidence.stages[nextStage.stage] : undefined;
  if (passed === undefined)
    return advice(`This folder has no evidence that stage ${nextStage.stage} was rehearsed.`);
  if (Date.parse(takenAt) - Date.parse(passed.passedAt) > rehearsal.maxAgeHours * HOUR_MS)
    return advice(`The last rehearsal is more than ${rehearsal.maxAgeHours} h old.`);
  return passed.plan.program === programDigest()
    ? undefined
    : advice("The last rehearsal used another version of this program.");
}
