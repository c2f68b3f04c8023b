import assert from "node:assert/strict";
import { mock } from "node:test";
import { Journal, JOURNAL_NAME, readJournal, isEntryOf } from "../../../components/cluster/journal.ts";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import { programVersion } from "../../../components/config/programVersion.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { recordsOf } from "../../../components/cluster/stepRecords.ts";
import { resultOf } from "../../../components/run/state/readState.ts";

const MAPS = "/api/v1/namespaces/openbao/configmaps";
const PATH = `${MAPS}/${JOURNAL_NAME}`;
const journalOf = (kube: FakeKube, holder = "ann") => new Journal(kube, "openbao", holder);

describe("the journal", () => {
  let kube: FakeKube;
  beforeEach(() => (kube = new FakeKube()));

  it("returns a step's newest \"done\" entry, typed so that only that step's fields compile", async () => {
    const journal = journalOf(kube);
    await journal.append({ step: "stop", beat: "done", observed: { replicas: 1 } });
    await journal.append({ step: "stop", beat: "done", observed: { replicas: 0 } });
    await journal.append({ step: "stop", beat: "act", observed: { node: "a" } });
    const entries = await journal.entries();
    assert.equal(recordsOf(entries).step("stop").result?.observed.replicas, 0);
    // @ts-expect-error a field of another step
    assert.equal(recordsOf(entries).step("stop").result?.observed.opener, undefined);
    // @ts-expect-error no such step
    assert.equal(recordsOf(entries).step("stopp").result, undefined);
  });

  it("caches what it has read only for the configured time", async () => {
    await journalOf(kube).append({ step: "first", beat: "act", observed: {} });
    const journal = new Journal(kube, "openbao", "ann", undefined, 60_000);
    await journal.append({ step: "own", beat: "act", observed: {} });
    kube.drop(PATH);
    assert.equal((await journal.entries()).length, 2);
    const later = Date.now() + 60_000;
    const clock = mock.method(Date, "now", () => later);
    assert.deepEqual(await journal.entries().finally(() => clock.mock.restore()), []);
  });

  it("does not cache the response of a read that began before its own last write", async () => {
    await journalOf(kube).append({ step: "first", beat: "act", observed: {} });
    const journal = new Journal(kube, "openbao", "ann", undefined, 60_000);
    const old = kube.peek(PATH);
    let answer = (): void => undefined;
    mock.method(kube, "find", () => new Promise((resolve) => (answer = () => resolve(old))), { times: 1 });
    const slow = journal.entries();
    await journal.append({ step: "own", beat: "act", observed: {} });
    answer();
    await slow;
    assert.equal((await journal.entries()).length, 2);
  });

  it("keeps every entry if two runs write at the same time", async () => {
    await journalOf(kube).append({ step: "first", beat: "act", observed: {} });
    const [ann, bob] = [journalOf(kube), journalOf(kube, "bob")];
    await Promise.all(
      [ann, bob].flatMap((journal, who) =>
        Array.from({ length: 20 }, (_, n) =>
          journal.append({ step: `step-${who}-${n}`, beat: "done", observed: { n } }),
        ),
      ),
    );
    assert.equal((await readJournal(kube, "openbao")).length, 41);
  });

  it("keeps both first entries if two runs create it at the same time", async () => {
    await Promise.all(
      ["ann", "bob"].map((holder) =>
        journalOf(kube, holder).append({ step: holder, beat: "act", observed: {} }),
      ),
    );
    assert.deepEqual((await readJournal(kube, "openbao")).map(({ step }) => step).sort(), ["ann", "bob"]);
  });

  it('records the holder and time of an entry, and returns a step\'s newest "done" entry despite a later failure', async () => {
    const journal = journalOf(new FakeKube());
    for (const n of [1, 2]) await journal.append({ step: "carry", beat: "done", observed: { n } });
    await journal.append({ step: "carry", beat: "failed", observed: { n: 3 } });
    const done = await resultOf({ journal }, "carry");
    assert.deepEqual([done?.holder, done?.observed], ["ann", { n: 2 }]);
    assert.ok(Math.abs(Date.now() - Date.parse(done?.time ?? "")) < 60_000);
    assert.equal(await resultOf({ journal }, "flip"), undefined);
  });

  it("records the program's version, and can append to older entries that have no version", async () => {
    const old = { time: "2026-01-01T00:00:00.000Z", holder: "bob", step: "stop", beat: "done", observed: {} };
    const data = { "2026-01-01T000000.000Z.0.stop.done": JSON.stringify(old) };
    kube.put(PATH, { metadata: { name: JOURNAL_NAME }, data });
    await journalOf(kube).append({ step: "carry", beat: "done", observed: {} });
    const [first, second] = await readJournal(kube, "openbao");
    assert.deepEqual([first, second?.programVersion], [old, programVersion()]);
  });

  it("keeps entries in the order of writing, even after an entry from a machine whose clock is ahead (F60)", async () => {
    const ahead = { time: new Date(Date.now() + 240_000).toISOString(), holder: "ahead" };
    const entry = { ...ahead, step: "final-snapshot", beat: "done", observed: { n: 1 } };
    const key = `${ahead.time.replace(/:/g, "")}.0.final-snapshot.done`;
    kube.put(PATH, { metadata: { name: JOURNAL_NAME }, data: { [key]: JSON.stringify(entry) } });
    const journal = journalOf(kube);
    for (const n of [2, 3]) await journal.append({ step: "final-snapshot", beat: "done", observed: { n } });
    assert.deepEqual(
      (await journal.entries()).map(({ observed }) => observed),
      [{ n: 1 }, { n: 2 }, { n: 3 }],
    );
  });

  it("skips malformed entries, and is empty if its ConfigMap does not exist", async () => {
    assert.deepEqual(await readJournal(kube, "openbao"), []);
    await journalOf(kube).append({ step: "carry", beat: "done", observed: {} });
    await kube.mergePatch(PATH, { data: { zz: "{not json", yy: '{"step":1}', xx: "null" } });
    assert.deepEqual(
      (await readJournal(kube, "openbao")).map(({ step }) => step),
      ["carry"],
    );
  });

  it("stays below a ConfigMap's size limit, however much a step writes and however often it fails", async () => {
    const journal = journalOf(kube);
    await journal.append({ step: "stop", beat: "done", observed: { kept: true } });
    await journal.append({ step: "resume", beat: "refused", observed: { pausedAgain: true } });
    for (let n = 0; n < 120; n++) {
      await journal.append({
        step: "carry",
        beat: "failed",
        observed: { why: `${n} ${"x".repeat(100_000)}` },
      });
    }
    const data = kube.peek<{ data: Record<string, string> }>(PATH)?.data ?? {};
    const bytes = Object.entries(data).reduce((sum, [key, value]) => sum + key.length + value.length, 0);
    assert.ok(bytes < 900_000, `${bytes} bytes`);
    // Entries on which steps depend are never dropped. Among the failures, the newest are kept.
    assert.deepEqual((await resultOf({ journal }, "stop"))?.observed, { kept: true });
    const refused = (await journal.entries()).find(({ beat }) => beat === "refused");
    assert.deepEqual(refused?.observed, { pausedAgain: true });
    const newest = (await journal.entries()).findLast(isEntryOf("carry"));
    assert.match(String(newest?.observed.why), /^119 x+/);
  });

  it("retries a write if the connection drops, so that a step does not fail for that during an outage (F13)", async () => {
    const journal = journalOf(kube);
    await journal.append({ step: "first", beat: "done", observed: {} });
    let calls = 0;
    kube.answer("mergePatch", PATH, () => {
      if (++calls === 1) throw new KubeError("socket hang up", 0, "NoAnswer");
      return undefined;
    });
    await journal.append({ step: "flip", beat: "done", observed: {} });
    assert.equal((await readJournal(kube, "openbao")).length, 2);
  });

  it("fails if the API server forbids the write, instead of treating the journal as missing", async () => {
    kube.answer("mergePatch", PATH, () => {
      throw new KubeError("no", 403, "Forbidden");
    });
    await assert.rejects(journalOf(kube).append({ step: "a", beat: "act", observed: {} }), /no/);
    assert.equal(kube.peek(PATH), undefined);
  });
});

describe("the journal after a rollback (F68)", () => {
  it("no longer counts a step as done that was done before the rollback", async () => {
    const fixture = await new StepFixture("x").done("carry");
    await fixture.done("rollback-resume");
    assert.equal(await resultOf(fixture.context, "carry"), undefined);
    await fixture.done("carry");
    assert.notEqual(await resultOf(fixture.context, "carry"), undefined);
  });

  it("still counts earlier steps as done while the rollback has not finished", async () => {
    const fixture = await new StepFixture("x").done("carry");
    await fixture.wrote("rollback-resume", "act");
    assert.notEqual(await resultOf(fixture.context, "carry"), undefined);
  });
});
