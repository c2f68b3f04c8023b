import assert from "node:assert/strict";
import { NS, standaloneFixture } from "../../../../support/fixtures/gateFixture";
import { gateRow } from "../../../../support/gateRow";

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
