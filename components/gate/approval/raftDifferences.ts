// Tells the user before the outage which mounts will behave differently on Raft.
import { docsPath } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import {
  describeMounts,
  DIFFERENCES_PAGE,
  DIFFERENCES_TITLE,
  listDifferences,
  type Difference,
} from "../../openbao/differences/differences.ts";
import { recordedMounts, storeFacts, type StoreFacts } from "../../run/storeFacts.ts";
import { hasLeftOldStore, server0, recordsIn } from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { known, valueOr, type Observed } from "../read/observed.ts";
import { COLUMNS, prose } from "../../text/prose.ts";

/** Returns the facts with which the preview builds the Raft config. */
export function storeFactsIn(state: ClusterState): StoreFacts {
  const { journal, affectedMounts, method } = state;
  const version = server0(state)?.seal.version;
  const facts = storeFacts(recordsIn(journal), valueOr(affectedMounts, undefined), version);
  return { ...facts, keepsStore: method.keepsStore };
}

/** Lists the differences while the cutover lies ahead. If the mounts cannot be read in time, the journal stands in. */
export function differencesAhead(
  state: ClusterState,
  config: MigrationConfig,
): Observed<readonly Difference[]> {
  const { affectedMounts, journal, serverConfig, release, method } = state;
  if (config.rollback || hasLeftOldStore(state)) return known([]);
  const affected = valueOr(affectedMounts, undefined) ?? recordedMounts(recordsIn(journal));
  if (affected === undefined) return affectedMounts.known ? known([]) : affectedMounts;
  const cache = valueOr(serverConfig, undefined)?.cache ?? "not-set";
  const writesConfig = !method.startsEmpty || valueOr(release, undefined)?.mode !== "raft";
  const isAdded = cache === "not-set" && writesConfig && !config.keepCache;
  return known(listDifferences(affected, isAdded ? "added" : cache, method.copiesEntries));
}

export function differenceLines(differences: Observed<readonly Difference[]>, columns = COLUMNS): string[] {
  const title = `${DIFFERENCES_TITLE} (${docsPath(DIFFERENCES_PAGE)})`;
  if (!differences.known) return prose(`${title} is not known: ${differences.why}`, "", columns);
  const items = differences.value.flatMap((one) =>
    prose(`${describeMounts(one)}: ${one.text}`, "    ", columns).map((line, index) =>
      index === 0 ? `  - ${line.trimStart()}` : line,
    ),
  );
  return items.length === 0 ? [] : [...prose(`${title}:`, "", columns), ...items];
}
