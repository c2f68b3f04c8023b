import assert from "node:assert/strict";
import { loadInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";
import {
  assertReadyToKeepWrites,
  tryAndCompare,
  tryStoppedStore,
} from "../../../../components/steps/rollback/rollbackTrial.ts";
import { modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { trialJobs } from "../../../support/fakes/trialJobs.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { VotersFixture } from "../../../support/fixtures/votersFixture.ts";

describe("the last check before a rollback that keeps the writes stops the servers (hazard F67)", () => {
  it("refuses if a follower has become a voter again", async () => {
    const { fixture } = new VotersFixture("openbao-0");
    await fixture.done("rollback-one-voter", { voters: 1 });
    await assert.rejects(
      assertReadyToKeepWrites(fixture.with({ rollbackMode: "keep-writes" })),
      /not the only voter.*Nothing was stopped/,
    );
  });
});

describe("the trial of the rollback of a large store", () => {
  async function largeStore() {
    const fixture = await new StepFixture("rollback-trial").rendered("file").provenKey();
    await fixture.done("file-copy", {
      entries: 10_020,
      bytes: 1000,
      source: { type: "pebbledb", folder: "" },
    });
    const content = () => ({
      ...modelContent(),
      kv1: Object.fromEntries(Array.from({ length: 10_000 }, (_, n) => [`many/${n}`, { n }])),
    });
    const [raft, old] = [content(), content()];
    const { copy, ends, jobs } = trialJobs(fixture, (_job, start) => (start === 1 ? raft : old));
    ends.log = () => `${[1, 2, 3].map((n) => `@start ${n}\n@open ${n}\n`).join("")}@result 0 {}`;
    const context = (input = {}) => ({
      ...fixture.with(input),
      bao: (pod: string) => (pod === "trial" ? copy() : fixture.context.bao(pod)),
    });
    const run = (input = {}) =>
      tryAndCompare(context(input), { quiet: [], size: { entries: 10_020, bytes: 1000 }, node: "node-a" });
    const runStopped = () => tryStoppedStore(context(), "node-a");
    const readValues = async () =>
      (await loadInventory(storeOf(fixture.kube), "rollback"))!.entries.filter(
        ({ kind, digests }) => kind === "kv1" && digests.length > 0,
      ).length;
    return { fixture, old, jobs, run, runStopped, readValues };
  }

  it("reads the values of only a sample, and leaves the others for the comparison after the outage", async () => {
    const { fixture, run, readValues } = await largeStore();
    assert.equal((await run()).sampled, true);
    assert.equal(await readValues(), 100);
    assert.match(fixture.said.join(), /9,900 items that were only checked to exist.*read after the outage/);
  });

  it("still refuses a secret that is missing from the lists, and a mount whose values differ", async () => {
    const { old, run } = await largeStore();
    delete old.kv1["many/7"];
    await refuses(run(), "F23", /had 1 item missing or different/);
    old.kv1 = Object.fromEntries([...Object.keys(old.kv1), "many/7"].map((name) => [name, { n: -1 }]));
    await refuses(run(), "F23", /had 100 items missing or different/);
  });

  it("takes no sample of a stopped store, whose trial runs in the outage", async () => {
    const { fixture, runStopped } = await largeStore();
    await runStopped();
    assert.equal((await resultOf(fixture.context, "rollback-trial"))?.observed.sampled, false);
  });

  it("keeps its temporary files in memory with 100,000 secrets", async () => {
    const { fixture, jobs, runStopped } = await largeStore();
    await fixture.done("rollback-trial", { entries: 180_000, bytes: 100_000_000 });
    await runStopped();
    assert.match(JSON.stringify(jobs[0]!.spec?.template.spec?.volumes), /"Memory"/);
  });

  it("reads every value with inventory.strict", async () => {
    const { run, readValues } = await largeStore();
    await run({ strict: true });
    assert.equal(await readValues(), 10_000);
  });
});
