// Diagnoses servers that answer this program, but cannot exchange Raft's messages with each other.
import { docsPath, kubectl } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { activePod } from "../read/server/readServers.ts";
import type { Finding } from "./finding.ts";
import { headlessService } from "../../chart/objects.ts";

const INTACT = "The data is intact. Do not initialise a server, and do not delete a claim.";

export function cutOffServer(facts: StatusFacts, config: MigrationConfig): Finding | undefined {
  const logs = valueOr(facts.peerLogs, undefined) ?? {};
  const leader = activePod(facts.servers);
  const sealOf = (pod: string) =>
    facts.servers[pod]?.known === true ? facts.servers[pod].value.seal : undefined;
  const taken = Object.entries(logs).flatMap(([pod, { takenPort }]) =>
    takenPort ? { pod, ...takenPort } : [],
  );
  if (taken[0] !== undefined)
    return finding(
      `another listener has taken the cluster port ${taken[0].port} of ${taken.map(({ pod }) => pod).join(", ")}, so the other servers cannot connect`,
      taken[0].line,
      [
        `Move that listener to a free port, such as 8210. It is a second listener block in the server config, or a sidecar. Then replace the pods that are named above, as ${docsPath("troubleshooting.md#the-servers-cannot-reach-each-other")} describes.`,
      ],
    );
  for (const [pod, { failures, seeksLeader }] of Object.entries(logs)) {
    // Without a leader, a standby redirects a request to join to the former leader, whose address may be gone.
    const isOutside = seeksLeader || (leader !== undefined && sealOf(pod)?.initialized === false);
    // A request to a server that is sealed or down fails for that reason.
    const peers =
      leader === undefined ? Object.keys(logs).filter((one) => sealOf(one)?.sealed === false) : [leader];
    for (const peer of isOutside ? peers : []) {
      // The leader opens the connection over which a follower hears from it.
      const ofLeader = seeksLeader && peer === leader ? logs[peer]?.failures[pod] : undefined;
      const line = ofLeader ?? failures[peer];
      if (line === undefined) continue;
      const [from, to] = ofLeader === undefined ? [pod, peer] : [peer, pod];
      if (/\blookup\b/.test(line))
        return finding(`${from} cannot resolve the name of ${to}`, line, allowDns(config));
      if (/\bdial tcp\b|deadline exceeded/.test(line))
        return finding(`${from} cannot connect to ${to}`, line, ALLOW_PEERS);
    }
  }
  return undefined;
}

function finding(cause: string, line: string, remedy: readonly RemedyPart[]): Finding {
  return { state: "cut-off", cause, warning: INTACT, evidence: [`Log: ${line}`], remedy };
}

const ALLOW_PEERS: readonly RemedyPart[] = [
  "Allow the TCP ports 8200 and 8201 between the servers, in both directions, in the network policies and in the nodes' firewalls. Istio's ambient mode also needs port 15008. The servers then continue without a restart. This shows the policies:",
  kubectl(["get", "networkpolicy"]),
];

function allowDns({ release }: MigrationConfig): RemedyPart[] {
  return [
    `If the pod was replaced within the last minute, its name may not be known yet. Otherwise allow the servers' egress to the cluster's DNS (port 53, UDP and TCP), and make sure that Service ${headlessService(release)} lists every pod. The servers then continue without a restart. These commands show both:`,
    kubectl(["get", "networkpolicy"]),
    kubectl(["describe", "service", headlessService(release)]),
  ];
}
