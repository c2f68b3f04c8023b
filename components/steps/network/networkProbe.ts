// Before: if other network policies restrict the server, the policies openbao-raft are applied. They open
// only the restricted directions.
// After: probe pods with the server's labels have reached each other across the nodes on ports 8200 and 8201,
// the running server by its DNS name, and the API server. With one Raft node, only the API server is tested.
// The probe pods are removed.
import type { V1Node } from "@kubernetes/client-node";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { factsWhileDown } from "../../server/stoppedServer";
import { readProbe, removeProbes, startProbes, type ProbeResult } from "./probeRun";
import { probeResources } from "../../jobs/start/podResources";
import { withImageUser } from "../../jobs/podSecurity";
import { probePods, PROBE_PORTS } from "../../jobs/probePods";
import { logProgress, Refused, throwAll, type Step, type Facts, type Observation } from "../../run/step";
import { readServerState } from "../../server/serverState";
import { amount } from "../../cluster/text";
import { labelAheadOfValues } from "../../server/activeLabel";
import { phaseOf } from "../../run/phase";
import { NOTE } from "../../run/stepEvents";
import { readStatefulSet } from "../../server/serverPods";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "network-probe": {
      file: "networkProbe";
      facts: {
        proof: string;
        ready: number;
        ports: readonly number[];
        connections: number;
        nodes: readonly string[];
        named: readonly string[];
        api: readonly string[];
      };
    };
  }
}

export const networkProbe: Step<"network-probe"> = {
  id: "network-probe",

  async observe(ctx): Promise<Observation<"network-probe">> {
    const current = await readServerState(ctx);
    const ready = current.statefulSet.status?.readyReplicas ?? 0;
    if (current.moved && ready >= ctx.input.replicas) {
      return {
        state: "done",
        observed: { proof: "the Raft nodes of this cluster talk to each other", ready },
      };
    }
    const before = await factsWhileDown(ctx, "network-probe", current);
    // Servers may share a node, so once the cutover has touched the server, the number of probed nodes no longer matters.
    const hasEnoughNodes = (before?.nodes?.length ?? 0) >= ctx.input.replicas;
    if (before !== undefined && (hasEnoughNodes || phaseOf(await ctx.journal.entries()).name === "switching"))
      return { state: "done", observed: before };
    return { state: "todo", observed: { ports: PROBE_PORTS } };
  },

  async act(ctx) {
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
    try {
      await startProbes(ctx, probes);
    } catch (error) {
      // Remove the probe pods, because the user's policies and Services treat them as servers. A failure to
      // remove them must not hide the original error.
      await removeProbes(ctx).catch(() => undefined);
      throw error;
    }
  },

  async verify(ctx): Promise<Facts<"network-probe">> {
    try {
      const result = await readProbe(ctx);
      const faults = describeFailures(result, await selectsComponent(ctx.kube, ctx.input.namespace, result));
      const refusals = faults.map(({ text, id }) => new Refused(text, id));
      throwAll(refusals, ". ");
      const { open: connections, nodes, named, api } = result;
      return { connections, nodes, named, api };
    } finally {
      await removeProbes(ctx);
    }
  },
};

/**
 * Returns a message and a hazard code for each kind of connection that failed.
 * @param byComponent true if a policy selects pods by the label `component`, so that the results for DNS and
 * the API server prove nothing
 */
function describeFailures(result: ProbeResult, byComponent: boolean): { text: string; id: string }[] {
  const { blocked, unnamed, apiClosed } = result;
  const ports = `the network blocks ports that Raft needs between the servers: ${blocked.join("; ")}. Ports ${PROBE_PORTS.join(" and ")} must be open from every node to every node. To fix it: allow openbao <-> openbao on both ports, ingress and egress, in every policy and firewall between the nodes`;
  const names = `the running server does not answer under the name that followers use to join: ${unnamed.join("; ")}. Without it no follower can join. To fix it: allow egress to the cluster's DNS (port 53, UDP and TCP), and check the Service's endpoints`;
  const api = `the server's pods cannot reach the API server: ${apiClosed.join("; ")}. OpenBao needs it to label the active pod for the Services. To fix it: allow egress to the API server (both the port of its Service and the port that it listens on)`;
  return [
    ...(blocked.length > 0 ? [{ text: ports, id: "F44" }] : []),
    ...(unnamed.length > 0 && !byComponent ? [{ text: names, id: "F49" }] : []),
    ...(apiClosed.length > 0 && !byComponent ? [{ text: api, id: "I10" }] : []),
  ];
}

/**
 * Returns true if a network policy selects pods by the label `component`, which the probe pods do not have
 * (ADR 3). Such a policy may allow the server a connection that it denies a probe pod, so a failed connection
 * to DNS or to the API server proves nothing.
 */
async function selectsComponent(kube: KubeClient, namespace: string, result: ProbeResult) {
  if (result.unnamed.length + result.apiClosed.length === 0) return false;
  const selectors = await Promise.all([
    selectorsAt(kube, `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`),
    selectorsAt(kube, `/apis/cilium.io/v2/namespaces/${namespace}/ciliumnetworkpolicies`),
  ]);
  // Cilium may prefix the label with its source, such as "k8s:".
  return selectors.flat().some((selector) => /"(?:k8s:|any:)?component"/.test(JSON.stringify(selector)));
}

async function selectorsAt(kube: KubeClient, path: string): Promise<object[]> {
  try {
    const policies = await kube.list<
      KubeObject & { spec?: { podSelector?: object; endpointSelector?: object } }
    >(path);
    return policies.map(({ spec }) => spec?.podSelector ?? spec?.endpointSelector ?? {});
  } catch (error) {
    // An error in listing the policies must not hide the blocked connections that the probe found.
    if (error instanceof KubeError) return [];
    throw error;
  }
}
