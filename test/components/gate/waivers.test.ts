import assert from "node:assert/strict";
import { findingLines } from "../../../components/gate/findingLines.ts";
import { blocks, formatReport, reportJson } from "../../../components/gate/report.ts";
import { PAUSED_ANNOTATION } from "../../../components/release/release.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  NS,
  raftFixture,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { previewProgram } from "../../support/program/previewError.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { setConfig } from "../../../components/config/commands.ts";

async function gateOf(fixture: GateFixture, values: Record<string, unknown> = {}) {
  return fixture.gate(configOf(values));
}

describe("waivers", () => {
  const waive = (check: string, expires = "2026-12-31") => ({
    waivers: [{ check, reason: "agreed", expires }],
  });
  const webhookFixture = () =>
    standaloneFixture().patch(STATEFUL_SET, { spec: { template: { spec: { hostNetwork: true } } } });
  const quota = () => {
    const fixture = standaloneFixture();
    fixture.kube.put("/api/v1/namespaces/openbao/resourcequotas/q", {
      status: { hard: { secrets: "1" }, used: { secrets: "1" } },
    });
    return fixture;
  };

  it("let a failed check pass, and the report shows their reason and expiry date", async () => {
    const { report } = await gateOf(quota(), waive("quota-room"));
    assert.equal(blocks(report), false);
    assert.match(
      formatReport(report),
      /Waived:\n- quota-room until 2026-12-31: q: secrets\. Reason: agreed\./,
    );
  });

  it("are valid on their expiry date, and not on the day after", async () => {
    assert.equal(blocks((await gateOf(quota(), waive("quota-room", "2026-11-24"))).report), false);
    const late = await gateOf(quota(), waive("quota-room", "2026-11-23"));
    assert.equal(late.report.rows.find((row) => row.check.id === "quota-room")?.outcome, "FAIL");
    assert.match(late.report.config[0]!.found, /expired 2026-11-23/);
  });

  it("are refused for a check that cannot be waived", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.seal["version"] = "2.5.0";
    const { report } = await gateOf(fixture, waive("version-source"));
    assert.equal(report.rows.find((row) => row.check.id === "version-source")?.outcome, "FAIL");
    assert.match(report.config[0]!.expected, /cannot/);
  });

  it("do not block a cutover while the server is down, even if they are needless or have expired (F1)", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, { spec: { replicas: 0 } });
    const needless = await gateOf(fixture, waive("quota-room"));
    assert.match(needless.report.config[0]!.found, /which passes/);
    fixture.patch(RELEASE, {
      metadata: { annotations: { [PAUSED_ANNOTATION]: "tester" } },
      spec: { suspend: true },
    });
    // The server is still running, as after a rollback that left Flux paused, so nothing is urgent.
    assert.match((await gateOf(fixture, waive("quota-room"))).report.config[0]!.found, /which passes/);
    delete fixture.servers["openbao-0"];
    fixture.kube.drop("/api/v1/namespaces/openbao/pods/openbao-0");
    for (const expires of ["2026-12-31", "2026-11-23"])
      assert.deepEqual((await gateOf(fixture, waive("quota-room", expires))).report.config, []);
  });

  it("cannot override the check for an unfinished rollback (F67)", async () => {
    const fixture = standaloneFixture();
    fixture.kube.put(JOURNAL, journalOf(["rollback-begin", "act"], ["rollback-swap", "act"]));
    const { report } = await gateOf(fixture, waive("rollback-finished"));
    assert.equal(report.rows.find((row) => row.check.id === "rollback-finished")?.outcome, "FAIL");
    assert.match(report.config[0]!.expected, /this one cannot/);
  });

  it("are an error if the check passes, if the check does not exist, or if the check is waived twice", async () => {
    assert.match(
      (await gateOf(standaloneFixture(), waive("quota-room"))).report.config[0]!.found,
      /which passes/,
    );
    assert.match(
      (await gateOf(standaloneFixture(), waive("no-such"))).report.config[0]!.expected,
      /id of a check/,
    );
    const one = waive("host-network").waivers[0]!;
    const twice = await gateOf(webhookFixture(), { waivers: [one, one] });
    assert.match(twice.report.config[0]!.found, /already waived/);
  });

  it("may expire once their check's stage is done", async () =>
    assert.deepEqual((await gateOf(raftFixture(), waive("quota-room", "2026-11-23"))).report.config, []));

  it("reach no step once they have expired", async () => {
    const isPassedOn = async (expires: string) => {
      const config = { stage: "network", rehearsal: { throwAway: true }, ...waive("unused-kv", expires) };
      const fixture = standaloneFixture().patch(NS, { metadata: { labels: { [REHEARSAL_LABEL]: "true" } } });
      const { resources, errors } = await previewProgram(config, fixture.access);
      assert.deepEqual(errors, []);
      return JSON.stringify(resources).includes("unusedKvWaived");
    };
    assert.deepEqual([await isPassedOn("2026-11-24"), await isPassedOn("2026-11-23")], [true, false]);
  });

  it("may name a check that passes in a rehearsal, which gets production's waivers", async () => {
    const values = { ...waive("quota-room"), rehearsal: { throwAway: true } };
    assert.deepEqual((await gateOf(standaloneFixture(), values)).report.config, []);
  });

  it("must expire within 90 days", async () => {
    assert.deepEqual((await gateOf(quota(), waive("quota-room", "2027-02-22"))).report.config, []);
    const { config } = (await gateOf(quota(), waive("quota-room", "2027-02-23"))).report;
    assert.deepEqual(config, [
      {
        key: "openbao-migration:waivers[0]",
        found: 'check "quota-room", expires 2027-02-23',
        expected: "a day at most 90 days ahead, so 2027-02-22 or before",
        fix: ["Choose an earlier date:", setConfig({ "waivers[0].expires": "2027-02-22" })],
      },
    ]);
  });

  it("are listed as unused if their check's stage is done, or if the run is a rollback", async () => {
    const line = /- quota-room until 2026-12-31: not used, (.*?)\. Reason: agreed/;
    const done = (await gateOf(raftFixture(), waive("quota-room"))).report;
    assert.equal(line.exec(findingLines(done).join("\n"))?.[1], "because the check's stage is done");
    assert.match(reportJson(done), /"waivers":\[\{"check":"quota-room"/);
    const back = (await gateOf(raftFixture(), { ...waive("quota-room"), rollback: "discard-writes" })).report;
    assert.equal(line.exec(findingLines(back).join("\n"))?.[1], "because this run has no such check");
  });

  it("are no longer an error for being needless once their check's stage is done", async () => {
    assert.deepEqual((await gateOf(raftFixture(), waive("quota-room"))).report.config, []);
  });
});

describe("a token that may not call lookup-self (F27)", () => {
  const fixture = () => {
    const made = standaloneFixture();
    made.servers["openbao-0"]!.ttl = "forbidden";
    return made;
  };

  it("blocks the migration from stage network on, and the remedy shows the missing policy rule", async () => {
    const { report } = await gateOf(fixture(), { stage: "network" });
    assert.equal(blocks(report), true);
    assert.match(
      formatReport(report),
      /token-lifetime: [^]*path "auth\/token\/lookup-self" \{ capabilities = \["read"\] \}/,
    );
  });

  it("is accepted with a waiver of token-lifetime, whereas a rejected token cannot be waived", async () => {
    const waivers = [{ check: "token-lifetime", reason: "periodic", expires: "2026-12-31" }];
    assert.equal(blocks((await gateOf(fixture(), { stage: "network", waivers })).report), false);
    const ended = fixture();
    ended.servers["openbao-0"]!.token = "another";
    const refused = await gateOf(ended, {
      stage: "network",
      waivers: [{ ...waivers[0]!, check: "token-rights" }],
    });
    assert.equal(blocks(refused.report), true);
  });
});
