import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { inspect } from "node:util";
import { OpenBaoUnreachable, NoAnswer } from "../../../../components/openbao/openBaoClient.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { restore } from "../../../../components/steps/cutover/restore.ts";
import { encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan.ts";
import {
  base64,
  CLAIM,
  EmptyStoreFixture,
  THEIRS,
  keySecretOf,
} from "../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../../../support/fixtures/stepContext.ts";
import { packed, snapshotParts } from "../../../support/fixtures/snapshotFile.ts";
import { refuses } from "../../../support/refuses.ts";

const SEAL = "GET /v1/sys/seal-status";

const silent = () => new OpenBaoUnreachable("openbao-0: silent", { cause: new NoAnswer("late") });

describe("step restore", () => {
  let empty: EmptyStoreFixture;
  /** The output of every run in this `describe` block. */
  const told: string[] = [];
  beforeEach(async () => (empty = await new EmptyStoreFixture("restore").ready()));

  /**
   * Runs the step, and collects all its output: log lines, the result or error, and writes to the cluster.
   */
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

  /** Interrupts the run once, just before or just after this request to the server. */
  function dieAt(when: "before" | "after", request: string): void {
    let died = false;
    empty.server[when].push((name) => {
      if (name !== request || died) return;
      died = true;
      throw new Error("killed here");
    });
  }

  it("initialises once, restores the snapshot and unseals it with the stored key, without changing the key Secret (H1)", async () => {
    const before = empty.secretVersion;
    const { observed } = await run();
    assert.equal(observed["clusterId"], "source");
    assert.equal(empty.server.inits, 1);
    assert.equal(empty.wipes, 0);
    assert.equal(empty.secretVersion, before);
    assert.equal(empty.claim?.["state"], "kept");
  });

  it("records its claim to initialise the server before it sends the init request (F8, F51)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") assert.equal(empty.claim?.["state"], "calling");
    });
    await run();
  });

  it("finds nothing to do the second time", async () => {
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
    it(`restores the snapshot in the next run, and discards only its own temporary store, if it was interrupted ${when} ${request} (F1, F15)`, async () => {
      dieAt(when, request);
      await assert.rejects(run());
      assert.equal((await run()).observed["clusterId"], "source");
      assert.equal(empty.server.inits, inits);
      assert.equal(empty.wipes, inits - 1);
      // A store whose keys the step received is certainly its own, and is deleted. Keeping it would fill the
      // volume a little more with each attempt (F33).
      assert.equal(empty.aside.size, when === "after" && request === "PUT /v1/sys/init" ? 1 : 0);
    });
  }

  it("finishes with the stored key, and discards nothing, if the restore request fails after the server has restored the snapshot (F13, I21)", async () => {
    dieAt("after", "POST /v1/sys/storage/raft/snapshot-force");
    assert.equal((await run()).observed["clusterId"], "source");
    assert.equal(empty.wipes, 0);
  });

  it("unseals with the stored key in the next run, and discards nothing, if a run ended right after the restore (F13, I21)", async () => {
    empty.server.after.push((name) => {
      if (name === "POST /v1/sys/storage/raft/snapshot-force") empty.server.up = false;
    });
    await assert.rejects(run());
    assert.deepEqual([empty.server.store?.clusterId, empty.server.sealed], ["source", true]);
    empty.server.up = true;
    assert.equal((await run()).observed["clusterId"], "source");
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
  });

  it("finishes in the next run, and discards nothing, if the server went down right after the unseal with the stored key", async () => {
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

  describe("after a run that restored the store but did not record that in the journal,", () => {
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

    it("sends the unseal key again, and discards nothing, if the connection breaks during the unseal (F13, I21)", async () => {
      loseUnseals(2);
      assert.equal((await run()).observed["clusterId"], "source");
      assert.equal(empty.wipes, 0);
    });

    it("times out, and does not discard the store, if no unseal request reaches the server (F14)", async () => {
      loseUnseals(Infinity);
      await assert.rejects(run(), /waited .* for openbao-0 to be unsealed.*cut/);
      assert.equal(empty.wipes, 0);
    });

    it("refuses, and does not discard the store, if the stored key does not unseal it (F26)", async () => {
      empty.server.store = { ...empty.server.store!, key: "of-another-time" };
      await refuses(run(), "F26", /nothing was removed/);
      assert.equal(empty.wipes, 0);
    });
  });

  describe("after a run that stopped the server to discard a store with lost keys, and was then interrupted (F1),", () => {
    const SCALE = /statefulsets\/openbao\/scale$/;

    /**
     * Loses the keys of the first run, and interrupts the second run right after its first write to `path`.
     */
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
      [
        "starts the server, discards the store and restores the snapshot if the discarding had not begun",
        SCALE,
        1,
      ],
      [
        "finishes discarding the store before it starts the server if the store may be partly removed",
        /\/jobs$/,
        2,
      ],
    ] as const)
      it(when, async () => {
        await diesAfter(path);
        assert.equal((await run()).observed["clusterId"], "source");
        assert.equal(empty.wipes, wipes);
      });

    it("refuses, and discards nothing more, if somebody has started a server and initialised another store since", async () => {
      await diesAfter(/\/jobs$/);
      empty.statefulSet(1).statefulSet(0);
      empty.server.store = THEIRS;
      empty.kube.drop(CLAIM);
      await refuses(run(), "F57", /a setup Job of your own/);
      assert.equal(empty.wipes, 1);
    });
  });

  it("refuses instead of initialising twice if the reply to the init request is lost, and the next run starts with a new store (F15)", async () => {
    empty.server.after.push((name) => {
      if (name === "PUT /v1/sys/init" && empty.server.inits === 1) throw new OpenBaoUnreachable("cut");
    });
    await refuses(run(), "F15", /The next run sets that store aside/);
    assert.deepEqual([empty.server.inits, empty.wipes], [1, 0]);
    await run();
    assert.deepEqual([empty.server.inits, empty.wipes], [2, 1]);
  });

  it("refuses, and changes neither the store nor the key Secret, if another program has already initialised the server (F57)", async () => {
    empty.server.store = THEIRS;
    const keys = empty.secretVersion;
    await refuses(run(), "F57", /a setup Job of your own/);
    assert.equal(empty.wipes + empty.server.inits, 0);
    assert.equal(empty.secretVersion, keys, "the key Secret is as it was");
  });

  it("refuses, and discards nothing, if another program initialises the server between the step's check and its init request (F57)", async () => {
    empty.server.before.push((name) => {
      if (name === "PUT /v1/sys/init") empty.server.store = THEIRS;
    });
    await refuses(run(), "F57");
    await refuses(run(), "F57", /a setup Job of your own/);
    assert.equal(empty.wipes, 0);
    assert.equal(empty.server.inits, 0);
  });

  for (const sealed of [false, true])
    it(`refuses, and keeps the ${sealed ? "sealed" : "unsealed"} store that another program initialises while the snapshot is being read (F57)`, async () => {
      const keys = () => {
        empty.server.store ??= THEIRS;
        empty.server.sealed = sealed;
        return empty.context.keys();
      };
      await refuses(run({ keys }), "F57");
      assert.deepEqual([empty.server.store?.key, empty.wipes], ["theirs", 0]);
    });

  it("does not discard another program's unsealed store, even if an interrupted run had claimed the initialisation (F57)", async () => {
    empty.kube.put(CLAIM, { data: { state: "calling", holder: "dead", pod: "openbao-0" } });
    empty.server.store = THEIRS;
    empty.server.sealed = false;
    await refuses(run(), "F57", /not by this program/);
    assert.equal(empty.wipes, 0);
  });

  it("refuses before it sends the snapshot if somebody overwrites the key Secret during the init (F26)", async () => {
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

  it("refuses before it initialises the server if the snapshot file was replaced by another one (F64)", async () => {
    writeFileSync(empty.file, packed(snapshotParts()));
    await refuses(run(), "F85");
    assert.equal(empty.server.inits, 0);
  });

  it("refuses before it initialises the server if the stored key does not decrypt the snapshot (F29)", async () => {
    empty.kube.put(KEY_SECRET, keySecretOf("other-key-of-another-cluster", "t"));
    await refuses(run(), "F29");
    assert.equal(empty.server.inits, 0);
  });

  it("refuses if the old store was not moved aside (F19)", async () => {
    const bare = new EmptyStoreFixture("restore");
    await refuses(bare.run(restore), "F72");
    assert.equal(bare.server.inits, 0);
  });

  it("refuses if the StatefulSet has more than one replica, because two servers could be initialised at once (F51)", async () => {
    empty.statefulSet(3);
    await refuses(run(), "I35");
  });

  it("does not initialise the server if another run has just claimed the initialisation (F8, F51)", async () => {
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

  it("refuses to initialise again if the store that it had restored has disappeared (I2)", async () => {
    await run();
    empty.server.store = undefined;
    await refuses(run(), "F9");
    assert.equal(empty.server.inits, 1);
  });

  it("does not initialise the server if it loses its Lease just before the init request (F10)", async () => {
    const fence = {
      ...empty.context.lease,
      assertHeld: () =>
        empty.claim === undefined ? Promise.resolve() : Promise.reject(new Error("lost the Lease")),
    };
    await assert.rejects(run({ lease: fence }), /lost the Lease/);
    assert.equal(empty.server.inits, 0);
  });

  // Mocha runs this block after all the tests above.
  describe("in all its successful and failed test runs", () => {
    it("never writes a temporary key or token to a log, an error, the journal or the cluster (H1)", () => {
      const holding = (texts: string[]) => told.filter((one) => texts.some((text) => one.includes(text)));
      assert.notDeepEqual(holding(["made-1"]), [], "the temporary cluster's id is told");
      assert.deepEqual(holding(["made-key-", "made-token-"].flatMap(encodingsOf)), []);
    });
  });
});

describe("step restore, if the restored server does not answer for a while during its unseal,", () => {
  it("waits and succeeds, instead of concluding that the stored key is wrong (I3, F29)", async () => {
    const empty = await new EmptyStoreFixture("restore").ready();
    let given = 0;
    let quiet = 0;
    empty.server.after.push((name) => {
      // The second unseal request gives the stored key to the restored store. Its reply is lost, and the next
      // two status requests time out.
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
