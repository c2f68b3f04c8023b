// A server that exits at each start.
import type { PodView } from "../../cluster/readWorkload";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import type { StatusFacts } from "../read/readStatusFacts";
import { evidenceOf, troubleOf } from "./evidence";
import type { Finding } from "./finding";
import { nextStartOf } from "./nextStart";
import { showLog } from "./remedies";
import { isOutdated, mayReplace, replace } from "./replacePod";
import { revertChange } from "./revertChange";

export function crashingServer(facts: StatusFacts, config: MigrationConfig, pod: PodView): Finding {
  const trouble = troubleOf(facts, pod.name);
  const finding = (cause: string, remedy: readonly RemedyPart[]): Finding => ({
    state: "crashing",
    cause: `${pod.name} ${cause}`,
    evidence: evidenceOf(trouble),
    remedy,
  });
  const next = nextStartOf(facts);
  if (next.opensStore === false)
    return {
      ...finding(`crashes, because ${next.why}`, revertChange(facts, config)),
      warning:
        "The data is intact. Another restart does not help. Do not initialise the server, and do not delete its claim.",
    };
  if (isOutdated(facts, pod) && mayReplace(facts, pod))
    return finding("crashes, and it still runs an older template than its StatefulSet has", replace(pod));
  if (trouble?.log?.sealIsOutOfReach === true)
    return finding("crashes, because it cannot get the key of its auto-unseal", [
      "The data is not affected, and no unseal key helps. Restore the server's access to that key. Kubernetes then starts it by itself.",
    ]);
  if (trouble?.exit?.outOfMemory === true)
    return finding("is killed, because it needs more memory than its limit", [
      "Raise server.resources.limits.memory in the Helm values, apply them, and check the status again.",
    ]);
  return finding(trouble?.exit === undefined ? "crashes" : `crashes with exit code ${trouble.exit.code}`, [
    "Do not initialise the server, and do not delete its claim. The log of its last start shows the cause:",
    showLog(pod.name, pod.waitingFor === undefined ? "current" : "previous"),
    "If a change of the Helm values caused this, revert that change, and check the status again.",
  ]);
}
