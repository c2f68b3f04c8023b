// Detects that somebody has synced the paused Application, or has switched its automatic sync on again.
import { own } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { at, booleanAt, listAt, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import type { Obstacle } from "../../run/step.ts";
import type { ReleaseName } from "../release.ts";
import { describeApplication, hasAutoSync } from "./argoApplications.ts";
import { readPin, type Pin } from "./pinnedRelease.ts";
import { isEntryFor, serverObjects } from "./serverObjects.ts";
import { isBlocked } from "./syncBlock.ts";
import { INITIATOR, operationId } from "./syncOperation.ts";
import { readJournalOf } from "../../run/state/releaseJournal.ts";
import { hasRollbackEnded } from "../../run/state/history.ts";

export const REPAIR_PAUSE: readonly RemedyPart[] = [
  "Pause the Application again, with the Helm values of the migration:",
  own("repair"),
];

/** Returns undefined if the pause is intact, or has not begun. */
export async function whyPauseIsBroken(kube: KubeReader, name: ReleaseName): Promise<Obstacle | undefined> {
  const pin = await readPin(kube, name);
  if (pin === undefined) return undefined;
  const application = await kube.get<KubeObject>(pin.path);
  const [described, syncer] = [describeApplication(application), whoSynced(application, pin, name)];
  // If Git has changed during the pause, the end of a rollback asks the user for a sync, and checks its result.
  const by = syncer === undefined || hasRollbackEnded(await readJournalOf(kube, name)) ? undefined : syncer;
  const isAutomated = hasAutoSync(application);
  if (!isAutomated && by === undefined) return undefined;
  const events = [
    ...(isAutomated ? [`somebody switched the automatic sync of ${described} on again`] : []),
    ...(by === undefined ? [] : [`${by} synced ${described}`]),
  ];
  return {
    why: `${events.join(", and ")} during the migration. A sync applies the Helm values from Git, without those of the migration`,
    remedy: [...(isAutomated ? ["Stop whatever switched the automatic sync on."] : []), ...REPAIR_PAUSE],
  };
}

/** Names whoever has requested a sync of the server's objects since the pause began, other than this program. */
export function whoSynced(application: KubeObject, { lastSync }: Pin, name: ReleaseName): string | undefined {
  if (isBlocked(application)) return undefined;
  const state = at(application, "status", "operationState");
  const isNew = textAt(state, "startedAt") !== lastSync;
  const operation = at(application, "operation") ?? (isNew ? at(state, "operation") : undefined);
  if (operation === undefined) return undefined;
  const user = textAt(operation, "initiatedBy", "username");
  // After a sync that was requested with kubectl, the status still has the previous operation's other fields.
  const hasOwnFields = operationId(operation) !== undefined;
  if (hasOwnFields && user === INITIATOR) return undefined;
  if (!hasOwnFields && !changesServer(operation, name)) return undefined;
  if (user !== undefined) return `the user "${clean(user)}"`;
  return booleanAt(operation, "initiatedBy", "automated") === true ? "the automatic sync" : "somebody";
}

function changesServer(operation: unknown, name: ReleaseName): boolean {
  if (booleanAt(operation, "sync", "dryRun") === true) return false;
  const selected = listAt(operation, "sync", "resources");
  const isServer = (entry: unknown) => serverObjects(name).some((object) => isEntryFor(entry, object));
  return selected.length === 0 || selected.some(isServer);
}
