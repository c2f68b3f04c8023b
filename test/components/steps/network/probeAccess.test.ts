import assert from "node:assert/strict";
import { PROBE_LABEL } from "../../../../components/cluster/networkPolicies.ts";
import { addProbePolicies, readProbeAccess } from "../../../../components/steps/network/probeAccess.ts";
import { POLICIES } from "../../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { statefulSet } from "../../../support/fixtures/workloadObjects.ts";

const CILIUM = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies";
const CLUSTER_WIDE = "/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies";
const SERVERS = { matchLabels: { component: "server" } };
const PROBES = { matchExpressions: [{ key: PROBE_LABEL, operator: "Exists" }] };
const RULES = { policyTypes: ["Egress"], egress: [{ ports: [{ port: 6443 }] }] };
const OWNER = { name: "openbao-raft-probe-0", uid: "uid-1" };

async function accessWith(path: string, spec: object) {
  const fixture = new StepFixture("network-probe");
  fixture.kube.put(`${path}/own`, { spec });
  return { fixture, ...(await readProbeAccess(fixture.context, statefulSet(1))) };
}

describe("the network access of the probe pods (I10)", () => {
  it("needs no additional policy if the user's policies select the probe pods as well as the server", async () => {
    const { added, testsEgress } = await accessWith(POLICIES, { podSelector: {}, ...RULES });
    assert.deepEqual([added, testsEgress], [[], true]);
  });

  it("is awaited only in the directions in which a policy isolates the server", async () => {
    const awaited = async (podSelector: object) =>
      (await accessWith(POLICIES, { podSelector, ...RULES })).awaited;
    assert.deepEqual(await awaited(SERVERS), ["egress"]);
    assert.deepEqual(await awaited({ matchLabels: { app: "shop" } }), []);
  });

  it("comes from a copy of the user's policy that selects only the probes, and that a probe pod owns", async () => {
    const { fixture, added, testsEgress } = await accessWith(POLICIES, { podSelector: SERVERS, ...RULES });
    await addProbePolicies(fixture.context, added, OWNER);
    const copy = fixture.kube.peek<{ spec: object; metadata: { ownerReferences: object } }>(
      `${POLICIES}/openbao-raft-probe-0`,
    );
    assert.deepEqual(copy?.spec, { podSelector: PROBES, ...RULES });
    assert.deepEqual(copy.metadata.ownerReferences, [{ apiVersion: "v1", kind: "Pod", ...OWNER }]);
    assert.equal(testsEgress, true);
    // An earlier probe's copy is not mistaken for a user's policy, and no new probe starts while it exists.
    assert.deepEqual((await readProbeAccess(fixture.context, statefulSet(1))).added, added);
    await assert.rejects(addProbePolicies(fixture.context, added, OWNER), /earlier probe to be gone/);
  });

  it("comes from a copy of a CiliumNetworkPolicy, but egress is not tested if a cluster-wide policy selects only the server", async () => {
    const egress = [{ toEntities: ["kube-apiserver"] }];
    const own = await accessWith(CILIUM, { endpointSelector: SERVERS, egress });
    assert.deepEqual([own.added[0]?.specs, own.testsEgress], [[{ endpointSelector: PROBES, egress }], true]);
    const wide = await accessWith(CLUSTER_WIDE, { endpointSelector: SERVERS, egress });
    assert.deepEqual([wide.added, wide.testsEgress], [[], false]);
  });
});
