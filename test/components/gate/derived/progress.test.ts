import assert from "node:assert/strict";
import type { KubeClient } from "../../../../components/cluster/kubeClient.ts";
import { readLiveConfig } from "../../../../components/stages/liveConfig.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  NS,
  openPolicy,
  POLICIES,
  raftFixture,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

const RAFT = 'storage "raft" {\n  path = "/openbao/data"\n}\n';
const PAUSED = { metadata: { annotations: { "openbao-raft-migration/paused": "me" } } };
const done = (step: string) => [[step, "act"] as const, [step, "done"] as const];

/** Returns a cluster with one node on Raft, in the middle of the cutover. */
function oneNode(): GateFixture {
  const fixture = raftFixture();
  fixture.patch(STATEFUL_SET, { spec: { replicas: 1 } });
  for (const n of [1, 2]) {
    fixture.kube.drop(`${NS}/pods/openbao-${n}`).drop(`${NS}/persistentvolumeclaims/data-openbao-${n}`);
    delete fixture.servers[`openbao-${n}`];
  }
  return fixture;
}

async function rows(fixture: GateFixture, values: Record<string, unknown>) {
  const { report } = await fixture.gate(configOf(values));
  const row = (id: string) => {
    const { outcome, judgement } = report.rows.find(({ check }) => check.id === id)!;
    return `${outcome} ${judgement.found}`;
  };
  return row;
}

describe("the gate of a run that follows an interrupted run (F1)", () => {
  it("accepts a sealed server between the steps roll and unseal-0, even if the target is stage verify", async () => {
    const fixture = oneNode();
    Object.assign(fixture.servers["openbao-0"]!, { health: 503, isLeader: false });
    fixture.servers["openbao-0"]!.seal["sealed"] = true;
    fixture.kube.put(JOURNAL, journalOf(...["stop", "carry", "flip", "roll"].flatMap(done)));
    const row = await rows(fixture, { stage: "verify" });
    for (const check of ["servers-unsealed", "raft-node-id"]) assert.match(row(check), /^(NONE|PASS)/, check);
  });

  it("skips the check for reclaim policy Delete once the cutover has stopped the server", async () => {
    const fixture = standaloneFixture()
      .patch(STATEFUL_SET, { spec: { replicas: 0 } })
      .patch(RELEASE, PAUSED);
    fixture.patch("/api/v1/persistentvolumes/pv-data-0", {
      spec: { persistentVolumeReclaimPolicy: "Delete" },
    });
    fixture.kube.drop(`${NS}/pods/openbao-0`);
    delete fixture.servers["openbao-0"];
    assert.match((await rows(fixture, { stage: "cutover" }))("reclaim-policy"), /^NONE the cutover/);
  });

  it("stops blocking on the findings of later stages once the cutover has stopped the server (I42)", async () => {
    const paused = standaloneFixture().patch(RELEASE, PAUSED);
    const drained = paused.patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } });
    drained.kube.drop(`${NS}/services/openbao-internal`);
    const later = async () => {
      const row = await rows(drained, { stage: "verify" });
      return ["nodes-for-replicas", "headless-service"].map((check) => row(check).split(" ")[0]);
    };
    assert.deepEqual(await later(), ["FAIL", "FAIL"], "it serves still");
    drained.patch(STATEFUL_SET, { spec: { replicas: 0 } }).kube.drop(`${NS}/pods/openbao-0`);
    delete drained.servers["openbao-0"];
    assert.deepEqual(await later(), ["NONE", "LATER"]);
  });

  it("skips the check of the standalone config, and uses the live Raft config, once the values have been switched to Raft", async () => {
    const fixture = oneNode();
    fixture.kube.drop(`${NS}/pods/openbao-0`);
    fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } });
    delete fixture.servers["openbao-0"];
    const release = fixture.kube.peek<{ spec: { values: { server: object } } }>(RELEASE)!;
    const server = { ha: { enabled: true, replicas: 1, raft: { enabled: true, config: RAFT } } };
    fixture.kube.put(RELEASE, { ...release, spec: { ...release.spec, values: { server } } });
    fixture.kube.put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": RAFT } });
    assert.match((await rows(fixture, { stage: "cutover" }))("server-config"), /^NONE/);
    const live = await readLiveConfig(
      fixture.kube as unknown as KubeClient,
      configOf({ stage: "replicas" }),
      deriveState([]),
    );
    assert.equal(live.raftConfig, RAFT);
  });

  it("uses the HelmRelease's present Raft config after stage land, instead of the config of the cutover (I1)", async () => {
    const fixture = raftFixture();
    const changed = `${RAFT}\ntelemetry { disable_hostname = true }`;
    fixture.patch(RELEASE, { spec: { values: { server: { ha: { raft: { config: changed } } } } } });
    const read = (step: string) =>
      readLiveConfig(
        fixture.kube as unknown as KubeClient,
        configOf({ stage: "verify" }),
        deriveState([{ step, beat: "act", time: "2026-11-24T08:00:00Z", holder: "me", observed: {} }]),
      );
    assert.equal((await read("resume")).raftConfig, changed);
    assert.notEqual((await read("flip")).raftConfig, changed);
  });

  it("skips the check of the token if one of two voters has restarted and is sealed, so that there is no leader", async () => {
    const fixture = raftFixture();
    fixture.patch(STATEFUL_SET, { spec: { replicas: 2 } });
    fixture.kube.drop(`${NS}/pods/openbao-2`);
    delete fixture.servers["openbao-2"];
    Object.assign(fixture.servers["openbao-0"]!, { health: 429, isLeader: false });
    Object.assign(fixture.servers["openbao-1"]!, { health: 503, isLeader: false });
    fixture.servers["openbao-1"]!.seal["sealed"] = true;
    fixture.kube.put(
      JOURNAL,
      journalOf(...["stop", "carry", "flip", "roll"].flatMap(done), ["follower-1", "act"]),
    );
    assert.match(
      (await rows(fixture, { stage: "replicas" }))("token-rights"),
      /^NONE the cluster has no leader/,
    );
  });

  it("lets stage network run to reopen Raft's ports that somebody has closed, but blocks stage verify", async () => {
    const fixture = raftFixture();
    fixture.kube.drop(`${POLICIES}/openbao-raft`);
    assert.match((await rows(fixture, { stage: "network" }))("raft-ports"), /^NONE/);
    assert.match((await rows(fixture, { stage: "verify" }))("raft-ports"), /^FAIL/);
    assert.match((await rows(openPolicy(fixture), { stage: "verify" }))("raft-ports"), /^PASS/);
  });
});

describe("the check raft-leftovers does not advise to delete a follower's volume (I33)", () => {
  const scaledDown = (...entries: readonly (readonly [step: string, kind: string])[]) => {
    const fixture = raftFixture();
    fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } });
    for (const n of [0, 1, 2]) fixture.kube.drop(`${NS}/pods/openbao-${n}`);
    fixture.kube.put(JOURNAL, journalOf(...entries));
    return fixture;
  };
  const leftovers = async (fixture: GateFixture, more = {}) =>
    (await rows(fixture, { stage: "replicas", ...more }))("raft-leftovers");

  it("if the journal shows that the follower already existed before its step ran", async () =>
    assert.match(
      await leftovers(scaledDown(["follower-1", "found"], ["follower-2", "found"])),
      /Do not delete them/,
    ));

  it("while a rollback is unfinished (F68)", async () => {
    const entries = [
      ...["follower-1", "follower-2", "rollback-begin", "rollback-stop", "rollback-swap"].flatMap(done),
    ];
    assert.match(await leftovers(scaledDown(...entries)), /^NONE a rollback has to end first/);
  });

  it("in the middle of the cutover of a source that has three nodes on Raft", async () => {
    const fixture = scaledDown(["stop", "act"], ["stop", "done"]);
    fixture.patch(RELEASE, PAUSED);
    const reseed = { carry: "reseed", reseed: { jobs: [{ name: "vault-config" }], discard: ["secret/"] } };
    assert.match(await leftovers(fixture, reseed), /^NONE the cutover is in progress/);
    assert.match((await rows(fixture, { stage: "replicas", ...reseed }))("raft-join"), /^NONE the cutover/);
  });
});

describe("the gate of a rollback, if the source was already on Raft (F67),", () => {
  const rowsOf = (rollback: unknown, ...later: [string, string][]) => {
    const fixture = raftFixture();
    fixture.kube.put(JOURNAL, journalOf(["pause", "done"], ["follower-1", "done"], ...later));
    return rows(fixture, { stage: "replicas", carry: "none", rollback });
  };

  it("allows the rollback to one node only until stage land", async () => {
    assert.match((await rowsOf("one-node"))("rollback-not-landed"), /^PASS/);
    assert.match((await rowsOf("one-node", ["resume", "done"]))("rollback-not-landed"), /^FAIL/);
  });

  it("refuses a rollback to file storage because of the migration method, and for no other reason", async () => {
    const row = await rowsOf("discard-writes");
    assert.match(row("rollback-file-data"), /^FAIL this rollback mode does not fit the migration method/);
    assert.match(row("rollback-not-landed"), /^PASS/);
    assert.match(row("rollback-old-values"), /^NONE/);
  });
});

describe("the gate of a rollback, if the journal is lost (F67),", () => {
  it("still refuses to roll back a migration that has landed, even if the release was paused again since", async () => {
    const row = await rows(raftFixture(), { stage: "verify", rollback: "discard-writes" });
    assert.match(
      row("rollback-not-landed"),
      /^FAIL the migration was made permanent by stage land, .* would be lost/,
    );
    assert.match(row("rollback-old-values"), /^NONE/);
  });
});
