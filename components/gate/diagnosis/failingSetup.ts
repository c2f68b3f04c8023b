// Diagnoses servers that accept their unseal key, but fail the setup that would make them active.
import { adviseOnSetups } from "../../server/failedSetup.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { troubleOf } from "./evidence.ts";
import type { Diagnosis, Finding } from "./finding.ts";

/**
 * Replaces the cause and the remedy of a diagnosis without an active node, if a server's log shows a failed setup.
 * @param findings the findings about the servers that are not unsealed
 */
export function withFailingSetup(
  facts: StatusFacts,
  diagnosis: Diagnosis,
  findings: readonly Finding[],
): Diagnosis {
  const failing = Object.entries(facts.servers).flatMap(([pod, answer]) => {
    const setup = troubleOf(facts, pod)?.log?.failedSetup;
    if (setup === undefined || !answer.known) return [];
    const { sealed, storageType } = answer.value.seal;
    // A failed setup never seals a server on Raft, so such a server is sealed for another reason.
    return sealed && storageType === "raft" ? [] : { pod, setup, sealed };
  });
  const advice = adviseOnSetups(new Map(failing.map(({ pod, setup }) => [pod, setup])));
  if (advice === undefined) return diagnosis;
  const isSealed = failing.some(({ sealed }) => sealed);
  // During an outage of this program, the next run unseals the server.
  const isStopped = diagnosis.state === "stopped";
  const unseal = findings.find(({ acceptsKey }) => acceptsKey === true && !isStopped)?.remedy ?? [];
  return {
    ...diagnosis,
    ...advice,
    state: isStopped || isSealed || diagnosis.served === null ? diagnosis.state : "no-leader",
    evidence: [
      isSealed
        ? "The server accepted its unseal key, and sealed itself again. Unseal it once the cause is removed."
        : "A server on Raft keeps trying, and needs no unseal key for that.",
      ...advice.evidence,
    ],
    remedy: [...advice.remedy, ...unseal],
    failsSetup: true,
  };
}
