// What the diagnosis says about an Argo CD Application that this program has paused.
import type { StatusFacts } from "../../read/readStatusFacts.ts";
import { partsOf, type RemedyPart } from "../../../config/remedy.ts";
import { valueOr } from "../../read/observed.ts";
import { REPAIR_PAUSE } from "../../../release/argocd/brokenPause.ts";

/** Returns how to undo a change while the Application is paused, when a revert in Git has no effect. */
export function undoWhilePaused(facts: StatusFacts | undefined): readonly RemedyPart[] | undefined {
  const application = facts && valueOr(facts.application, undefined);
  if (application?.isPaused !== true) return undefined;
  const { broken } = application;
  const cause =
    broken?.why ?? "somebody has synced the paused Argo CD Application, or has edited the server's objects";
  return [`The cause: ${cause}.`, ...partsOf(broken?.remedy ?? REPAIR_PAUSE)];
}

/** Returns a sentence if the Application is paused, but Argo CD would accept a sync. */
export function unblockedEvidence(facts: StatusFacts): string[] {
  const application = valueOr(facts.application, undefined);
  return application?.isPaused === true && application.acceptsSync && application.otherSync === undefined
    ? ["Nothing blocks a sync of the paused Argo CD Application. The command repair sets that block again."]
    : [];
}
