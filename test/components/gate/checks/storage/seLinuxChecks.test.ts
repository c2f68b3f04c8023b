import assert from "node:assert/strict";
import { podSecurity } from "../../../../../components/jobs/podSecurity.ts";
import { template } from "../planted/hazardParts.ts";
import {
  configOf,
  NS,
  raftFixtureAfter,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

async function outcomeOn(osImage: string, annotations: object = {}): Promise<string> {
  const fixture = standaloneFixture().patch(NS, { metadata: { annotations } });
  fixture.patch("/api/v1/nodes/node-0", { status: { nodeInfo: { osImage } } });
  return (await gateRow(fixture, "selinux-level")).outcome;
}

describe("check selinux-level (F22)", () => {
  for (const system of [
    "openSUSE MicroOS",
    "openSUSE Leap Micro 6.1",
    "SUSE Linux Enterprise Micro 5.5",
    "SUSE Linux Micro 6.1",
    "SLE Micro 5.3",
    "SL-Micro 6.0",
    "openSUSE Tumbleweed",
    "openSUSE Leap 16.0",
    "SUSE Linux Enterprise Server 16.0",
    "Fedora CoreOS 42.20250705.3.0",
  ])
    it(`warns on ${system}`, async () => assert.equal(await outcomeOn(system), "WARN"));

  for (const system of [
    "Ubuntu 24.04.2 LTS",
    "openSUSE Leap 15.6",
    "SUSE Linux Enterprise Server 15 SP6",
    "Red Hat Enterprise Linux CoreOS 418.94",
  ])
    it(`does not apply on ${system}`, async () => assert.equal(await outcomeOn(system), "NONE"));

  it("does not apply where OpenShift assigns the level, whatever the nodes run", async () =>
    assert.equal(await outcomeOn("Fedora CoreOS 39", { "openshift.io/sa.scc.mcs": "s0:c26,c5" }), "NONE"));
});

// See bottlerocket-os/bottlerocket#2417, and its packages/selinux-policy/mcs.cil: a process needs all
// categories of a file.
describe("check selinux-enforced (F22)", () => {
  const securityContext = { seLinuxOptions: { level: "s0:c1,c2,c3" } };
  const onBottlerocket = (node = 0, fixture = standaloneFixture()) =>
    fixture.patch(`/api/v1/nodes/node-${node}`, {
      status: { nodeInfo: { osImage: "Bottlerocket OS 1.16.1" } },
    });
  const outcome = async (fixture: GateFixture, values = {}) =>
    (await gateRow(fixture, "selinux-enforced", { stage: "backup", ...values })).outcome;

  it("fails on Bottlerocket until both the StatefulSet and the running pod have an SELinux level", async () => {
    const fixture = onBottlerocket();
    assert.equal(await outcome(fixture), "FAIL");
    assert.equal(await outcome(fixture.patch(STATEFUL_SET, template({ securityContext }))), "FAIL");
    assert.match(await gateFindings(fixture), /the running pod lacks[^]*delete pod openbao-0/);
    assert.equal(await outcome(fixture.patch(`${NS}/pods/openbao-0`, { spec: { securityContext } })), "PASS");
  });

  it("accepts an SELinux level on the server's container, and the Jobs get that level", async () => {
    const server = { name: "openbao", securityContext };
    const spec = { containers: [server], securityContext: { seLinuxOptions: { level: "s0:c9" } } };
    const fixture = onBottlerocket()
      .patch(STATEFUL_SET, template({ containers: [server] }))
      .patch(`${NS}/pods/openbao-0`, { spec });
    assert.equal(await outcome(fixture), "PASS");
    assert.deepEqual(podSecurity(spec, server).seLinuxOptions, securityContext.seLinuxOptions);
  });

  it("fails for another Bottlerocket node only if a follower can run there", async () => {
    assert.equal(await outcome(onBottlerocket(1)), "FAIL");
    assert.equal(await outcome(onBottlerocket(1), { replicas: 1 }), "NONE");
    const spec = { taints: [{ key: "gpu", effect: "NoSchedule" }] };
    assert.equal(await outcome(onBottlerocket(1).patch("/api/v1/nodes/node-1", { spec })), "NONE");
  });

  it("blocks neither a migration that is past its cutover, nor a rollback", async () => {
    assert.equal(await outcome(onBottlerocket(0, raftFixtureAfter("replicas")), { stage: "verify" }), "NONE");
    const { report } = await onBottlerocket().gate(configOf({ rollback: "discard-writes" }));
    assert.ok(!report.rows.some(({ check }) => check.id === "selinux-enforced"));
  });
});
