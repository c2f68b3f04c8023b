// Logs of OpenBao 2.6.2 in the official chart under several faults, and helpers that read such a cluster's
// status.
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { commandLine } from "../../../../components/config/commands.ts";
import { commandsOf } from "../../../../components/config/remedy.ts";
import { evaluate } from "../../../../components/gate/evaluate.ts";
import { readClusterState } from "../../../../components/gate/read/clusterState.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import { configOf, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { landedWith } from "../../../support/fixtures/movedStates.ts";
import { OperatedCluster, podPath } from "../../cli/servers/operatedCluster.ts";

export const LOGS = {
  leaderOfFrozen1: `2026-12-31T15:31:38.215Z [ERROR] storage.raft: failed to heartbeat to: peer=openbao-1.openbao-internal:8201 backoff time=10ms
  error=
  | context deadline exceeded
  | close tcp 10.98.2.24:39336->10.98.3.9:8201: use of closed network connection
  
`,
  withoutApiServer: `2026-12-31T15:34:33.828Z [INFO]  core: Initializing version history cache for core

==> OpenBao server configuration:

             Api Address: https://10.98.3.18:8200
                     Cgo: disabled
         Cluster Address: https://openbao-1.openbao-internal:8201
              Go Version: go1.26.8
               Log Level: 
           Recovery Mode: false
                 Storage: raft (HA available)
                 Version: OpenBao v2.6.2

2026-12-31T15:34:33.848Z [INFO]  core: raft retry join initiated
`,
  withoutDns: `2026-12-31T15:41:28.671Z [WARN]  storage.raft: Election timeout reached, restarting election
2026-12-31T15:41:28.671Z [INFO]  storage.raft: entering candidate state: node="Node at openbao-0.openbao-internal:8201 [Candidate]" term=36
2026-12-31T15:42:06.444Z [ERROR] storage.raft: failed to make requestVote RPC: target="{Voter openbao-1 openbao-1.openbao-internal:8201}" error="dial tcp: lookup openbao-1.openbao-internal on 10.97.0.10:53: read udp 10.98.2.24:41723->10.97.0.10:53: i/o timeout" term=36
`,
  withoutPeers: `2026-12-31T15:42:35.154Z [WARN]  storage.raft: Election timeout reached, restarting election
2026-12-31T15:42:35.154Z [INFO]  storage.raft: entering candidate state: node="Node at openbao-0.openbao-internal:8201 [Candidate]" term=36
2026-12-31T15:42:35.311Z [ERROR] storage.raft: failed to make requestVote RPC: target="{Voter openbao-1 openbao-1.openbao-internal:8201}" error="dial tcp 10.98.3.18:8201: i/o timeout" term=36
`,
  redirectedToLostLeader: `2027-01-05T16:00:58.013Z [ERROR] core: failed to get raft challenge: leader_addr=http://openbao-0.openbao-internal:8200 error="error during raft bootstrap init call: Put \\"http://10.98.1.25:8200/v1/sys/storage/raft/bootstrap/challenge\\": dial tcp 10.98.1.25:8200: connect: no route to host"
2027-01-05T16:00:58.013Z [ERROR] core: failed to retry join raft cluster: retry=2s err="failed to get raft challenge"
`,
  joined: `2027-01-05T16:01:11.089Z [INFO]  core: successfully joined the raft cluster: leader_addr=http://openbao-0.openbao-internal:8200
`,
  foundLeader: `2026-12-31T15:31:28.030Z [INFO]  storage.raft: entering follower state: follower="Node at openbao-2.openbao-internal:8201 [Follower]" leader-address= leader-id=
`,
  withTakenPort: `         Cluster Address: https://openbao-2.openbao-internal:8201
2026-12-31T15:43:54.123Z [INFO]  core.cluster-listener.tcp: starting listener: listener_address=[::]:8201
2026-12-31T15:43:54.126Z [ERROR] core.cluster-listener.tcp: error starting listener: error="listen tcp [::]:8201: bind: address already in use"
2026-12-31T15:43:54.129Z [INFO]  core.cluster-listener.tcp: starting listener: listener_address=0.0.0.0:8202
2026-12-31T15:43:54.131Z [INFO]  core.cluster-listener: serving cluster requests: cluster_listen_address=[::]:8202
`,
};

export function threeVoters(): OperatedCluster {
  return new OperatedCluster().journal(["follower-2", "done"], ...landedWith(3));
}

export function withLog(fixture: GateFixture, ordinal: number, log: string): GateFixture {
  fixture.kube.answer("text", `${podPath(ordinal)}/log`, () => log);
  return fixture;
}

const accessOf = (fixture: GateFixture) => ({ ...fixture.access, groupTimeoutMs: 500 });

export async function screenOf(fixture: GateFixture, values: Record<string, unknown> = { stage: "land" }) {
  const status = await readStatus(configOf(values), accessOf(fixture), "prod");
  const { state, served, remedy } = status.diagnosis;
  const place = { stack: "prod", namespace: "openbao", installed: false };
  const commands = commandsOf(remedy).map((command) => commandLine(command, place));
  return { state, served, commands, text: statusLines(status).join(" ").replace(/ +/g, " ") };
}

/** Returns the outcome of the gate's check of the first server. */
export async function firstServerCheck(fixture: GateFixture): Promise<string | undefined> {
  const config = configOf({ stage: "land" });
  const { report } = evaluate(
    { ok: true, config },
    config,
    await readClusterState(config, accessOf(fixture)),
  );
  return report.rows.find(({ check }) => check.id === "source-unsealed")?.outcome;
}
