// Before: if other network policies restrict the server, the policies openbao-raft are applied. They open
// only the restricted directions.
// After: probe pods under the server's network policies have reached each other across the nodes on ports 8200 and 8201,
// the running server by its DNS name, and the API server. With one Raft node, only the API server is tested.
// They connect to the running server only if its listeners are known to admit every peer.
// Under NetworkPolicies, they have first waited until those were in force, for at most 20 seconds.
// The probe pods and their temporary policies are removed. The step runs again if a policy for the server changes.
import type { V1Node } from "@kubernetes/client-node";
import {
  allowEgress,
  deleteBoth,
  readApiEndpoints,
  type Destination,
} from "../../cluster/apiServerEgress.ts";
import { AMBIENT_PORT, POLICY_NAME } from "../../cluster/raftPolicyObjects.ts";
import { kubectl, pulumi } from "../../config/commands.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { factsWhileDown } from "../../server/stoppedServer.ts";
import { readProbeAccess, type ProbeAccess } from "./probeAccess.ts";
import { readProbe, removeProbes, startProbes, type ProbeResult } from "./probeRun.ts";
import { probeResources } from "../../jobs/start/podResources.ts";
import { withImageUser } from "../../jobs/podSecurity.ts";
import { probePods, PROBE_PORTS } from "../../jobs/probePods.ts";
import {
  logProgress,
  Refused,
  throwAll,
  type Step,
  type StepContext,
  type Facts,
  type Observation,
} from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { amount } from "../../text/text.ts";
import { labelAheadOfValues } from "../../server/activeLabel.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { headlessService } from "../../chart/objects.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "network-probe": {
      file: "networkProbe";
      facts: {
        proof: string;
        ready: number;
        ports: readonly number[];
        connections: number;
        enforced: number;
        nodes: readonly string[];
        named: readonly string[];
        api: readonly string[];
      };
    };
  }
}

export const networkProbe: Step<"network-probe", [], ProbeAccess> = {
  id: "network-probe",
  reads: [],

  async observe(ctx): Promise<Observation<"network-probe">> {
    const current = await readServerState(ctx);
    const ready = current.statefulSet.status?.readyReplicas ?? 0;
    if (current.isMigrated && ready >= ctx.input.replicas) {
      return {
        state: "done",
        observed: { proof: "the Raft nodes of this cluster talk to each other", ready },
      };
    }
    const before = await factsWhileDown(ctx, "network-probe", current);
    // Servers may share a node, so once the cutover has touched the server, the number of probed nodes no longer matters.
    const hasEnoughNodes = (before?.nodes?.length ?? 0) >= ctx.input.replicas;
    if (before !== undefined && (hasEnoughNodes || (await readState(ctx)).phase.name === "switching"))
      return { state: "done", observed: before };
    return { state: "todo", observed: { ports: PROBE_PORTS } };
  },

  async act(ctx): Promise<ProbeAccess> {
    const { replicas } = ctx.input;
    await labelAheadOfValues(ctx);
    await removeProbes(ctx);
    const [statefulSet, nodes] = await Promise.all([
      readStatefulSet(ctx),
      ctx.kube.list<V1Node & KubeObject>("/api/v1/nodes"),
    ]);
    const resources = await probeResources(ctx.kube, ctx.input, statefulSet);
    const probes = probePods(await withImageUser(ctx.kube, statefulSet), nodes, replicas, resources);
    const probed = [...new Set(probes.map(({ node }) => node))];
    if (probed.length === 0) {
      throw new Refused(
        "no node can run the server: a node must be ready, schedulable, and match the pod's selectors and tolerations. Uncordon a node, or correct taints, nodeSelector or affinity",
        "I42",
      );
    }
    // The preflight gate's check nodes-for-replicas decides whether there are enough nodes. Servers may share
    // a node, and a node pool may grow.
    if (probed.length < replicas)
      ctx.log(
        `only ${amount(probed.length, "node")} can run the server now, so connections to nodes that are added later are not tested`,
      );
    if (replicas === 1)
      ctx.log(
        "there is only one Raft node, so only the connection to the API server is tested, and no port between nodes",
        [],
        NOTE,
      );
    else logProgress(ctx, `probing ${PROBE_PORTS.join(" and ")} between pods on ${probed.join(", ")}`);
    const access = await readProbeAccess(ctx, statefulSet);
    try {
      await startProbes(ctx, probes, access);
      return access;
    } catch (error) {
      // Remove the probe pods, because the user's policies and Services treat them as servers. A failure to
      // remove them must not hide the original error.
      await removeProbes(ctx).catch(() => undefined);
      throw error;
    }
  },

  async verify(ctx, access): Promise<Facts<"network-probe">> {
    try {
      const result = await readProbe(ctx);
      const { open: connections, enforced, nodes, named, api } = result;
      if (access.testsEgress) {
        throwAll([...describePorts(result, access), ...(await describeEgress(ctx, result, access))], ". ");
        return { connections, enforced, nodes, named, api };
      }
      throwAll(describePorts(result, access), ". ");
      ctx.log(
        "the connections to the API server and DNS are not tested, because the probe pods cannot be given the server's network policies. Check server-egress decides from those policies instead",
      );
      return { connections, enforced, nodes, named: [], api: [] };
    } finally {
      await removeProbes(ctx);
    }
  },
};

/** Returns the refusals for probes that did not finish, and for ports that are closed between the nodes. */
function describePorts({ blocked, unfinished }: ProbeResult, { isAmbient }: ProbeAccess): Refused[] {
  const ports = `the network blocks ports that Raft needs between the servers: ${blocked.join("; ")}. Ports ${PROBE_PORTS.join(" and ")} must be open from every node to every node`;
  const allow = [
    ...(isAmbient
      ? [
          `Istio's ambient mode carries these connections over TCP port ${AMBIENT_PORT}, which must be open, too. An AuthorizationPolicy for the servers must admit their own ServiceAccount.`,
        ]
      : []),
    `Allow both ports between the server's pods, for ingress and egress, in every policy and firewall between the nodes. If somebody has changed or deleted the policy ${POLICY_NAME}, let Pulumi notice that, so that the next run restores it:`,
    pulumi("refresh"),
  ];
  const ended = `the probe on ${unfinished.join(", ")} did not finish, so it proves nothing`;
  const findCause = ["The events may say why its pod was stopped:", kubectl(["get", "events"])];
  return [
    ...(unfinished.length > 0 ? [new Refused(ended, "F44", findCause)] : []),
    ...(blocked.length > 0 ? [new Refused(ports, "F44", allow)] : []),
  ];
}

/** Returns the refusals for DNS and the API server. */
async function describeEgress(
  { kube, input }: StepContext,
  { unnamed, apiClosed }: ProbeResult,
  { restricting, ours }: ProbeAccess,
): Promise<Refused[]> {
  const closed: Destination[] = [];
  if (apiClosed.length > 0) closed.push("the API server");
  if (unnamed.length > 0) closed.push("DNS");
  if (closed.length === 0) return [];
  const remedy = [
    ...allowEgress(closed, restricting, (await readApiEndpoints(kube)).apiPort),
    ...(restricting.length > 0 ? deleteBoth(ours) : []),
  ];
  const endpoints = [
    "If the name does resolve, check that the headless Service lists the server, and that the server accepts connections from other pods:",
    kubectl(["describe", "service", headlessService(input.release)]),
  ];
  const names = `the server's pods get no answer under a DNS name: ${unnamed.join("; ")}. Followers join by name, so none could join`;
  const api = `the server's pods cannot reach the API server: ${apiClosed.join("; ")}. On Raft, OpenBao labels its own pod, and hangs at its start if it cannot`;
  return [
    ...(unnamed.length > 0 ? [new Refused(names, "F49", [...remedy, ...endpoints])] : []),
    ...(apiClosed.length > 0 ? [new Refused(api, "I10", remedy)] : []),
  ];
}
