// The part of the status that says what the next failure of a server would mean for clients.
import { amount } from "../../text/text.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import type { Diagnosis } from "../diagnosis/diagnosis.ts";
import { replicasWereAdded } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { isCutOff } from "../read/server/readPeerLogs.ts";
import { clientServices, isUnprotected } from "./clientServices.ts";

export interface Availability {
  /** The number of servers that count for the quorum. */
  readonly members: number;
  /** The number of servers that answer, are unsealed, are not cut off from the others, and have the leader's store. */
  readonly working: number;
  /** The servers that have joined, but have no vote yet. Absent if there are none. */
  readonly nonVoters?: readonly string[];
  /** How many more servers may fail before the quorum is lost. */
  readonly failuresTolerated: number;
  /** Null if the Services could not be read. */
  readonly services: readonly ServiceStatus[] | null;
  /** How to protect the clients of a cluster that has landed. */
  readonly fix?: readonly RemedyPart[];
}

interface ServiceStatus {
  readonly name: string;
  /** True if the Service leaves out every server that is sealed or hangs. */
  readonly protectsClients: boolean;
  readonly pods: readonly string[];
  readonly failingPods: readonly string[];
}

/**
 * Returns undefined until stage replicas has passed, and while OpenBao is not available. The Raft configuration
 * cannot be read without a token, so a server is taken for a voter unless the leader's recent log says otherwise.
 */
export function availabilityOf(
  facts: StatusFacts,
  config: MigrationConfig,
  { served }: Diagnosis,
): Availability | undefined {
  if (served !== true || !replicasWereAdded(facts, config.replicas)) return undefined;
  const answers = Object.entries(facts.servers).flatMap(([pod, one]) =>
    one.known ? { pod, ...one.value } : [],
  );
  const leader = answers.find(({ health }) => health === 200);
  const working = answers.filter(
    ({ pod, seal }) =>
      !isCutOff(facts.peerLogs, pod) && !seal.sealed && seal.clusterId === leader?.seal.clusterId,
  ).length;
  const nonVoters = leader && valueOr(facts.peerLogs, undefined)?.[leader.pod]?.nonVoters;
  // Raft still counts the servers that a lower replica count has stopped.
  const members = Math.max(config.replicas, valueOr(facts.statefulSet, undefined)?.replicas ?? 0);
  const services = clientServices(facts, config.release)?.map((one) => ({
    name: one.name,
    protectsClients: !isUnprotected(one),
    pods: one.pods,
    failingPods: one.failingPods,
  }));
  const quorum = Math.floor(members / 2) + 1;
  // While servers join, the voters may be too few for any failure.
  const failuresTolerated = nonVoters === undefined ? Math.max(0, working - quorum) : 0;
  return { members, working, ...(nonVoters && { nonVoters }), failuresTolerated, services: services ?? null };
}

export function availabilitySentences({
  members,
  working,
  nonVoters,
  failuresTolerated,
  services,
}: Availability): string[] {
  if (members === 1) return ["There is only one server, so none may fail."];
  const spare =
    failuresTolerated === 0
      ? "NO more server"
      : amount(failuresTolerated, working < members ? "more server" : "server");
  return [
    nonVoters === undefined
      ? `${working} of ${members} servers are working, so ${spare} may fail.`
      : `${working} of ${members} servers are working, but Raft has not given a vote to ${nonVoters.join(" and ")} yet. Stop no server until it has.`,
    ...serviceSentences(services),
  ];
}

function serviceSentences(services: Availability["services"]): string[] {
  if (services === null)
    return ["The Services could not be read, so it is not known which servers clients reach."];
  const unprotected = services.filter((one) => !one.protectsClients).map(({ name }) => name);
  const problems = [
    ...services
      .filter(({ pods }) => pods.length === 0)
      .map(({ name }) => `Requests FAIL now: Service ${name} has no ready pod.`),
    ...services
      .filter(({ failingPods }) => failingPods.length > 0)
      .map(
        ({ name, failingPods }) =>
          `Requests FAIL now: Service ${name} sends some to ${failingPods.join(", ")}.`,
      ),
    ...(unprotected.length === 0
      ? []
      : [`Clients of these Services can reach a server that is sealed or hangs: ${unprotected.join(", ")}.`]),
  ];
  return problems.length > 0 || services.length === 0
    ? problems
    : ["The Services send clients only to servers that can answer."];
}
