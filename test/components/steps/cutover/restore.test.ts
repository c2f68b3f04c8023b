import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { inspect } from "node:util";
import { OpenBaoUnreachable, NoAnswer } from "../../../../components/openbao/openBaoClient";
import { runPhases } from "../../../../components/steps/runStep";
import type { AnyContext } from "../../../../components/run/step";
import { restore } from "../../../../components/steps/cutover/restore";
import { encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  THEIRS,
  keySecretOf,
} from "../../../support/fixtures/emptyStoreFixture";
import { KEY_SECRET } from "../../../support/fixtures/stepContext";
import { packed, snapshotParts } from "../../../support/fixtures/snapshotFile";
import { refuses } from "../../../support/refuses";

const SEAL = "GET /v1/sys/seal-status";

const silent = () => new OpenBaoUnreachable("openbao-0: silent", { cause: new NoAnswer("late") });

describe("step restore", () => {
  let empty: EmptyStoreFixture;
  /** By the runs of all tests. */
  const told: string[] = [];
  beforeEach(async () => (empty = await new EmptyStoreFixture("restore").ready()));

  /** Runs the step, and keeps all that it tells anybody: log lines, result or error, and writes to the cluster. */
  async function run(other: Partial<AnyContext> = {}) {
    try {
      const result = await runPhases(restore, { ...empty.context, ...other });
      told.push(JSON.stringify(result));
      return result;
    } catch (error) {
      told.push(inspect(error));
      throw error;
    } finally {
      told.push(...empty.said, ...empty.kube.writes.map((write) => JSON.stringify(write)));
    }
  }

  /** Dies at the first request or reply that fits, as a lost runner would. */
  function dieAt(when: "before" | "after", request: string): void {
    let died = false;
    empty.server[when].push((name) => {
      if (name !== request || died) return;
      died = true;
      throw new Error("killed here");
    });
  }

  it("ends with the snapshot's cluster, opened by the stored key, after one init; the key Secret was only read (H1)", async () => {
    const before = empty.secretVersion;
    const { observed } = await run();
    assert.equal(observed["clusterId"], "source");
    assert.equal(empty.server.inits, 1);
    assert.equal(empty.wipes, 0);
    assert.equal(empty.secretVersion, before);
    assert.equal(empty.claim?.["state"], "kept");
  });

  it("claims before it calls init (F8, F51)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") assert.equal(empty.claim?.["state"], "calling");
    });
    await run();
  });

  it("finds itself done when it runs again", async () => {
    await run();
    assert.equal((await run()).result, "already-done");
    assert.equal(empty.server.inits, 1);
  });

  for (const [when, request, inits] of [
    ["before", "PUT /v1/sys/init", 1],
    ["after", "PUT /v1/sys/init", 2],
    ["before", "PUT /v1/sys/unseal", 2],
    ["after", "PUT /v1/sys/unseal", 2],
    ["before", "POST /v1/sys/storage/raft/snapshot-force", 2],
  ] as const) {
    it(`died ${when} ${request}: the next run empties only its own store, and ends equal (F1, F15)`, async () => {
      dieAt(when, request);
      await assert.rejects(run());
      assert.equal((await run()).observed["clusterId"], "source");
      assert.equal(empty.server.inits, inits);
      assert.equal(empty.wipes, inits - 1);
      // One whose keys it was given is nobody else's, and would fill the volume with each try (F33).
      assert.equal(empty.aside.size, when === "after" && request === "PUT /v1/sys/init" ? 1 : 0);
    });
  }

  it("died after the restore: the next run gives the stored key, and takes nothing away (F13, I21)", async () => {
    dieAt("after", "POST /v1/sys/storage/raft/snapshot-force");
    assert.equal((await run()).observed["clusterId"], "source");
    assert.equal(empty.wipes, 0);
  });

  it("died right after the unseal with the stored key: nothing was removed", async () => {
    let unseals = 0;
    empty.server.after.push((name) => {
      if (name === "PUT /v1/sys/unseal" && ++unseals === 2) {
        empty.server.up = false;
        throw new OpenBaoUnreachable("cut");
      }
    });
    await assert.rejects(run());
    empty.server.up = true;
    assert.equal((await run()).observed["clusterId"], "source");
    assert.equal(empty.wipes, 0);
  });

  describe("once clients write to the restored store, and the journal was not told of its end", () => {
    beforeEach(async () => {
      const journal = Object.create(empty.context.journal) as typeof empty.context.journal;
      journal.append = (entry) =>
        entry.beat === "done"
          ? Promise.reject(new Error("killed here"))
          : empty.context.journal.append(entry);
      await assert.rejects(run({ journal }), /killed here/);
      assert.equal(empty.claim?.["state"], "kept");
      empty.server.restart();
    });

    function loseUnseals(most: number): void {
      let lost = 0;
      empty.server.before.push((name) => {
        if (name === "PUT /v1/sys/unseal" && ++lost <= most) throw new OpenBaoUnreachable("cut");
      });
    }

    it("a key that is lost on its way takes nothing away: it is given again (F13, I21)", async () => {
      loseUnseals(2);
      assert.equal((await run()).observed["clusterId"], "source");
      assert.equal(empty.wipes, 0);
    });

    it("a server that cannot be unsealed is waited for, and never emptied (F14)", async () => {
      loseUnseals(Infinity);
      await assert.rejects(run(), /waited .* for openbao-0 to be unsealed.*cut/);
      assert.equal(empty.wipes, 0);
    });

    it("a store that the stored key does not open is refused, and never emptied (F26)", async () => {
      empty.server.store = { ...empty.server.store!, key: "of-another-time" };
      await refuses(run(), "F26", /nothing was removed/);
      assert.equal(empty.wipes, 0);
    });
  });

  describe("died while the store of a lost init was taken away, so that nothing starts the server (F1)", () => {
    const SCALE = /statefulsets\/openbao\/scale$/;

    /** The second run dies right after its first write to `path`. */
    async function diesAfter(path: RegExp): Promise<void> {
      dieAt("after", "PUT /v1/sys/init");
      await assert.rejects(run());
      let died = false;
      empty.kube.onWrite((write) => {
        if (died || !path.test(write.path)) return;
        died = true;
        throw new Error("killed here");
      });
      await assert.rejects(run(), /killed here/);
      assert.equal(empty.server.up, false);
    }

    for (const [when, path, wipes] of [
      ["before it was touched: it is looked at again", SCALE, 1],
      ["when it may be half there: the rest goes before a server starts on it", /\/jobs$/, 2],
    ] as const)
      it(when, async () => {
        await diesAfter(path);
        assert.equal((await run()).observed["clusterId"], "source");
        assert.equal(empty.wipes, wipes);
      });

    it("and somebody has started and stopped a server since: nothing goes without a look at it", async () => {
      await diesAfter(/\/jobs$/);
      empty.statefulSet(1).statefulSet(0);
      empty.server.store = THEIRS;
      empty.kube.drop(CLAIM);
      await refuses(run(), "F57", /a setup Job of your own/);
      assert.equal(empty.wipes, 1);
    });
  });

  it("a lost reply of init is no second init in the same run: it holds, and the next run makes the store anew (F15)", async () => {
    empty.server.after.push((name) => {
      if (name === "PUT /v1/sys/init" && empty.server.inits === 1) throw new OpenBaoUnreachable("cut");
    });
    await refuses(run(), "F15", /The next run sets that store aside/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
  });

  it("a vault-config Job initialises the empty server first: refused, nothing was removed (F57)", async () => {
    empty.server.store = THEIRS;
    const keys = empty.secretVersion;
    await refuses(run(), "F57", /a setup Job of your own/);
    assert.equal(empty.wipes + empty.server.inits, 0);
    assert.equal(empty.secretVersion, keys, "the key Secret is as it was");
  });

  it("a Job initialises it between our look and our call: no second init (F57)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") empty.server.store = THEIRS;
    });
    await refuses(run(), "F57");
    await refuses(run(), "F57", /a setup Job of your own/);
    assert.equal(empty.wipes, 0);
    assert.equal(empty.server.inits, 0);
  });

  for (const sealed of [false, true])
    it(`a Job initialises it while the snapshot is read, ${sealed ? "sealed" : "unsealed"}: neither taken for the restored store nor away (F57)`, async () => {
      const keys = () => {
        empty.server.store ??= THEIRS;
        empty.server.sealed = sealed;
        return empty.context.keys();
      };
      await refuses(run({ keys }), "F57");
      assert.deepEqual([empty.server.store?.key, empty.wipes], ["theirs", 0]);
    });

  it("a stranger's unsealed store is never emptied, though an old claim is there (F57)", async () => {
    empty.kube.put(CLAIM, { data: { state: "calling", holder: "dead", pod: "openbao-0" } });
    empty.server.store = THEIRS;
    empty.server.sealed = false;
    await refuses(run(), "F57", /not by this program/);
    assert.equal(empty.wipes, 0);
  });

  it("the key Secret is written over while the store is empty: it stops before the restore (F26)", async () => {
    empty.server.after.push((name) => {
      if (name === "PUT /v1/sys/init")
        empty.kube.put(KEY_SECRET, {
          ...empty.kube.peek(KEY_SECRET),
          data: { "unseal-key": base64("theirs"), "root-token": base64("theirs") },
        });
    });
    await refuses(run(), "F26");
    assert.equal(empty.server.requests.includes("POST /v1/sys/storage/raft/snapshot-force"), false);
  });

  it("another file lies under the snapshot's name: refused before the init (F64)", async () => {
    writeFileSync(empty.file, packed(snapshotParts()));
    await refuses(run(), "F85");
    assert.equal(empty.server.inits, 0);
  });

  it("the stored key does not open the snapshot: refused before the init (F29)", async () => {
    empty.kube.put(KEY_SECRET, keySecretOf("other-key-of-another-cluster", "t"));
    await refuses(run(), "F29");
    assert.equal(empty.server.inits, 0);
  });

  it("the old store was not set aside: refused (F19)", async () => {
    const bare = new EmptyStoreFixture("restore");
    await refuses(bare.run(restore), "F72");
    assert.equal(bare.server.inits, 0);
  });

  it("more than one replica is asked for: an init could meet another's (F51)", async () => {
    empty.statefulSet(3);
    await refuses(run(), "I35");
  });

  it("another run took the claim meanwhile: no init by this one (F8, F51)", async () => {
    empty.kube.answer("create", /configmaps$/, (_path, _query, body) => {
      if ((body as { metadata?: { name?: string } }).metadata?.name !== "openbao-raft-migration-init")
        return undefined;
      if (empty.claim === undefined)
        empty.kube.put(CLAIM, { data: { state: "calling", holder: "other", pod: "openbao-0" } });
      return undefined;
    });
    await refuses(run(), "F9");
    assert.equal(empty.server.inits, 0);
  });

  it("a store that was restored and is lost since is not made anew in silence (I2)", async () => {
    await run();
    empty.server.store = undefined;
    await refuses(run(), "F9");
    assert.equal(empty.server.inits, 1);
  });

  it("the Lease is lost before the init call: no init (F10)", async () => {
    const fence = {
      ...empty.context.lease,
      assertHeld: () =>
        empty.claim === undefined ? Promise.resolve() : Promise.reject(new Error("lost the Lease")),
    };
    await assert.rejects(run({ lease: fence }), /lost the Lease/);
    assert.equal(empty.server.inits, 0);
  });

  // Mocha runs it after all of the above.
  describe("in every run above, however it ended", () => {
    it("told no temporary key or token to a log, an error, the journal or the cluster (H1)", () => {
      const holding = (texts: string[]) => told.filter((one) => texts.some((text) => one.includes(text)));
      assert.notDeepEqual(holding(["made-1"]), [], "the temporary cluster's id is told");
      assert.deepEqual(holding(["made-key-", "made-token-"].flatMap(encodingsOf)), []);
    });
  });
});

describe("a store that is being opened", () => {
  it("is not taken for one that the stored key does not open (I3, F29)", async () => {
    const empty = await new EmptyStoreFixture("restore").ready();
    let given = 0;
    let quiet = 0;
    empty.server.after.push((name) => {
      // The second key is the stored one, given to the restored store: its reply is lost, and silence follows.
      if (name !== "PUT /v1/sys/unseal" || ++given !== 2) return;
      quiet = 2;
      throw silent();
    });
    empty.server.before.push((name) => {
      if (name === SEAL && quiet > 0 && quiet-- > 0) throw silent();
    });
    assert.equal((await empty.run(restore)).observed["clusterId"], "source");
    assert.deepEqual([empty.wipes, quiet], [0, 0]);
    assert.ok(given >= 2);
  });
});
