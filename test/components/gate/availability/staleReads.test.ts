import assert from "node:assert/strict";
import { lastScreen } from "../../../../components/cli/stage/lastScreen.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { staleReadsOf } from "../../../../components/gate/availability/staleReads.ts";
import { statusJson } from "../../../../components/gate/status/status.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import {
  configOf,
  NS,
  raftFixtureAfter,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";
import { printed } from "../../../support/printed.ts";
import { withSecondFile } from "../checks/planted/clientHazards.ts";

const LINE = "disable_standby_reads = true";

/** Returns a cluster that runs the version `tag`, with the lines `more` in its server config. */
function cluster(tag: string, more = "", stage: "land" | "verify" = "land"): GateFixture {
  const fixture = rendered(raftFixtureAfter(stage), { storage: "raft", tag, more });
  for (const { seal } of Object.values(fixture.servers)) seal["version"] = tag;
  return fixture;
}

function answeringReads(fixture: GateFixture): GateFixture {
  fixture.servers["openbao-1"]!.answersReads = true;
  return fixture;
}

async function statusIn(fixture: GateFixture, values: Record<string, unknown> = {}) {
  const status = await readStatus(configOf({ stage: "land", ...values }), fixture.access, "prod");
  const text = statusLines(status).join(" ").replace(/\s+/g, " ");
  return { status, text, json: JSON.parse(statusJson(status)).staleReads };
}

describe("the status command's warning about stale reads on standbys (F112)", () => {
  it("says that clients can get old data on OpenBao 2.6, and prints the missing config line and the command restart", async () => {
    const { status, text, json } = await statusIn(cluster("2.6.2"));
    assert.match(text, /Clients can get OLD DATA from a standby, because the server config lacks/);
    assert.ok(statusLines(status).includes(`  ${LINE}`));
    assert.match(json.fix, /true\nHelm replaces .*\nLet Flux apply .*\n.*\n {2}npm run restart -- prod\n/);
    assert.deepEqual([json.affectsClients, status.clients.served], [true, true]);
  });

  it("says on OpenBao 2.4 that the risk begins with an upgrade, and asks for no restart", async () => {
    const { text, json } = await statusIn(cluster("2.4.0"));
    assert.match(text, /Once OpenBao is upgraded to 2\.5 or newer, clients can get old data/);
    assert.deepEqual([json.affectsClients, json.fix.includes("npm run restart")], [false, false]);
  });

  it("says for a single server that the risk begins once there are more servers", async () => {
    const fixture = cluster("2.6.2").patch(STATEFUL_SET, { spec: { replicas: 1 } });
    assert.match((await statusIn(fixture, { replicas: 1 })).text, /Once there is more than one server, /);
  });

  for (const [values, words] of [
    [{ delivery: "helm", valuesFile: "raft.yaml" }, /written to raft\.yaml: .* usual Helm upgrade/],
    [{ delivery: "external", valuesFile: "asked.yaml" }, /raft\.config: .* the tool that deploys/],
    [{ git: { checkout: ".", helmRelease: "bao.yaml", branch: "b" } }, /is in bao\.yaml in Git: .* Let Flux/],
    [{ helmRelease: { dependency: "safe" } }, /server\.ha\.raft\.config below safe/],
  ] as const)
    it(`says where and how to change the Helm values, if the stack's config has ${JSON.stringify(values)}`, async () => {
      const advice = staleReadsOf(await cluster("2.6.2").readState(), configOf(values));
      assert.match(printed(advice?.fix ?? []).replace(/\s+/g, " "), words);
    });

  it("prints the setting as JSON if the server config is JSON", async () => {
    const text = JSON.stringify({ storage: { raft: { path: "/openbao/data" } } });
    const data = { "extraconfig-from-values.hcl": text };
    const { json } = await statusIn(cluster("2.6.2").patch(`${NS}/configmaps/openbao-config`, { data }));
    assert.match(json.fix, /\n {2}"disable_standby_reads": true/);
  });

  it("remains after the config was corrected, until the pods have been replaced", async () => {
    const { text } = await statusIn(answeringReads(cluster("2.6.2", LINE)));
    assert.match(text, /OLD DATA from openbao-1, because the pods have not been replaced .* restart -- prod/);
  });

  it("says that OpenBao 2.6 ignores disable_standby_reads if there is a second config file", async () => {
    const { text } = await statusIn(withSecondFile(cluster("2.6.2", LINE), "2.6.2"));
    assert.match(text, /ignore disable_standby_reads if .* remove their -config arguments/);
  });

  it("asks for no change of the Helm values before stage land, and appears on that stage's last screen", async () => {
    const fixture = cluster("2.6.2", "", "verify");
    assert.match((await statusIn(fixture)).json.fix, /^Do not change the Helm values yet\.[^\n]*$/);
    assert.match(printed(staleReadsOf(await fixture.readState(), configOf(), true)!.fix), new RegExp(LINE));
    const { status } = await statusIn(cluster("2.6.2"));
    const run = { name: "land", afterUpdate: true, isWaiting: false };
    const screen = lastScreen(status, [], run, (_, text) => text).join("\n");
    assert.deepEqual(screen.match(/from now on|OLD DATA/g), ["from now on", "OLD DATA"]);
  });

  for (const [title, fixture, values] of [
    ["the server config has disable_standby_reads = true", () => cluster("2.6.2", LINE), {}],
    [
      "OpenBao 2.7 has disable_standby_reads in a second config file",
      () => withSecondFile(cluster("2.7.3"), "2.7.3"),
      {},
    ],
    [
      "the user has set disable_standby_reads = false",
      () => answeringReads(cluster("2.6.2", "disable_standby_reads = false")),
      {},
    ],
    ["the config key standbyReads is true", () => answeringReads(cluster("2.6.2")), { standbyReads: true }],
    ["the server is on the old storage", () => rendered(standaloneFixture()), { stage: "network" }],
  ] as const)
    it(`is absent if ${title}`, async () => {
      const { json, status } = await statusIn(fixture(), values);
      assert.deepEqual([json, status.diagnosis.state], [undefined, "available"]);
    });
});
