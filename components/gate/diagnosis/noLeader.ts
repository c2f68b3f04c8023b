// Diagnoses a Raft cluster that has unsealed nodes but no active node.
import { amount } from "../../text/text.ts";
import { docsPath } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { partsOf } from "../../config/remedy.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Finding } from "./finding.ts";
import { showLog } from "./remedies.ts";

/** The HTTP status of sys/health on a standby. */
const STANDBY = 429;

/** @param others the findings about the nodes that are not unsealed */
export function noLeader(facts: StatusFacts, config: MigrationConfig, others: readonly Finding[]): Finding {
  const unsealed = Object.entries(facts.servers).flatMap(([pod, answer]) =>
    answer.known && !answer.value.seal.sealed ? pod : [],
  );
  const size = Math.max(
    valueOr(facts.statefulSet, undefined)?.replicas ?? 0,
    unsealed.length + others.length,
  );
  const [main] = others;
  if (main !== undefined && unsealed.length <= size / 2)
    return {
      state: "no-leader",
      cause: `there is no Raft leader, because only ${unsealed.length} of ${amount(size, "node")} ${unsealed.length === 1 ? "is" : "are"} unsealed`,
      evidence: others.flatMap(({ cause, evidence }) => [`${cause}.`, ...evidence]),
      // The remedy for a sealed node covers all sealed nodes, and is the quickest way to a quorum. An empty node
      // cannot join until the others have one.
      remedy: others.find(({ state }) => state === "sealed")?.remedy ?? [
        ...(others.find(({ state }) => state !== "empty") ?? main).remedy,
        `If a server's Kubernetes node is dead, see ${docsPath("day-after.md#a-dead-node")}.`,
      ],
    };
  const evidence = others.map(({ cause }) => `${cause}.`);
  // While steps add or remove voters, most nodes can be unsealed although most voters are not.
  const sealed = others.find(({ acceptsKey }) => acceptsKey === true);
  if (sealed !== undefined)
    return {
      state: "no-leader",
      cause: "there is no Raft leader, and the election may need the vote of a sealed node",
      evidence,
      remedy: sealed.remedy,
    };
  const elections = valueOr(facts.elections, undefined);
  if (elections !== undefined)
    return { state: "no-leader", cause: elections.cause, evidence, remedy: partsOf(elections.remedy) };
  for (const pod of unsealed) {
    const health = valueOr(facts.servers[pod]!, undefined)?.health;
    if (health !== STANDBY)
      return {
        state: "unknown",
        cause: `${pod} is unsealed, but answers sys/health with HTTP ${health}`,
        evidence,
        remedy: ["This is no reason to restart it. Its log may say why:", showLog(pod, "current")],
      };
  }
  return {
    state: "no-leader",
    cause: `there is no Raft leader, although ${amount(unsealed.length, "node")} ${unsealed.length === 1 ? "is" : "are"} unsealed`,
    evidence,
    remedy: [
      "Either the nodes cannot reach each other on port 8201, or they lack the CPU to answer in time. The log shows which:",
      showLog(unsealed[0] ?? `${config.release}-0`, "current"),
    ],
  };
}
