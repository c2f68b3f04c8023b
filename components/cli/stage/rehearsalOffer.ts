import { clean } from "../../text/text.ts";
import { prose } from "../../text/prose.ts";
import { askDecision } from "../decide.ts";
import type { RehearsalCluster } from "../localRehearsal.ts";
import type { StageIo } from "./stageRun.ts";

/** docs/performance.md has the measurements. */
const COSTS: Readonly<Record<RehearsalCluster, string>> = {
  kind: "Allow a quarter of an hour, and the time in which kind pulls its images.",
  built:
    "Allow a quarter of an hour. The first time, it needs up to 20 minutes more to install Debian packages and to build its tools.",
};

/**
 * Offers a rehearsal, and runs it after a yes.
 * @param whyDue the gate's reason
 * @returns true if the rehearsal has passed
 */
export async function offerRehearsal(whyDue: string, io: StageIo): Promise<boolean> {
  const show = (text: string): void => io.show(["", ...prose(text)].join("\n"));
  const cluster = io.rehearsalCluster();
  if (cluster === undefined) {
    show("This machine cannot rehearse the migration, which needs Docker and kind.");
    return false;
  }
  const obstacle = io.rehearsalObstacle();
  if (obstacle !== undefined) {
    io.show(["", "A rehearsal is due, but it cannot start:", ...obstacle].join("\n"));
    return false;
  }
  const text = `A rehearsal is due: ${clean(whyDue, 500)}. It migrates a server like yours on a throw-away cluster on this machine, and only reads your real one. ${COSTS[cluster]}`;
  await io.discardTypedAhead();
  if (!(await askDecision({ text, question: "Rehearse now?" }, io))) return false;
  if (await io.rehearse()) return true;
  show(
    "The rehearsal has not passed. Read its reason above. If one of its stages or checks has failed, the real migration may fail in the same way.",
  );
  return false;
}
