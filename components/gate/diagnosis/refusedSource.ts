// Recognises a server that this release does not migrate, whatever the user changes or decides.
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { refusalOf } from "../../sources/sourceKinds.ts";
import { server0, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { dataPlaceOf } from "./dataPlace.ts";
import type { Diagnosis } from "./finding.ts";

/** Adds the refusal to the diagnosis of a server whose migration has not begun. */
export function withRefusal(facts: StatusFacts, diagnosis: Diagnosis): Diagnosis {
  const seal = server0(facts)?.seal;
  const isBeforeMigration = facts.journal.known && migrationIn(facts).recorded.phase.name === "preparing";
  // A second store is not the one that has the data.
  if (diagnosis.state === "second-store" || !isBeforeMigration) return diagnosis;
  const source = seal?.initialized === true ? seal : configuredSource(facts);
  const refusal = source && refusalOf(source);
  return refusal === undefined ? diagnosis : { ...diagnosis, refusal };
}

/** Returns the storage of a server that is down or empty, if its config shows one that no chart selects by default. */
function configuredSource(facts: StatusFacts): Pick<SealStatus, "storageType" | "version"> | undefined {
  const storageType = valueOr(facts.renderedStorage, undefined);
  const isMeant = storageType === "postgresql" && (dataPlaceOf(facts)?.type ?? storageType) === storageType;
  return isMeant ? { storageType, version: "" } : undefined;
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
