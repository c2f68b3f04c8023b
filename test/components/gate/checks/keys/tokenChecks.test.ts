import assert from "node:assert/strict";
import {
  raftFixtureAfter,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings } from "../../../../support/gate/gateRow.ts";
import { onOwnVolume } from "../../../../support/fixtures/storeFixtures.ts";

function withRevokedToken(fixture: GateFixture, version = "2.4.0"): GateFixture {
  for (const server of Object.values(fixture.servers))
    Object.assign(server, { token: "another", seal: { ...server.seal, version } });
  return fixture;
}

describe("a revoked or expired token (F27)", () => {
  for (const [when, fixture] of [
    ["before the migration", standaloneFixture],
    ["on Raft", () => raftFixtureAfter("replicas")],
  ] as const)
    it(`is the gate's only finding ${when}, and none of the printed commands needs a token`, async () => {
      const findings = await gateFindings(withRevokedToken(fixture()), { stage: "verify" });
      const [problems = ""] = findings.split(/^(?:Warnings|Fix these before)/m);
      assert.deepEqual(problems.match(/(?<=^- )[\w-]+/gm), ["token-rights"], findings);
      assert.match(problems, /generate-root/);
      assert.doesNotMatch(findings, /has nothing|bao policy/);
    });

  it("gets a remedy that warns against a restart if the store is on an emptyDir volume", async () => {
    const fixture = onOwnVolume(standaloneFixture(), { name: "store", emptyDir: {} });
    assert.match(
      await gateFindings(withRevokedToken(fixture, "2.6.2")),
      /Do not restart the server yet.*\n.*generate-root/,
    );
  });

  for (const [version, needsRestart] of [
    ["2.4.4", false],
    ["2.5.2", false],
    ["2.5.3", true],
    ["2.5.10", true],
    ["2.6.2", true],
  ] as const)
    it(`gets advice on making a new token that ${needsRestart ? "asks" : "does not ask"} for a restart on OpenBao ${version}`, async () => {
      const findings = await gateFindings(withRevokedToken(standaloneFixture(), version));
      assert.match(findings, /security\.md#if-you-have-no-valid-token/);
      assert.equal(findings.includes("a setting in the listener, and a restart"), needsRestart);
    });
});
