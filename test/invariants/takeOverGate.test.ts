// No check may keep a colleague from ending an outage.
import assert from "node:assert/strict";
import { findingLines } from "../../components/gate/findingLines.ts";
import { blocks } from "../../components/gate/report.ts";
import { keyFingerprint } from "../../components/openbao/keys/proveKey.ts";
import { fluxRelease } from "../../components/release/flux/helmRelease.ts";
import { valuesRecord } from "../../components/release/values/originalValues.ts";
import { stepsForConfig } from "../../components/run/plan.ts";
import { peer } from "../support/fakes/fakeOpenBao.ts";
import { MISSING_FILE, WITHOUT_TOKEN } from "../support/takeOver/colleague.ts";
import {
  configOf,
  inProduction,
  NS,
  openPolicy,
  RELEASE,
  SECRET,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
  type GateFixture,
} from "../support/fixtures/gateFixture.ts";
import { keyFileWith } from "../support/fixtures/keyFiles.ts";
import { withJournal, type Entries } from "../support/fixtures/movedStates.ts";
import { keyShares } from "../support/fixtures/sharedSeal.ts";
import { raftValues } from "../support/fixtures/stepContext.ts";

const POD = `${NS}/pods/openbao-0`;
const STORED = { fingerprint: keyFingerprint(UNSEAL_KEY, "store") };
const AUTO = { opener: "itself" };
const sharesOf = (key: string) => ({ keyFile: keyFileWith(keyShares(key, [9, 8]).join("\n")) });

/** What the first operator has recorded about the key, and the colleague's settings. */
const HANDOVERS: Readonly<Record<string, readonly [object, () => object]>> = {
  "other key shares of the same key": [STORED, () => sharesOf(UNSEAL_KEY)],
  "key holders where the first operator had a key file": [STORED, () => ({ unseal: "people" })],
  "a key file where the first operator had key holders": [{ opener: "people" }, () => sharesOf(UNSEAL_KEY)],
  "auto-unseal": [AUTO, () => ({})],
};

const stop = (fixture: GateFixture) => fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } }).kube.drop(POD);
const STATES: Readonly<Record<string, (fixture: GateFixture) => unknown>> = {
  "the pod is missing": ({ kube }) => kube.drop(POD),
  "the StatefulSet is scaled to 0": stop,
  "the new pod has not started": (fixture) =>
    fixture.patch(POD, { status: { phase: "Pending", conditions: [] } }),
  "the server is sealed": ({ servers }) =>
    Object.assign(servers["openbao-0"]!, {
      health: 503,
      isLeader: false,
      seal: { ...servers["openbao-0"]!.seal, sealed: true },
    }),
  "the cluster has finished the cutover by itself": () => undefined,
};

/**
 * A production server without a key Secret. It runs on Raft, and the journal ends with the entry "act" of
 * step stop.
 */
function interrupted(proof: object, later: Entries = []): GateFixture {
  const fixture = inProduction(openPolicy(standaloneFixture()), { fault: "there is no evidence" });
  const annotations = {
    ...valuesRecord(fluxRelease(fixture.kube.peek(RELEASE)!)),
    "openbao-raft-migration/paused": "me",
  };
  const values = { server: { ...raftValues(1).server, standalone: { enabled: false } } };
  fixture.patch(RELEASE, { metadata: { annotations }, spec: { suspend: true, values } }).kube.drop(SECRET);
  const server = Object.assign(fixture.servers["openbao-0"]!, { peers: [peer(0)], isLeader: true });
  Object.assign(server.seal, { storage_type: "raft", t: 2, n: 3, ...(proof === AUTO && { type: "static" }) });
  const ids = stepsForConfig(configOf()).map(({ id }) => id);
  const done = ids
    .slice(0, ids.indexOf("stop"))
    .map((id) => [id, "done", { store: "store", ...proof }] as const);
  return withJournal(fixture, [...done, ["stop", "act"], ...later]);
}

/** Returns the findings if they block the run, and otherwise an empty string. */
async function refusal(fixture: GateFixture, settings: object): Promise<string> {
  const files = {
    git: { checkout: MISSING_FILE, helmRelease: "release.yaml" },
    backup: { file: MISSING_FILE },
  };
  const { report } = await fixture.gate(configOf({ stage: "cutover", ...files, ...settings }));
  return blocks(report) ? `blocked: ${findingLines(report).join("\n")}` : "";
}

describe("the gate, when a colleague without a token, rehearsal evidence or files takes over during an outage,", () => {
  for (const [handover, [proof, key]] of Object.entries(HANDOVERS)) {
    for (const [state, reach] of Object.entries(STATES))
      it(`allows the cutover or a rollback with ${handover}, if ${state}`, async () => {
        const fixture = interrupted(proof);
        reach(fixture);
        for (const rollback of [false, "discard-writes", "keep-writes"])
          for (const token of Object.values(WITHOUT_TOKEN))
            assert.equal(await refusal(fixture, { rollback, ...key(), ...token() }), "");
      });

    it(`allows a rollback that has stopped the server to continue with ${handover}`, async () => {
      const fixture = interrupted(proof, [
        ["unseal-0", "done"],
        ["rollback-begin", "act"],
        ["rollback-stop", "act"],
      ]);
      stop(fixture);
      for (const rollback of ["discard-writes", "keep-writes"])
        assert.equal(await refusal(fixture, { rollback, ...key() }), "");
    });
  }

  it("suggests unsealing by key holders if the key file or the key Secret is missing", async () => {
    const fixture = interrupted(STORED);
    stop(fixture);
    assert.match(await refusal(fixture, { keyFile: MISSING_FILE }), /config rm .*keyFile.*\n.*unseal.people/);
    const text = await refusal(fixture, {});
    assert.match(text, /unseal.people/);
    assert.doesNotMatch(text, /tokenFile/);
  });

  it("refuses key shares of another key before a rollback stops the server", async () =>
    assert.match(
      await refusal(interrupted(STORED), { rollback: "discard-writes", ...sharesOf("aa".repeat(32)) }),
      /rollback-key/,
    ));

  it("asks for a token, and not for a key Secret, if the run goes beyond the end of the outage", async () => {
    for (const text of [
      await refusal(interrupted(AUTO, [["unseal-0", "done"]]), {}),
      await refusal(interrupted(AUTO), { stage: "verify" }),
    ]) {
      assert.match(text, /no token.*tokenFile/s);
      assert.doesNotMatch(text, /key-secret-present/);
    }
  });

  it("requires a waiver of the check rollback-shares for a rollback with key holders, but only while the server on Raft is unsealed", async () => {
    const fixture = interrupted(STORED, [["unseal-0", "done"]]);
    const settings = { rollback: "discard-writes", unseal: "people" };
    assert.match(await refusal(fixture, settings), /rollback-shares/);
    const waivers = [
      { check: "rollback-shares", reason: "The store was never rekeyed", expires: "2026-12-01" },
    ];
    assert.doesNotMatch(await refusal(fixture, { ...settings, waivers }), /blocked/);
    STATES["the server is sealed"]!(fixture);
    assert.doesNotMatch(await refusal(fixture, settings), /rollback-shares/);
  });

  it("blocks a run to a stage after the cutover, and says how to end the outage first", async () => {
    const fixture = interrupted(AUTO);
    stop(fixture);
    assert.match(await refusal(fixture, { stage: "verify" }), /end the outage first.*stage.cutover/s);
    assert.equal(await refusal(fixture, { stage: "cutover" }), "");
  });
});
