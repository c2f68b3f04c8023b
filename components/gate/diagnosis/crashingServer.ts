// Diagnoses a server that exits each time it starts.
import type { PodView } from "../../cluster/readWorkload.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { INSTALL_SEAL, type PodTrouble } from "../../server/podTrouble.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { evidenceOf, troubleOf } from "./evidence.ts";
import type { Finding } from "./finding.ts";
import { nextStartOf } from "./nextStart.ts";
import { showLog, UNKNOWN_STORE } from "./remedies.ts";
import { isOutdated, mayReplace, replace, replaceOnceChanged } from "./replacePod.ts";
import { KEEP_VERSION, revertChange } from "./revertChange.ts";
import { VALUES } from "../../chart/values.ts";

export function crashingServer(facts: StatusFacts, config: MigrationConfig, pod: PodView): Finding {
  const trouble = troubleOf(facts, pod.name);
  const finding = (cause: string, remedy: readonly RemedyPart[]): Finding => ({
    state: "crashing",
    cause: `${pod.name} ${cause}`,
    evidence: evidenceOf(trouble),
    remedy,
  });
  const next = nextStartOf(facts);
  const seen = certainCause(trouble);
  // A pod that crashes for an unrelated reason may not have started with the pending change of storage yet.
  // If that change would break the next start, the remedy also reverts it.
  if (seen !== undefined)
    return finding(seen.cause, [
      seen.remedy,
      ...(next.opensStore === false ? revertChange(facts, config) : replaceOnceChanged(facts, pod)),
    ]);
  if (next.opensStore === false)
    return {
      ...finding(`crashes, because ${next.why}`, revertChange(facts, config)),
      warning:
        "The data is intact. Another restart does not help. Do not initialise the server, and do not delete its claim.",
    };
  if (trouble?.log?.lacksFileStorage === true && !isOutdated(facts, pod))
    return finding(
      "crashes, because its config selects file storage, which its version of OpenBao does not have",
      ["Do not initialise the server, and do not delete its claim.", UNKNOWN_STORE, KEEP_VERSION],
    );
  if (isOutdated(facts, pod) && mayReplace(facts, pod))
    return finding("crashes, and it still runs an older pod template than its StatefulSet has", replace(pod));
  return finding(trouble?.exit === undefined ? "crashes" : `crashes with exit code ${trouble.exit.code}`, [
    "Do not initialise the server, and do not delete its claim. The log of its last start shows the cause:",
    showLog(pod.name, pod.waitingFor === undefined ? "current" : "previous"),
    `If a change of the Helm values caused this, revert that change, and check the status again. ${KEEP_VERSION}`,
  ]);
}

/**
 * Returns the cause of the crash and its remedy, if the container's exit status or its log identifies the
 * cause beyond doubt.
 */
function certainCause(trouble: PodTrouble | undefined): { cause: string; remedy: string } | undefined {
  if (trouble?.exit?.outOfMemory === true)
    return {
      cause: "is killed, because it needs more memory than its limit",
      remedy: `Raise ${VALUES.memoryLimit} in the Helm values, apply them, and check the status again.`,
    };
  if (trouble?.log?.lacksSeal === true)
    return {
      cause: "crashes, because its image does not support the seal type in the server config",
      remedy: `The data is not affected, because the server has not opened it. ${INSTALL_SEAL} Set ${VALUES.imageTag} back to the newest version that has served this store, or add the plugin. Apply the values, and check the status again.`,
    };
  if (trouble?.log?.sealIsOutOfReach === true)
    return {
      cause: "crashes, because it cannot access its auto-unseal key",
      remedy:
        "The data is not affected, and no unseal key helps. Restore the server's access to that key. Kubernetes then restarts the server automatically.",
    };
  return undefined;
}
