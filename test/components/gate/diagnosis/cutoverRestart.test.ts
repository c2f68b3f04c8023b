import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { blocks, formatReport } from "../../../../components/gate/report.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import {
  configOf,
  LEASE,
  STATEFUL_SET,
  type GateFixture,
  NS,
} from "../../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";
import {
  UNTIL_RESTART,
  UNWATCHED,
  unwatchedCutover,
} from "../../../support/fixtures/cutover/unwatchedCutover.ts";
import { gateRow } from "../../../support/gate/gateRow.ts";

async function statusIn(fixture: GateFixture) {
  const status = await readStatus(configOf(), fixture.access, "prod");
  return { ...status, screen: statusLines(status).join(" ").replace(/\s+/g, " ") };
}

const SAYS = {
  terminating: /is being replaced.* needs no run/,
  missing: /is being replaced.* needs no run/,
  running: /is copying the data to Raft.* needs no run.* logs openbao-0 -c copy-to-raft/,
  failed: /has failed.* deleted none of your data.* logs openbao-0 -c copy-to-raft/,
  sealed: /is sealed.* npm run unseal -- prod.* exec -it openbao-0 -- bao operator unseal/,
  serving: /OpenBao is available\..* no run has recorded that/,
};

const LABELS = {
  terminating: "the old pod is terminating",
  missing: "there is no pod",
  running: "the new pod is copying the data",
  failed: "the copy in the new pod has failed",
  sealed: "the new pod is sealed",
  serving: "the new pod serves clients",
};

describe("a cutover whose run died during the server's restart", () => {
  for (const state of UNWATCHED) {
    it(`is shown by the status as interrupted, with how to continue or roll back, if ${LABELS[state]}`, async () => {
      const { screen, phase, clients, diagnosis } = await statusIn(unwatchedCutover(state));
      assert.deepEqual(
        [phase, clients.served, diagnosis.state],
        ["switching", ...(state === "serving" ? [true, "available"] : [false, "stopped"])],
      );
      assert.match(screen, SAYS[state]);
      assert.match(screen, /cutover INTERRUPTED.* To continue stage cutover.* keep every write/);
      assert.doesNotMatch(screen, /Pending|delete pod/);
    });

    it(`can be continued or rolled back without the gate blocking if ${LABELS[state]}`, async () => {
      for (const values of [
        { stage: "cutover" },
        { rollback: "keep-writes" },
        { rollback: "discard-writes" },
      ]) {
        const { report } = await unwatchedCutover(state).gate(configOf(values));
        assert.equal(blocks(report), false, formatReport(report));
      }
    });

    it(`gets a warning for a rollback that discards writes if ${LABELS[state]}, because an earlier pod may have served`, async () => {
      const row = await gateRow(unwatchedCutover(state), "rollback-loss", { rollback: "discard-writes" });
      assert.equal(row.outcome, "WARN");
    });
  }

  it("is diagnosed as a stopped server if the StatefulSet is scaled to 0", async () => {
    const fixture = unwatchedCutover("missing").patch(STATEFUL_SET, { spec: { replicas: 0 } });
    assert.equal((await statusIn(fixture)).diagnosis.cause, "the server is stopped");
  });

  it("is not said to finish without a run if the next pod would not copy the data, or cannot be created", async () => {
    const template = { spec: { initContainers: null } };
    const reverted = unwatchedCutover("missing").patch(STATEFUL_SET, { spec: { template } });
    const involvedObject = { kind: "StatefulSet", name: "openbao" };
    const refused = unwatchedCutover("missing").patch(`${NS}/events/one`, {
      type: "Warning",
      reason: "FailedCreate",
      involvedObject,
    });
    for (const fixture of [reverted, refused])
      assert.doesNotMatch((await statusIn(fixture)).screen, /needs no run/);
  });

  it("gets no advice to unseal once a rollback has begun to stop the server", async () => {
    const fixture = withJournal(unwatchedCutover("sealed"), [
      ...UNTIL_RESTART,
      ["rollback-begin", "act", { way: "keep-writes" }],
      ["rollback-stop", "act"],
    ]);
    assert.doesNotMatch((await statusIn(fixture)).screen, /run unseal|operator unseal/);
  });

  it("can be continued with stage verify while the pod is missing or sealed", async () => {
    for (const state of ["missing", "sealed"] as const) {
      const { report } = await unwatchedCutover(state).gate(configOf({ stage: "verify" }));
      assert.equal(blocks(report), false, formatReport(report));
    }
  });

  it("has a status that shows how to unseal, even before the dead run's Lease has expired", async () => {
    const fixture = unwatchedCutover("sealed");
    fixture.kube.put(LEASE, { spec: { holderIdentity: "ann@desk/7", renewTime: "2026-11-24T08:59:59Z" } });
    assert.match((await statusIn(fixture)).screen, /in progress.* If that run has died.* run unseal -- prod/);
  });
});
