import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { blocks, formatReport } from "../../../../components/gate/report.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import { unwatchedCutover } from "../../../support/fixtures/cutover/unwatchedCutover.ts";
import { configOf, NS, standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { auditFailure, COMPLETE, STARTING } from "../../../support/fixtures/setupLogs.ts";

const POD = `${NS}/pods/openbao-0`;
const LOG = `${POD}/log`;
const RUNNING = { status: { containerStatuses: [{ name: "openbao", state: { running: {} } }] } };

async function statusIn(fixture: GateFixture) {
  const status = await readStatus(configOf(), fixture.access, "prod");
  return { ...status, screen: statusLines(status).join(" ").replace(/\s+/g, " ") };
}

/** @param recent the last seconds of the log. The older part of the log shows a failed setup. */
function afterCutover(recent: string, health = 429): GateFixture {
  const fixture = unwatchedCutover("serving").patch(POD, RUNNING);
  Object.assign(fixture.servers["openbao-0"]!, { health, isLeader: health === 200 });
  fixture.kube.answer(
    "text",
    LOG,
    (_path, { sinceSeconds }) => (sinceSeconds ? "" : auditFailure()) + recent,
  );
  return fixture;
}

function sealedOnFiles(log: string): GateFixture {
  const fixture = standaloneFixture();
  Object.assign(fixture.servers["openbao-0"]!, { health: 503 }).seal["sealed"] = true;
  fixture.patch(POD, RUNNING).kube.answer("text", LOG, () => log);
  return fixture;
}

describe("the diagnosis of a server whose post-unseal setup fails", () => {
  it("shows the cause from the log, the remedy, and how to continue the cutover", async () => {
    const { screen } = await statusIn(afterCutover(auditFailure()));
    assert.match(
      screen,
      /NOT available.* openbao-0 cannot become active.* unable to open .* exec openbao-0 -- sh -c .* \/openbao\/trail .* To continue stage cutover/,
    );
    assert.doesNotMatch(screen, /is starting on Raft/);
  });

  it("keeps its remedy on the screen during a run", async () => {
    const status = await statusIn(afterCutover(auditFailure()));
    assert.match(statusLines({ ...status, run: { holder: "ada" } }).join(" "), /mkdir/);
  });

  it("blocks neither stage cutover nor a rollback", async () => {
    for (const values of [{ stage: "cutover" }, { rollback: "keep-writes" }]) {
      const fixture = afterCutover(auditFailure());
      const { report } = await fixture.gate(configOf(values));
      assert.equal(blocks(report), false, formatReport(report));
    }
  });

  it("ignores an old failure in the log if the server is now starting or active", async () => {
    for (const [health, cause] of [
      [429, /is starting on Raft/],
      [200, /is the active node/],
    ] as const)
      assert.match((await statusIn(afterCutover(STARTING, health))).diagnosis.cause, cause);
  });

  it("says on file storage that the server has sealed itself, and prints the command unseal after the remedy", async () => {
    const { screen, diagnosis } = await statusIn(sealedOnFiles(auditFailure()));
    assert.equal(diagnosis.state, "sealed");
    assert.match(screen, /sealed itself again.* mkdir .* npm run unseal/);
  });

  it("reports only a sealed server if a later setup has succeeded", async () => {
    const { diagnosis } = await statusIn(sealedOnFiles(auditFailure() + STARTING + COMPLETE));
    assert.equal(diagnosis.cause, "openbao-0 is sealed");
  });
});
