import assert from "node:assert/strict";
import { mock } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { parseConfig, type ConfigResult } from "../../../config.ts";
import type { MigrationConfig } from "../../../components/config/configSchema.ts";
import { fail } from "../../../components/gate/checks/check.ts";
import { checks } from "../../../components/gate/checks/checks.ts";
import { assertGate, runGate } from "../../../components/gate/gate.ts";
import { evaluate } from "../../../components/gate/evaluate.ts";
import { readClusterState } from "../../../components/gate/read/clusterState.ts";
import { keyFingerprint } from "../../../components/openbao/keys/proveKey.ts";
import { blocks, formatReport, reportJson } from "../../../components/gate/report.ts";
import {
  configOf,
  journalled,
  openPolicy,
  raftFixture,
  RELEASE,
  ROOT_TOKEN,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const ok = (config: MigrationConfig): ConfigResult => ({ ok: true, config });

async function gateOf(fixture: GateFixture, values: Record<string, unknown> = {}, among = checks) {
  return fixture.gate(configOf(values), among);
}

/** Returns the cluster after the steps `pause` and `stop`, while the server is down. */
function stopped(): GateFixture {
  const fixture = openPolicy(standaloneFixture());
  fixture.patch(RELEASE, {
    metadata: { annotations: { "openbao-raft-migration/paused": "me" } },
    spec: { suspend: true },
  });
  fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } });
  fixture.kube.drop("/api/v1/namespaces/openbao/pods/openbao-0");
  return fixture;
}

describe("the gate", () => {
  it("passes the check key-proven if the Secret still has the key that was tested (F24)", async () => {
    const fingerprint = keyFingerprint(UNSEAL_KEY, "store");
    const fixture = journalled(standaloneFixture(), "key-proof", { store: "store", fingerprint });
    const { report } = await gateOf(fixture, { stage: "cutover" });
    const row = report.rows.find((one) => one.check.id === "key-proven");
    assert.equal(row?.outcome, "PASS");
  });

  it("blocks the rest of a cutover if the Secret has another key than the one that was tested (F26)", async () => {
    const fixture = journalled(stopped(), "key-proof", { store: "store", fingerprint: "another" });
    const { report } = await gateOf(fixture, { stage: "cutover" });
    assert.equal(report.rows.find((one) => one.check.id === "key-proven")?.outcome, "FAIL");
    assert.equal(blocks(report), true);
  });

  it("changes nothing, because its only writes are permission reviews and dry runs", async () => {
    const fixture = standaloneFixture();
    await fixture.readState();
    const stored = fixture.kube.writes.filter(
      (write) => !write.path.endsWith("/selfsubjectaccessreviews") && write.query?.["dryRun"] !== "All",
    );
    assert.deepEqual(stored, []);
    const posts = fixture.opened.flatMap((bao) => bao.requests.filter((one) => !/^(GET|LIST) /.test(one)));
    assert.deepEqual(posts, ["POST /v1/sys/capabilities-self"]);
  });

  it("freezes the cluster state that it has read, and keeps no secret in it", async () => {
    const state = await standaloneFixture().readState();
    assert.throws(() => ((state as { takenAt: string }).takenAt = "x"), TypeError);
    assert.ok(
      Object.isFrozen(state.keySecret) && state.keySecret.known && Object.isFrozen(state.keySecret.value),
    );
    const text = JSON.stringify(state);
    for (const secret of [UNSEAL_KEY, ROOT_TOKEN]) {
      assert.ok(!text.includes(secret) && !text.includes(Buffer.from(secret).toString("base64")));
    }
  });

  describe("with an API server that does not answer", () => {
    simulateTime();

    it("does not mistake a slow reading of the cluster for clock skew (F60)", async () => {
      const fixture = standaloneFixture();
      let asked = 0;
      fixture.kube.answer("create", /configmaps$/, () => {
        asked = Date.now();
        return { metadata: {} };
      });
      const kube = Object.create(fixture.kube) as typeof fixture.kube;
      kube.find = () => new Promise<never>(() => undefined);
      const { now: _now, ...access } = fixture.access;
      const state = await readClusterState(configOf(), { ...access, kube, groupTimeoutMs: 50 });
      assert.ok(Date.parse(state.takenAt) <= asked, `${state.takenAt}, asked ${asked}`);
    });

    it("blocks within the timeout for a group of requests, and says that there was no answer", async () => {
      const fixture = standaloneFixture();
      const { access } = fixture;
      const never = new Promise<never>(() => undefined);
      const kube = Object.create(fixture.kube) as typeof fixture.kube;
      for (const verb of ["get", "find", "list", "create"] as const) kube[verb] = () => never;
      const started = Date.now();
      const gate = await runGate(ok(configOf()), { ...access, kube, groupTimeoutMs: 50 });
      assert.ok(Date.now() - started < 1000);
      assert.equal(blocks(gate.report), true);
      assert.match(formatReport(gate.report), /no\s+answer\s+within\s+50\s+ms/);
    });

    it("ends within the overall timeout for reading the cluster, and names that timeout (F11)", async () => {
      const fixture = standaloneFixture();
      const kube = Object.create(fixture.kube) as typeof fixture.kube;
      for (const verb of ["get", "find", "list", "create"] as const)
        kube[verb] = () => new Promise<never>(() => undefined);
      const look = { ...fixture.access, kube, groupTimeoutMs: 400, lookTimeoutMs: 60 };
      const state = await readClusterState(configOf(), look);
      assert.ok(state.tookMs < 400, `${state.tookMs} ms`);
      assert.deepEqual(state.servers, {});
      const { report } = evaluate({ ok: true, config: configOf() }, configOf(), state);
      const row = report.rows.find((one) => one.check.id === "api-reachable")!;
      assert.deepEqual(
        [row.outcome, row.judgement.found],
        ["UNKNOWN", "no answer within the overall timeout of 60 ms for reading the cluster"],
      );
    });
  });

  it("reports a missing kubeconfig context only once, together with the errors in the config", async () => {
    const raw = { stage: "cutovr", replicas: 2, namspace: "x", namespace: "vault" };
    const result = parseConfig(raw);
    const gate = await runGate(result, {
      why: 'context "x" is not there',
      openBao: () => assert.fail(),
      provenServer: () => assert.fail(),
    });
    assert.equal(gate.config.namespace, "vault");
    const text = formatReport(gate.report);
    for (const key of ["stage", "replicas", "namspace"])
      assert.match(text, new RegExp(`^- openbao-migration:${key}: `, "m"));
    assert.equal(text.split("not there").length, 2, text);
    assert.match(text, /^Stopped: 4 problems/);
  });

  it("does not print an unseal key that was put into the config in place of the name of the Secret's key", () => {
    const result = parseConfig({ stage: "backup", keySecret: { unsealKey: "canary/canary+canary=" } });
    assert.ok(!result.ok);
    assert.match(result.findings[0]!.found, /^a text of 21 characters, which is not shown/);
    assert.doesNotMatch(JSON.stringify(result.findings), /canary/);
  });

  it("refuses a token or a hexadecimal key as the name of the Secret's key, without printing it", () => {
    for (const held of ["s.canaryCanaryCanary00000001", "0f".repeat(32)]) {
      const result = parseConfig({ stage: "network", keySecret: { unsealKey: held } });
      assert.ok(!result.ok);
      assert.equal(JSON.stringify(result.findings).includes(held), false);
    }
    assert.equal(parseConfig({ stage: "network", keySecret: { unsealKey: "unseal-key.b64" } }).ok, true);
  });

  it("checks the cluster even if the config is invalid, and reports both kinds of problem together", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.seal["sealed"] = true;
    const raw = { stage: "moon", replicas: 4 };
    const gate = await runGate(parseConfig(raw), fixture.access);
    const text = formatReport(gate.report);
    assert.match(text, /- openbao-migration:stage: "moon"/);
    assert.match(text, /- server: openbao-0 is sealed\n +To fix it: .+\n/);
  });

  it("gives the same report regardless of the order of the checks", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.seal["version"] = "2.5.0";
    const straight = await gateOf(fixture);
    const turned = evaluate(ok(straight.config), straight.config, straight.state, [...checks].reverse());
    assert.equal(formatReport(turned.report), formatReport(straight.report));
  });

  it("shows a finding for a later stage without blocking the configured stage", async () => {
    const fixture = standaloneFixture();
    fixture.kube.drop("/api/v1/namespaces/openbao/services/openbao-internal");
    const gate = await gateOf(fixture, { stage: "network" });
    assert.equal(blocks(gate.report), false);
    assert.match(
      formatReport(gate.report),
      /before the stage in brackets:\n- headless-service \(stage replicas\): /,
    );
    assert.equal(blocks((await gateOf(fixture, { stage: "replicas" })).report), true);
  });

  it("shows the findings first, then the number of passed checks for each stage, and lists every check on request", async () => {
    const fixture = standaloneFixture();
    fixture.kube.drop("/api/v1/namespaces/openbao/services/openbao-internal");
    const { report } = await gateOf(fixture, { stage: "replicas", backup: { file: "a.tar.gz" } });
    const [text, all] = [formatReport(report), formatReport(report, true)];
    assert.match(
      text,
      /^Stopped before stage replicas: 1 problem\. The checks changed nothing\.\n\nFix these first:\n- /,
    );
    assert.match(text, /\nChecks that passed:\n  all stages +(\d+) of \1\n  network +(\d+) of \2\n/);
    assert.match(text, /\n  replicas +8 of 9\n/);
    assert.doesNotMatch(text, /source-unsealed/);
    assert.match(all, /^PASS +source-unsealed +every /m);
    for (const row of report.rows) assert.ok(all.includes(` ${row.check.id} `), row.check.id);
  });

  it("derives from the cluster which stage has been reached", async () => {
    assert.equal((await gateOf(standaloneFixture())).observed, "none");
    assert.equal((await gateOf(openPolicy(standaloneFixture()))).observed, "network");
    assert.equal((await gateOf(raftFixture())).observed, "replicas");
  });

  it("lets a cutover continue that was killed while the server was down", async () => {
    const gate = await gateOf(stopped(), { stage: "cutover" });
    assert.equal(blocks(gate.report), false, formatReport(gate.report));
  });

  it("lets a cutover continue that was killed before the first unseal on Raft", async () => {
    const fixture = stopped();
    const again = openPolicy(standaloneFixture());
    fixture.kube.put(
      "/api/v1/namespaces/openbao/pods/openbao-0",
      again.kube.peek("/api/v1/namespaces/openbao/pods/openbao-0")!,
    );
    fixture.patch(STATEFUL_SET, { spec: { replicas: 1 } });
    fixture.patch(RELEASE, {
      spec: { values: { server: { ha: { enabled: true, replicas: 1, raft: { enabled: true } } } } },
    });
    Object.assign(fixture.servers["openbao-0"]!, { health: 503, isLeader: false });
    Object.assign(fixture.servers["openbao-0"]!.seal, { storage_type: "raft", sealed: true });
    const gate = await gateOf(fixture, { stage: "cutover" });
    assert.equal(blocks(gate.report), false, formatReport(gate.report));
  });

  it("lets stage replicas continue that was killed before the last follower had joined", async () => {
    const fixture = raftFixture();
    fixture.servers["openbao-2"]!.up = false;
    for (const server of Object.values(fixture.servers)) server.peers = server.peers!.slice(0, 2);
    const gate = await gateOf(fixture, { stage: "replicas" });
    assert.equal(gate.observed, "cutover");
    assert.equal(blocks(gate.report), false, formatReport(gate.report));
  });

  it("blocks with Pulumi's RunError, which prints no stack trace, and has no secret in its report", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.up = false;
    const { report } = await gateOf(fixture);
    const logged = mock.method(pulumi.log, "error", () => Promise.resolve());
    await assert
      .rejects(assertGate(report), (error) => pulumi.RunError.isInstance(error))
      .finally(() => logged.mock.restore());
    const text = formatReport(report) + reportJson(report);
    assert.ok(!text.includes(UNSEAL_KEY) && !text.includes(ROOT_TOKEN));
  });

  it("warns, without blocking, that PULUMI_DEBUG_GRPC writes secrets to a file in plain text", async () => {
    const { report } = await gateOf(standaloneFixture());
    const warnings: string[] = [];
    mock.method(pulumi.log, "info", () => Promise.resolve());
    mock.method(pulumi.log, "warn", (text: string) => Promise.resolve(void warnings.push(text)));
    process.env["PULUMI_DEBUG_GRPC"] = "/tmp/messages.json";
    try {
      await assertGate(report);
    } finally {
      delete process.env["PULUMI_DEBUG_GRPC"];
      mock.restoreAll();
    }
    assert.match(warnings.join(), /secret ones in plain text, into "\/tmp\/messages\.json". Unset it/);
  });

  it("gives each check the same outcome in its JSON report as in its text report", async () => {
    const { report } = await gateOf(standaloneFixture());
    const json = JSON.parse(reportJson(report)) as {
      blocked: boolean;
      checks: { id: string; outcome: string }[];
    };
    assert.equal(json.blocked, false);
    assert.deepEqual(
      json.checks.map(({ id, outcome }) => [id, outcome]),
      report.rows.map(({ check, outcome }) => [check.id, outcome]),
    );
  });

  it("shows only the finding for the cause, with its remedy, if that explains another check's failure", async () => {
    const failing = (id: string, more = {}) => ({
      ...checks[0]!,
      id,
      judge: () => fail(`found by ${id}`, "something else", `mend ${id}`),
      ...more,
    });
    const among = [failing("cause", { explains: ["effect"] }), failing("effect"), failing("unrelated")];
    const text = formatReport((await gateOf(standaloneFixture(), {}, among)).report);
    assert.match(text, /2 problems[^]*To fix it: mend cause[^]*To fix it: mend unrelated/);
    assert.doesNotMatch(text, /effect/);

    const later = [failing("cause", { explains: "all", stage: "land" }), failing("effect")];
    assert.match(formatReport((await gateOf(standaloneFixture(), {}, later)).report), /found by effect/);
  });

  it("blocks if a check throws an error, and does not print the error's text", async () => {
    const broken = { ...checks[0]!, id: "broken", judge: () => assert.fail("secret text") };
    const gate = await gateOf(standaloneFixture(), {}, [broken]);
    assert.equal(blocks(gate.report), true);
    assert.ok(!formatReport(gate.report).includes("secret text"));
  });
});
