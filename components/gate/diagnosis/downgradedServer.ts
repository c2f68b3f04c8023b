// Diagnoses servers whose version of OpenBao is too old for their store.
import type { PodView } from "../../cluster/readWorkload.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { clean } from "../../text/text.ts";
import { activePod } from "../read/server/readServers.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { dataPlaceOf, neverHadFileStorage } from "./dataPlace.ts";
import { evidenceOf, troubleOf } from "./evidence.ts";
import type { Diagnosis } from "./finding.ts";
import { isOutdated, mayReplace, replace } from "./replacePod.ts";
import { revertChange } from "./revertChange.ts";
import { podsOnNewerRaft, podsWithoutPebbleDb } from "./storeVersion.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

const WARNING =
  "The data is intact, and a restart with this version does not help. Do not initialise the server, change its storage, or delete its claim.";

/** Returns a diagnosis if no server is active because somebody has downgraded OpenBao. */
export function downgradedServer(facts: StatusFacts, config: MigrationConfig): Diagnosis | undefined {
  if (activePod(facts.servers) !== undefined) return undefined;
  const onRaft = podsOnNewerRaft(facts);
  if (onRaft[0] !== undefined)
    return {
      state: "no-leader",
      cause: `${downgraded(onRaft[0])}, which cannot become active on a store that OpenBao 2.7 or later has served`,
      evidence: [
        "The pod can be Ready, although its server answers no client.",
        `Log: ${troubleOf(facts, onRaft[0].name)?.log?.failedSetup?.lines.at(-1)}`,
      ],
      failsSetup: true,
      ...advice(facts, config, onRaft),
    };
  const [pod] = podsWithoutPebbleDb(facts);
  if (pod === undefined || !isPebbleDb(dataPlaceOf(facts)?.type)) return undefined;
  const doubt =
    "The volume cannot be searched while the server crashes. If the server has never served your secrets on PebbleDB, it will start empty, which deletes nothing. The status then shows the way to your data.";
  return {
    state: "crashing",
    cause: facts.revisions.known
      ? `${downgraded(pod)}, which has no PebbleDB, and so it crashes`
      : `${pod.name} crashes, because its version has no PebbleDB, as happens after a downgrade`,
    evidence: [...evidenceOf(troubleOf(facts, pod.name)), ...(neverHadFileStorage(facts) ? [] : [doubt])],
    ...advice(facts, config, [pod]),
  };
}

function downgraded({ name, image }: PodView): string {
  const version = tagOf(image);
  return `${name} was downgraded to ${version === undefined ? "an older OpenBao" : `OpenBao ${clean(version)}`}`;
}

function advice(
  facts: StatusFacts,
  config: MigrationConfig,
  pods: readonly PodView[],
): Pick<Diagnosis, "served" | "warning" | "remedy"> {
  const isReverted = pods.every((pod) => isOutdated(facts, pod) && mayReplace(facts, pod));
  return isReverted
    ? { served: false, remedy: replace(...pods) }
    : { served: false, warning: WARNING, remedy: revertChange(facts, config) };
}
