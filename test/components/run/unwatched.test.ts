import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runIdentity } from "../../../components/cluster/lease.ts";
import { until } from "../../../components/run/until.ts";
import { refuseUnwatchedOutage, WATCHER_FILE, whileWatched } from "../../../components/run/unwatched.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const CLOSED = /the terminal of this run was closed/;
const yes = () => Promise.resolve(true);

describe("a run whose terminal has closed", () => {
  keepEnvironment(WATCHER_FILE);
  let file: string;
  beforeEach(() => void (file = process.env[WATCHER_FILE] = join(tempFolder("watcher"), "file")));

  it("begins no step outside an outage", async () => {
    for (const step of ["file-copy", "pause", "stop", "restart-nodes", "rollback-begin", "rollback-stop"])
      await assert.rejects(
        whileWatched(new StepFixture(step).context, () => assert.fail(step)),
        CLOSED,
      );
  });

  it("finishes a cutover or a rollback that has stopped the server", async () => {
    for (const step of ["unseal-0", "reseed-jobs", "passed-cutover", "rollback-swap", "rollback-set-aside-2"])
      assert.ok(await whileWatched(new StepFixture(step).context, yes));
  });

  it("may still roll back a cutover that has failed during the outage", async () => {
    assert.ok(await whileWatched((await new StepFixture("rollback-begin").done("stop")).context, yes));
    await refuseUnwatchedOutage(() => Promise.resolve(false));
  });

  it("does not stop an available server, also if the stage command was killed instead", async () => {
    await assert.rejects(refuseUnwatchedOutage(yes), CLOSED);
    writeFileSync(file, runIdentity(process.pid));
    await refuseUnwatchedOutage(yes);
    writeFileSync(file, runIdentity(process.pid).replace(/\/\d+-/, "/99999999-"));
    await assert.rejects(refuseUnwatchedOutage(yes), CLOSED);
  });

  it("stops waiting for key holders in a trial, so that it does not keep the stack locked", async () => {
    writeFileSync(file, runIdentity(process.pid));
    const wait = () => (rmSync(file), until("key shares", 20, () => Promise.resolve({ seen: "none" })));
    await assert.rejects(whileWatched(new StepFixture("trial").context, wait), CLOSED);
  });

  for (const [title, step, observed, end, isOutage] of [
    ["step stop has refused", "stop", {}, ["stop", "refused", "F24"], false],
    [
      "step stop has prepared the copy in the pod and then refused",
      "stop",
      { copiesInPod: true },
      ["stop", "refused", "F24"],
      true,
    ],
    ["step stop has failed", "stop", {}, ["stop", "failed", "F24"], true],
    ["step rollback-stop has refused", "rollback-stop", {}, ["rollback-stop", "refused", "F24"], false],
    [
      "step rollback-stop has refused because somebody ended the pause",
      "rollback-stop",
      {},
      ["rollback-stop", "refused", "F53"],
      true,
    ],
    ["a cancelled rollback", "rollback-stop", {}, ["follower-1", "act", ""], false],
  ] as const)
    it(`${isOutage ? "continues, because OpenBao may be down," : "ends, because OpenBao is not down,"} after ${title}`, async () => {
      const { context } = new StepFixture("rollback-begin");
      await context.journal.append({ step, beat: "act", observed });
      await context.journal.append({ step: end[0], beat: end[1], observed: { why: `no [${end[2]}]` } });
      assert.equal(await whileWatched(context, yes).catch(() => false), isOutage);
    });
});
