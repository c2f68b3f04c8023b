import type { RunStage } from "../../rehearsal/pulumi/runStages.ts";
import { CUTS, type Cut } from "../../rehearsal/cluster/packetFilter.ts";
import { RUN_STAGES } from "./movePath.ts";

/** The faults that are injected into the cluster during a run, such as lost packets and full volumes. */
export const CLUSTER_FAULTS = [
  "net-8200",
  "net-8201",
  "net-8201-in",
  "net-node",
  "net-loss",
  "net-slow",
  "two-nodes",
  "node-off",
  "node-reboot",
  "audit-off",
  "audit-off-standby",
  "audit-full",
  "data-full",
  "data-full-verify",
  "drain",
  "second-run",
  "woken-run",
  "init-job",
  "flux-resumed",
  "dns-off",
  "key-server-off",
] as const;
export type ClusterFault = (typeof CLUSTER_FAULTS)[number];

/** Describes where a cluster fault may be injected, how long it lasts, and how the run must react. */
export interface ClusterFaultRecord {
  /** The fault's codes, as in coverage.ts. */
  readonly rows: readonly number[];
  readonly about: string;
  readonly stages: readonly RunStage[];
  /** The fault is injected only at a call of these steps. @default any step of the stages */
  readonly steps?: readonly string[];
  /** The last call of a step at which the fault still has an effect. @default any */
  readonly untilCall?: number;
  /** The seconds after which the fault is repaired, or "run" for the end of the run. */
  readonly lasts: number | "run";
  /** "holds": the run must fail. "either": it may succeed, or fail with a clear message. */
  readonly outcome: "holds" | "either";
  /** The steps in which the run may succeed although the outcome is "holds". @default none */
  readonly goesOnAt?: readonly string[];
  /** What the output of a failed run must contain. @default any reason */
  readonly says?: RegExp;
  /** Needs a source with small volumes. @default false */
  readonly smallVolumes?: boolean;
  /** Needs a source with a transit seal. @default false */
  readonly transit?: boolean;
}

const OTHER_RUN = /another run is in progress: \S+@|lost the Lease \S+ to \S+@|- no-other-run: \S+@/;
const ON_RAFT: readonly RunStage[] = ["replicas", "verify"];

export const CLUSTER_FAULT_RECORDS: Readonly<Record<ClusterFault, ClusterFaultRecord>> = {
  "net-8200": {
    rows: [45],
    about: "8200 between the node of openbao-0 and the others is dropped, both ways",
    stages: ["network", ...ON_RAFT],
    lasts: 45,
    outcome: "either",
  },
  "net-8201": {
    rows: [44],
    about: "8201 between the node of openbao-0 and the others is dropped, both ways",
    stages: ["network", ...ON_RAFT],
    lasts: 45,
    outcome: "either",
  },
  "net-8201-in": {
    rows: [44, 47],
    about: "8201 towards the node of openbao-0 is dropped, while it reaches the others",
    stages: ON_RAFT,
    lasts: 60,
    outcome: "either",
  },
  "net-node": {
    rows: [41, 47],
    about: "the node of openbao-0 is cut off from all others and from the API server",
    stages: ON_RAFT,
    lasts: 60,
    outcome: "either",
  },
  "net-loss": {
    rows: [48],
    about: "one packet in twenty between the pods of openbao-0's node and the others is lost",
    stages: ["network", ...ON_RAFT],
    lasts: "run",
    outcome: "either",
  },
  "net-slow": {
    rows: [48],
    about: "whatever Raft says to another node arrives 100 ms late",
    // The delay affects only new connections, which the followers make in this stage.
    stages: ["replicas"],
    lasts: "run",
    outcome: "either",
  },
  "two-nodes": {
    rows: [43],
    about:
      "the node of openbao-0 and another are cut off from all others and from the API server: no quorum is left",
    stages: ["verify"],
    lasts: 60,
    outcome: "either",
  },
  "node-off": {
    rows: [17, 41],
    about: "the node of openbao-0 loses its power while its init container copies the data",
    stages: ["cutover"],
    steps: ["carry"],
    // The first call writes the step's journal entry, and the copy comes after it.
    untilCall: 1,
    // This is longer than the 50 s after which Kubernetes considers a node lost.
    lasts: 60,
    outcome: "either",
  },
  "node-reboot": {
    rows: [41, 68],
    about:
      "the node of openbao-0 reboots when clients write on Raft, so that the pod's init container runs again",
    stages: ["cutover"],
    steps: ["flip", "fence-file-storage", "compare-cutover"],
    lasts: 5,
    outcome: "either",
  },
  "audit-off": {
    rows: [36],
    about: "the audit log of openbao-0 can be opened by no server that starts",
    stages: ["cutover"],
    // Any later, a pod that copies the data may already have started its server.
    steps: ["carry", "final-snapshot", "set-aside"],
    untilCall: 1,
    lasts: "run",
    outcome: "holds",
  },
  "audit-off-standby": {
    rows: [35, 36],
    about: "the audit log of a standby can be opened by no server that comes to lead",
    stages: ["verify"],
    steps: ["services"],
    // The first call writes the step's journal entry, and the Jobs on the volumes come after it.
    untilCall: 1,
    lasts: "run",
    outcome: "holds",
  },
  "audit-full": {
    rows: [35],
    about: "the audit volume of a standby has no byte left",
    stages: ["verify"],
    steps: ["services"],
    untilCall: 1,
    lasts: "run",
    outcome: "holds",
    says: /the audit volume \S+ is full.*\[F35\]/,
    smallVolumes: true,
  },
  "data-full": {
    rows: [33, 34],
    about: "the data volume of openbao-0 has no byte left",
    stages: ["cutover", "replicas"],
    steps: ["carry", "set-aside", "flip", "roll", "restore", "init", "unseal-0", "follower-1", "follower-2"],
    lasts: "run",
    outcome: "either",
    smallVolumes: true,
  },
  "data-full-verify": {
    rows: [34],
    about: "the data volume of openbao-0 has no byte left when the stage comes to look at it",
    stages: ["verify"],
    steps: ["failover-drill", "services"],
    // As for audit-off-standby.
    untilCall: 1,
    lasts: "run",
    outcome: "holds",
    smallVolumes: true,
  },
  drain: {
    rows: [40, 41, 58],
    about: "the node of openbao-0 is cordoned, and its pods are evicted as far as budgets let them",
    stages: ["network", "backup", "cutover", ...ON_RAFT, "rollback", "cleanup"],
    lasts: 45,
    outcome: "either",
  },
  "second-run": {
    rows: [8, 9],
    about: "a second pulumi up of the same stage and config begins, from another folder and another backend",
    stages: RUN_STAGES,
    lasts: "run",
    outcome: "either",
    says: OTHER_RUN,
  },
  "woken-run": {
    rows: [9, 10],
    about:
      "a second pulumi up, from another folder and another backend, goes on: its gate has passed before this one began, and its machine slept since",
    stages: RUN_STAGES,
    lasts: "run",
    outcome: "either",
    says: OTHER_RUN,
  },
  "init-job": {
    rows: [57],
    about:
      "while the run sleeps, a Job in the style of vault-config initialises the empty server, and writes its keys over the stored ones; what the run's refusal then says is done",
    stages: ["cutover"],
    // In these steps, the methods that make a new store run an uninitialised server.
    steps: ["restore", "init"],
    lasts: "run",
    outcome: "either",
  },
  "flux-resumed": {
    rows: [53],
    about:
      "somebody resumes the HelmRelease, and Flux applies the old values; it is suspended again after the run",
    stages: ["cutover"],
    // These are the steps after the pause in which the server is stopped or starts on Raft.
    steps: ["stop", "carry", "final-snapshot", "set-aside", "flip", "roll", "restore", "init", "unseal-0"],
    lasts: "run",
    outcome: "holds",
    // In step flip the program itself lets Flux apply the values, and the steps after unseal-0 only read.
    goesOnAt: ["flip", "unseal-0"],
    says: /\[F53\]/,
  },
  "dns-off": {
    rows: [49],
    about: "the cluster's DNS is stopped",
    stages: ["network", "replicas"],
    steps: ["network-probe", "follower-1", "follower-2"],
    // A follower that has joined no longer needs DNS.
    untilCall: 1,
    lasts: "run",
    outcome: "holds",
    says: /\[F49\]|the cluster's DNS/,
  },
  "key-server-off": {
    rows: [24],
    about: "the second OpenBao, whose transit key opens the servers, is stopped",
    stages: ["backup", "cutover", "replicas"],
    steps: ["trial", "stop", "flip", "roll", "unseal-0", "follower-1", "follower-2"],
    lasts: "run",
    // An unsealed server no longer needs the key server.
    outcome: "either",
    says: /seal's key/,
    transit: true,
  },
};

/** Returns the packets that a network fault drops, or undefined for other faults. */
export function cutOf(what: ClusterFault): Cut | undefined {
  if (what === "two-nodes") return "node";
  return CUTS.find((cut) => what === `net-${cut}`);
}

/** Returns true if the fault may be injected at that call of `step` in `stage`. */
export function mayBreakAt(what: ClusterFault, stage: RunStage, step: string, call: number): boolean {
  const { stages, steps, untilCall = Infinity } = CLUSTER_FAULT_RECORDS[what];
  return stages.includes(stage) && (steps === undefined || steps.includes(step)) && call <= untilCall;
}

/** Returns true if a run that reaches the fault in that step must fail. */
export function mustHold(what: ClusterFault, step?: string): boolean {
  const { outcome, goesOnAt = [] } = CLUSTER_FAULT_RECORDS[what];
  return outcome === "holds" && !goesOnAt.some((one) => one === step);
}

/** For `npm run faults -- --list`. */
export function clusterFaultLines(): string[] {
  return CLUSTER_FAULTS.map((what) => {
    const { rows, about, stages, steps, untilCall, lasts, goesOnAt, smallVolumes, transit } =
      CLUSTER_FAULT_RECORDS[what];
    const where = steps === undefined ? `any step of ${stages.join(", ")}` : steps.join(", ");
    const long = lasts === "run" ? "until the run has ended" : `for ${lasts} s`;
    const but = goesOnAt === undefined ? "" : `, but may go on in ${goesOnAt.join(", ")}`;
    const must = mustHold(what) ? `the run must hold${but}` : "the run goes on, or holds with a clear text";
    const option = smallVolumes === true ? "--small-volumes" : transit === true ? "--seal transit" : "";
    const needs = option === "" ? "" : `; needs ${option}`;
    const calls = untilCall === undefined ? "" : `; CALL: up to ${untilCall}`;
    return `world:${what}:STEP:CALL (${rows.map((row) => `F${row}`).join(", ")}): ${about}, ${long}; ${must}. STEP: ${where}${calls}${needs}`;
  });
}
