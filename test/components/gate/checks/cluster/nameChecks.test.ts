import assert from "node:assert/strict";
import { OUR_LABELS } from "../../../../../components/cluster/fieldOwners.ts";
import {
  openPolicy,
  POLICIES,
  raftFixtureAfter,
  standaloneFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";
import { plantRule } from "../planted/nameHazards.ts";

describe("check policy-name-free", () => {
  const ID = "policy-name-free";

  it("stops stage network for a CiliumNetworkPolicy of the user's, too", async () => {
    const fixture = standaloneFixture();
    fixture.kube.put("/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies/openbao-raft", {
      spec: { endpointSelector: {}, ingress: [{ fromEntities: ["cluster"] }] },
    });
    assert.equal((await gateRow(fixture, ID, { stage: "network" })).outcome, "FAIL");
  });

  it("accepts the policy of an earlier run, and after the cutover also one whose label has changed", async () => {
    assert.equal((await gateRow(openPolicy(standaloneFixture()), ID)).outcome, "NONE");
    const landed = raftFixtureAfter("land").patch(`${POLICIES}/openbao-raft`, { metadata: { labels: null } });
    assert.equal((await gateRow(landed, ID, { stage: "land" })).outcome, "NONE");
  });
});

describe("check alert-name-free", () => {
  const outcome = async (fixture: Parameters<typeof gateRow>[0], stage: string, enabled = true) =>
    (await gateRow(fixture, "alert-name-free", { stage, alerts: { enabled } })).outcome;

  it("only warns before stage verify, and after stage land", async () => {
    assert.equal(await outcome(plantRule(standaloneFixture()), "replicas"), "WARN");
    assert.equal(await outcome(plantRule(raftFixtureAfter("land")), "land"), "WARN");
  });

  it("accepts this program's own rule, and any rule while alerts are off", async () => {
    assert.equal(await outcome(plantRule(standaloneFixture(), OUR_LABELS), "verify"), "PASS");
    assert.equal(await outcome(plantRule(standaloneFixture()), "verify", false), "NONE");
  });
});
