import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { Inventory } from "../../../../components/openbao/inventory/entries";
import { compareCopy, saveProvedSnapshot } from "../../../../components/steps/verify/snapshotDrill";
import { oneNode, StepFixture } from "../../../support/fixtures/stepContext";
import { refuses } from "../../../support/refuses";
import { tempFolder } from "../../../support/tempFolder";

/** Name -> content; a name that begins with "auth/" is a setting, any other a secret. */
function inventory(content: Record<string, string>): Inventory {
  const entries = Object.entries(content).map(([name, digest]) => ({
    id: name,
    name,
    mount: "",
    kind: name.startsWith("auth/") ? ("auth-item" as const) : ("kv1" as const),
    digests: [`c:${digest}`],
  }));
  const counts = { tokens: 1, leases: {} };
  return { entries, counts, keyId: "k", takenAt: "", notCompared: [], vanished: 0 } as unknown as Inventory;
}

describe("the drill's comparison (hazard F28)", () => {
  const LIVE = { "kv/a": "1", "kv/b": "1", "auth/c": "1" };
  const compared = (copy: Record<string, string>, after: Record<string, string> = LIVE) =>
    compareCopy(
      new StepFixture("snapshot-drill").context,
      { before: inventory(LIVE), copy: inventory(copy), after: () => Promise.resolve(inventory(after)) },
      { volatile: [] },
    );

  it("counts what is equal", async () =>
    assert.deepEqual(await compared(LIVE), { equal: 3, notCompared: 0 }));
  it("refuses a secret with another value", () =>
    refuses(compared({ ...LIVE, "kv/a": "2" }), "F28", /1 entry /));
  it("refuses a missing secret, and a missing setting", () =>
    refuses(compared({ "kv/a": "1" }), "F28", /2 entries/));

  it("does not hold against the snapshot what clients wrote or deleted meanwhile", async () =>
    assert.deepEqual(await compared({ "kv/a": "2", "auth/c": "1" }, { "kv/a": "3", "auth/c": "1" }), {
      equal: 1,
      notCompared: 2,
    }));

  it("only counts a setting that a shut-in server shows differently", async () =>
    assert.deepEqual(await compared({ ...LIVE, "auth/c": "2" }), { equal: 2, notCompared: 1 }));
});

describe("a snapshot is refused with nothing written", () => {
  const folder = tempFolder("drill");
  const saved = (fixture: StepFixture) => saveProvedSnapshot(fixture.with({ file: join(folder, "a.snap") }));
  afterEach(() => assert.deepEqual(readdirSync(folder), []));

  it("of file storage (hazard H2)", () =>
    refuses(saved(new StepFixture("snapshot-drill")), "H2", /backup\.file/));

  it("for a token without the right (hazard F27)", () => {
    const fixture = oneNode("snapshot-drill");
    fixture.servers["openbao-0"]!.capabilities = { "sys/storage/raft/snapshot": ["deny"] };
    return refuses(saved(fixture), "F27", /path "sys\/storage\/raft\/snapshot"/);
  });
});
