import assert from "node:assert/strict";
import {
  compareInventory,
  type Comparison,
} from "../../../../components/openbao/inventory/compareInventory.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";

const hmacKey = Buffer.alloc(32, 1);

async function takeOf(change: (content: ModelContent) => void = () => undefined): Promise<Inventory> {
  const content = modelContent();
  change(content);
  return takeInventory(new ModelOpenBao(content), "token", { hmacKey });
}

async function compared(
  change: (content: ModelContent) => void,
  volatile: string[] = [],
): Promise<Comparison> {
  return compareInventory(await takeOf(), await takeOf(change), { volatile });
}

describe("compareInventory", () => {
  it("finds no difference between equal stores", async () => {
    const result = await compared(() => undefined);
    assert.equal(result.verdict, "equal");
    assert.equal(result.sameDigest, true);
    assert.equal(result.equal, result.counts.entries.before);
  });

  it("fails if an item is lost", async () => {
    const result = await compared((content) => delete content.kv1["top"]);
    assert.deepEqual([result.verdict, result.lost.length, result.sameDigest], ["failed", 1, false]);
  });

  it("excuses a missing policy that has expired, but fails for a missing policy that has not", async () => {
    const passing = (until: number) => (content: ModelContent) => {
      content.policies["short"] = "path {}";
      content.more = {
        "GET sys/policies/acl/short": {
          name: "short",
          policy: "path {}",
          expiration: new Date(until).toISOString(),
        },
      };
    };
    const [now, hour] = [Date.now(), 3_600_000];
    const after = await takeOf();
    const over = compareInventory(await takeOf(passing(now - hour)), after, { volatile: [] });
    assert.deepEqual([over.verdict, over.excused.length, over.sameDigest], ["equal", 1, true]);
    const lost = compareInventory(await takeOf(passing(now + hour)), after, { volatile: [] });
    assert.deepEqual([lost.verdict, lost.lost.length], ["failed", 1]);
  });

  it("lists added items but still passes with the same digest, because a server creates items when it starts", async () => {
    const result = await compared((content) => (content.kv1["new"] = { a: "b" }));
    assert.deepEqual([result.verdict, result.added.length, result.sameDigest], ["equal", 1, true]);
  });

  it("fails if a KV v2 secret's current version number has gone back", async () => {
    const result = await compared((content) => delete content.kv2["app/db"]![3]);
    assert.deepEqual([result.verdict, result.regressed[0]?.why], ["failed", "version went back from 3 to 2"]);
  });

  it("reports a version whose content has changed, and a destroyed version that is back, as damaged", async () => {
    const other = await compared((content) => (content.kv2["app/db"]![3] = { data: { a: "other" } }));
    assert.equal(other.regressed[0]?.why, "version 3 has different content");
    const back = await compared((content) => (content.kv2["app/db"]![1] = { data: { a: "old" } }));
    assert.equal(back.regressed[0]?.why, "version 1 was destroyed and is back");
  });

  it("fails if a mount has the same path but another uuid", async () => {
    const result = await compared((content) => (content.mountUuid = "uuid-2"));
    assert.deepEqual([result.verdict, result.regressed.length], ["failed", 4]);
  });

  it("passes if a client has written a newer version, even if the version limit has pushed out the oldest one", async () => {
    const newer = await compared((content) => (content.kv2["app/api"]![2] = { data: { key: "new" } }));
    assert.deepEqual([newer.verdict, newer.newer.length], ["equal", 1]);
    const trimmed = await compared((content) => {
      content.kv2["app/db"] = { 3: { data: { a: "kv2-value" } }, 4: { data: {} } };
    });
    assert.deepEqual([trimmed.verdict, trimmed.newer.length], ["equal", 1]);
  });

  it("reports a secret as damaged if a version in the middle is missing", async () => {
    const result = await compared((content) => {
      delete content.kv2["app/db"]![2];
      content.kv2["app/db"]![4] = { data: {} };
    });
    assert.equal(result.regressed[0]?.why, "version 2 is gone");
  });

  it("only warns about a changed KV v1 secret, which has no version to show that it is newer", async () => {
    const result = await compared((content) => (content.kv1["top"] = { n: 2 }));
    assert.deepEqual([result.verdict, result.changed.length], ["warn", 1]);
  });

  it("excuses a lost item under a volatile prefix, and leaves it out of the digests", async () => {
    const result = await compared((content) => delete content.kv1["top"], ["old/"]);
    assert.deepEqual([result.verdict, result.excused.length, result.sameDigest], ["equal", 1, true]);
  });

  it("applies a volatile prefix to that path and everything below it, but not to a name that merely begins with it (F23)", async () => {
    const lose = (content: ModelContent) => delete content.kv1["top"];
    assert.equal((await compared(lose, ["old/top"])).verdict, "equal");
    assert.equal((await compared(lose, ["old"])).verdict, "equal");
    assert.equal((await compared(lose, ["old/to"])).verdict, "failed");
  });

  it("counts a transit key as changed if its oldest versions were retired, and as damaged if its newest version is gone (F23)", async () => {
    const closing = (from: number) => (content: ModelContent) => (content.closedBelow = from);
    assert.deepEqual(
      (await compared(closing(2))).changed.map(({ why }) => why),
      ["settings differ"],
    );
    const taken = await compared((content) => (content.transit["k1"] = 1));
    assert.equal(taken.regressed[0]?.why, "version went back from 2 to 1");
  });

  it("fails if an item has become unreadable, but only warns if it was unreadable before, too", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/top", 400);
    const broken = await takeInventory(bao, "token", { hmacKey });
    assert.equal(compareInventory(await takeOf(), broken, { volatile: [] }).verdict, "failed");
    const both = compareInventory(broken, broken, { volatile: [] });
    assert.deepEqual([both.verdict, both.notCompared.entries.length], ["warn", 1]);
  });

  it("reports no loss, and lists the mount as not compared, if a folder could not be listed before but can be now (F23)", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/app/", 500);
    const before = await takeInventory(bao, "token", { hmacKey });
    const result = compareInventory(before, await takeOf(), { volatile: [] });
    assert.deepEqual([result.lost, result.regressed, result.added.length], [[], [], 1]);
    assert.ok(result.notCompared.mounts.includes("old/ (LIST answered 500)"));
  });

  it("fails if all tokens are gone, and warns if all leases are gone (F23)", async () => {
    assert.equal((await compared((content) => (content.tokens = []))).verdict, "failed");
    assert.equal((await compared((content) => (content.leases = []))).verdict, "warn");
    assert.equal((await compared((content) => (content.tokens = ["c"]))).verdict, "equal");
  });

  it("fails or warns if only a small share of the tokens or leases is left (F23)", async () => {
    const taken = await takeOf();
    const verdict = (before: [number, number], after: [number, number], volatile: string[] = []) => {
      const [then, now] = [before, after].map(([tokens, leases]) => ({
        ...taken,
        counts: { tokens, leases: { "a/": leases } },
      }));
      return compareInventory(then!, now!, { volatile }).verdict;
    };
    assert.equal(verdict([5000, 900], [1, 900]), "failed");
    assert.equal(verdict([5000, 900], [1, 900], ["auth/token"]), "warn");
    assert.equal(verdict([5000, 900], [0, 900], ["auth/token"]), "failed");
    assert.equal(verdict([5000, 900], [500, 900]), "warn");
    assert.equal(verdict([5000, 900], [5000, 1]), "warn");
    assert.equal(verdict([5000, 900], [1000, 100]), "equal");
  });

  it("attributes changes of identity groups and aliases to clients' logins, but not changes of entities (F23)", async () => {
    const taken = await takeOf();
    const names = ["team/identity/group/id/g", "identity/entity-alias/id/a", "identity/entity/id/e"];
    const of = (digest: string) => ({
      ...taken,
      entries: names.map((name) => ({
        id: name,
        kind: "identity" as const,
        mount: "identity/",
        name,
        digests: [`c:${digest}`],
      })),
    });
    const { changed } = compareInventory(of("before"), of("after"), { volatile: [] });
    assert.deepEqual(
      changed.map(({ byClients }) => byClients),
      [true, true, false],
    );
  });

  it("refuses two inventories whose digests were made with different keys", async () => {
    const other = await takeInventory(new ModelOpenBao(modelContent()), "t", {
      hmacKey: Buffer.alloc(32, 9),
    });
    assert.throws(
      () => compareInventory(other, { ...other, keyId: "x" }, { volatile: [] }),
      /different keys/,
    );
  });

  it("includes no item's name in its result", async () => {
    const [before, after] = [await takeOf(), await takeOf((content) => delete content.kv1["top"])];
    assert.equal(
      JSON.stringify(compareInventory(before, after, { volatile: [] })).includes("old/top"),
      false,
    );
  });
});
