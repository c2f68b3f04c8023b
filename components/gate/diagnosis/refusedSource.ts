// Recognises a server that this release does not migrate, whatever the user changes or decides.
import { refusalOf } from "../../openbao/sources";
import { phaseOf } from "../../run/phase";
import { server0 } from "../derived/progress";
import type { StatusFacts } from "../read/readStatusFacts";
import type { Diagnosis } from "./finding";

/** Adds the refusal to the diagnosis of a server whose migration has not begun. */
export function withRefusal(facts: StatusFacts, diagnosis: Diagnosis): Diagnosis {
  const seal = server0(facts)?.seal;
  const isBeforeMigration = facts.journal.known && phaseOf(facts.journal.value).name === "preparing";
  // The storage of an empty server, or of a second store, is not the one that has the data.
  if (seal?.initialized !== true || diagnosis.state === "second-store" || !isBeforeMigration)
    return diagnosis;
  const refusal = refusalOf(seal);
  return refusal === undefined ? diagnosis : { ...diagnosis, refusal };
}

/** Returns what the user is told about a refused server, or undefined if the server is not refused. */
export function refusalText({ refusal, state }: Diagnosis): string | undefined {
  if (refusal === undefined) return undefined;
  const keep =
    "Keep its storage, and do not downgrade OpenBao, because an older version may not open the store.";
  return state === "available"
    ? `The server is healthy, but ${refusal}. Change nothing. ${keep}`
    : `Even when the server is healthy, ${refusal}. ${keep}`;
}
