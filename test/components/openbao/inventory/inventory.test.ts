import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { execFile } from "node:child_process";
import { compareInventory } from "../../../../components/openbao/inventory/compareInventory";
import { canonicalJson } from "../../../../components/openbao/inventory/digester";
import { takeInventory, withoutSelfMade } from "../../../../components/openbao/inventory/inventory";
import type { Inventory } from "../../../../components/openbao/inventory/entries";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao";
import { rejection } from "../../../support/refuses";

/** MiB of Node's heap; the whole program may take 512 MB. */
const HEAP = 256;

const hmacKey = Buffer.alloc(32, 1);

function take(bao: ModelOpenBao, key = hmacKey): Promise<Inventory> {
  return takeInventory(bao, "token", { hmacKey: key });
}

describe("takeInventory", () => {
  it("finds every entry, with the state of each version", async () => {
    const { entries } = await take(new ModelOpenBao(modelContent()));
    const found = entries.map(({ name, version }) => `${name}${version === undefined ? "" : `@${version}`}`);
    assert.deepEqual(found.filter((name) => !name.startsWith("sys/mounts/")).sort(), [
      "old/app/db",
      "old/top",
      "secret/app/api@1",
      "secret/app/db@3",
      "sys/policies/acl/default",
      "sys/policies/acl/root",
      "transit/keys/k1@2",
    ]);
    const db = entries.find((entry) => entry.name === "secret/app/db")!;
    assert.deepEqual(
      db.digests.map((digest) => digest.slice(0, 4).replace(/:[^:]*$/, "")),
      ["c", "1", "2", "3:l"],
    );
    assert.deepEqual(db.digests.slice(1, 3), ["1:x", "2:d"]);
  });

  // OpenBao 2.4 reports whole seconds, so a secret and its successor can have the same creation time.
  for (const [readAt, regressed] of [
    ["00:00:00", 0],
    ["00:00:01", 1],
  ] as const)
    it(`finds ${regressed} regressed if a secret of 00:00:00 is read at ${readAt}, and then has other content`, async () => {
      const bao = new ModelOpenBao(modelContent());
      const answer = bao.request.bind(bao);
      let serverTime = Date.parse(`2020-01-01T${readAt}Z`);
      bao.request = async (...call) => ({ ...(await answer(...call)), serverTime });
      const before = await take(bao);
      bao.content.kv2["app/api"] = { 1: { data: "other content" } };
      serverTime += 60_000;
      const found = compareInventory(before, await take(bao), { volatile: [], inUse: true });
      assert.deepEqual([found.regressed.length, found.changed.length], [regressed, 1 - regressed]);
    });

  it("only lists the secrets that were added since, and compares as if it had read them", async () => {
    const content = modelContent();
    const before = await take(new ModelOpenBao(content));
    content.kv1["added"] = { n: 2 };
    content.kv2["app/added"] = { 1: { data: { n: 3 } } };
    content.kv2["app/api"] = { 1: { data: { key: "damaged" } } };
    delete content.kv1["top"];
    const bao = new ModelOpenBao(content);
    const listed = await takeInventory(bao, "token", { hmacKey, before, addedByName: true });
    assert.deepEqual(
      bao.requests.filter((request) => request.includes("added")),
      [],
    );
    const read = await takeInventory(new ModelOpenBao(content), "token", { hmacKey, before });
    const comparison = compareInventory(before, listed, { volatile: [] });
    assert.deepEqual(comparison, compareInventory(before, read, { volatile: [] }));
    assert.deepEqual(
      [comparison.added.length, comparison.regressed.length, comparison.lost.length],
      [2, 1, 1],
    );
  });

  it("takes the server's word for a version that has expired by its clock, and not yet by this one (F60)", async () => {
    const deletion_time = new Date(Date.now() + 60_000).toISOString();
    const content = modelContent();
    content.kv2["app/api"] = { 1: { deletion_time } };
    const bao = new ModelOpenBao(content);
    const request = bao.request.bind(bao);
    bao.request = async (method, path, call) => {
      const reply = await request(method, path, call);
      if (!path.includes("secret/data/app/api")) return reply;
      return { status: 404, body: { data: { data: null, metadata: { deletion_time, destroyed: false } } } };
    };
    const { entries } = await take(bao);
    assert.equal(entries.find(({ name }) => name === "secret/app/api")!.digests[1], "1:d");
  });

  it("reads a version that has expired by this clock, and not yet by the server's (F60)", async () => {
    const content = modelContent();
    const deletion_time = new Date(Date.now() - 60_000).toISOString();
    content.kv2["app/api"] = { 1: { data: { key: "api-value" }, deletion_time } };
    const { entries } = await take(new ModelOpenBao(content));
    assert.match(entries.find(({ name }) => name === "secret/app/api")!.digests[1]!, /^1:l:/);
  });

  it("holds no value and no plain hash of one", async () => {
    const content = modelContent();
    const text = JSON.stringify(await take(new ModelOpenBao(content)));
    for (const value of ["kv1-value-of-app", "kv2-value", "api-value"]) {
      assert.equal(text.includes(value), false);
      for (const hashed of [value, canonicalJson({ a: value }), canonicalJson({ password: value })]) {
        const hash = createHash("sha256").update(hashed).digest();
        for (const form of ["hex", "base64", "base64url"] as const) {
          assert.equal(text.includes(hash.toString(form).slice(0, 16)), false);
        }
      }
    }
  });

  it("gives equal digests for equal content under one key, and others under another key", async () => {
    const first = await take(new ModelOpenBao(modelContent()));
    assert.equal((await take(new ModelOpenBao(modelContent()))).digest, first.digest);
    assert.notEqual((await take(new ModelOpenBao(modelContent()), Buffer.alloc(32, 2))).digest, first.digest);
  });

  it("gives equal values at two places unequal digests", async () => {
    const content = modelContent();
    content.kv1 = { a: { v: 1 }, b: { v: 1 } };
    const { entries } = await take(new ModelOpenBao(content));
    const [a, b] = ["old/a", "old/b"].map((name) => entries.find((entry) => entry.name === name)!.digests[0]);
    assert.notEqual(a, b);
  });

  it("only reads, but for one ciphertext of each transit key, and never a dynamic engine", async () => {
    const bao = new ModelOpenBao(modelContent());
    const inventory = await take(bao);
    const others = bao.requests.filter((one) => !/^(GET|LIST) /.test(one));
    assert.deepEqual(others, ["POST /v1/transit/datakey/wrapped/k1", "POST /v1/transit/decrypt/k1"]);
    assert.equal(
      bao.requests.some((one) => one.includes("/v1/cloud/")),
      false,
    );
    assert.deepEqual(inventory.notCompared, ["cloud/ (cloud)"]);
  });

  it("finds what the server keeps of its own, and nothing of that in a new store (I48)", async () => {
    const content = modelContent();
    const settings = async () =>
      (await take(new ModelOpenBao(content))).entries
        .filter(({ kind }) => kind === "setting")
        .map(({ name }) => name)
        .sort();
    const builtin = { name: "kv", type: "secret", builtin: true };
    content.more = {
      "GET sys/config/cors": { enabled: false },
      "GET sys/config/auditing/request-headers": { headers: {} },
      "GET sys/plugins/catalog": { detailed: [builtin] },
    };
    assert.deepEqual(await settings(), []);
    content.more = {
      "GET sys/config/cors": { enabled: true, allowed_origins: ["*"] },
      "GET sys/config/auditing/request-headers": { headers: { "X-Id": { hmac: false } } },
      "LIST sys/config/ui/headers/": { keys: ["X-Frame"] },
      "GET sys/config/ui/headers/X-Frame": { value: "DENY" },
      "GET sys/plugins/catalog": { detailed: [builtin, { name: "mine", type: "secret", builtin: false }] },
      "LIST sys/workflows/manage/": { keys: ["team/"] },
      "LIST sys/workflows/manage/team/": { keys: ["join"] },
      "GET sys/workflows/manage/team/join": { workflow: "{}" },
    };
    assert.deepEqual(await settings(), [
      "sys/config/auditing/request-headers/X-Id",
      "sys/config/cors",
      "sys/config/ui/headers/X-Frame",
      "sys/plugins/catalog/secret/mine",
      "sys/workflows/manage/team/join",
    ]);
  });

  it("does without a setting of the server that the token may not read, and says so", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("sys/config/cors", 403);
    assert.deepEqual((await take(bao)).notCompared, [
      "cloud/ (cloud)",
      "sys/config/cors (the token may not read it)",
    ]);
  });

  it("marks an entry that cannot be read, and goes on", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/top", 400);
    const { entries } = await take(bao);
    assert.deepEqual(entries.find((entry) => entry.name === "old/top")!.digests, ["u"]);
    assert.equal(
      entries.some((entry) => entry.name === "old/app/db"),
      true,
    );
  });

  it("reads the rest of a folder in which one entry's metadata is damaged (F23)", async () => {
    const bao = new ModelOpenBao(modelContent());
    // OpenBao reads the metadata of each entry for this listing, and fails it as a whole for one.
    bao.planted.set("secret/detailed-metadata/app/", 500).set("secret/metadata/app/db", 500);
    const { entries } = await take(bao);
    const found = entries.filter(({ kind }) => kind === "kv2").map(({ name, digests }) => [name, digests[0]]);
    const whole = (await take(new ModelOpenBao(modelContent()))).entries;
    const api = whole.find(({ name }) => name === "secret/app/api")!.digests[0];
    assert.deepEqual(
      new Map(found as [string, string][]),
      new Map([
        ["secret/app/api", api!],
        ["secret/app/db", "u"],
      ]),
    );
  });

  describe("while clients write (F23)", () => {
    /** Ten versions, which is all that KV v2 keeps; the client writes once the entry's metadata were read. */
    const meanwhile = async (
      write: (versions: ModelContent["kv2"][string], content: ModelContent) => void,
    ) => {
      const content = modelContent();
      const ten = Array.from({ length: 10 }, (_, n) => [n + 1, { data: { n } }] as const);
      content.kv2["app/api"] = Object.fromEntries(ten);
      const before = await takeInventory(new ModelOpenBao(content), "t", { hmacKey });
      const bao = new ModelOpenBao(content);
      const request = bao.request.bind(bao);
      let reads = 0;
      bao.request = async (method, path, call) => {
        const reply = await request(method, path, call);
        if (path === "/v1/secret/metadata/app/api" && reads++ === 0) write(content.kv2["app/api"]!, content);
        return reply;
      };
      const after = await takeInventory(bao, "t", { hmacKey });
      return { after, verdict: compareInventory(before, after, { volatile: [] }).verdict };
    };

    it("takes an eleventh version, with which the first goes, for a newer one and not for a loss", async () => {
      const { verdict } = await meanwhile((versions) => {
        versions[11] = { data: { n: 11 } };
        delete versions[1];
      });
      assert.equal(verdict, "equal");
    });

    it("leaves out an entry that goes, as one that was never there", async () => {
      const { after } = await meanwhile((_versions, { kv2 }) => delete kv2["app/api"]);
      assert.equal(
        after.entries.some(({ name }) => name === "secret/app/api"),
        false,
      );
    });
  });

  it("has the second factor of logins, which a reseed would drop otherwise (I48)", async () => {
    const bao = new ModelOpenBao(modelContent());
    const request = bao.request.bind(bao);
    const identity = { "identity/": { type: "identity", uuid: "u", accessor: "a" } };
    bao.request = (method, path, call) =>
      path === "/v1/sys/mounts"
        ? Promise.resolve({ status: 200, body: { data: identity } })
        : request(method, path, call);
    await take(bao);
    for (const what of ["method", "login-enforcement"])
      assert.ok(bao.requests.some((one) => one.startsWith(`LIST /v1/identity/mfa/${what}`)));
  });

  it("stops when the namespaces cannot be listed: all that lies in them would be left out (H2)", async () => {
    for (const status of [400, 500]) {
      const bao = new ModelOpenBao(modelContent());
      bao.planted.set("sys/namespaces", status);
      await assert.rejects(take(bao), new RegExp(`LIST sys/namespaces answered ${status}`));
    }
  });

  it("goes on where the server knows no namespaces", async () => {
    for (const status of [404, 405]) {
      const bao = new ModelOpenBao(modelContent());
      bao.planted.set("sys/namespaces", status);
      assert.ok((await take(bao)).entries.length > 0);
    }
  });

  it("stops when the token may not read something, and names no path of a secret", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/app/db", 403);
    const error = await rejection(take(bao));
    assert.match(error.message, /GET old\/\.\.\. answered 403.*token/);
    assert.ok(!error.message.includes("app/db"));
  });

  it("does not follow a listing that leads to itself", async () => {
    const content = modelContent();
    content.kv1 = { "/x": { v: 1 }, "a//b": { v: 2 } };
    const { entries } = await take(new ModelOpenBao(content));
    assert.deepEqual(entries.find((entry) => entry.name === "old//")?.digests, ["u"]);
    assert.deepEqual(entries.find((entry) => entry.name === "old/a//")?.digests, ["u"]);
  });

  it("refuses a short key", () =>
    assert.rejects(take(new ModelOpenBao(modelContent()), Buffer.alloc(8)), /8 bytes/));
});

describe("the inventories of 100,000 entries (bounded memory)", () => {
  it("are taken, stored and compared in a heap of 256 MiB", async () => {
    const words = [
      `--max-old-space-size=${HEAP}`,
      "--require",
      "./test/support/loadTypeScript.cjs",
      "test/components/openbao/inventory/largeInventory.ts",
    ];
    const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: PROJECT_ROOT });
    const { equal, verdict, peakMiB } = JSON.parse(stdout) as Record<string, number | string>;
    assert.ok(Number(equal) > 100_000, stdout);
    assert.equal(verdict, "equal");
    assert.ok(Number(peakMiB) < 512, `${peakMiB} MiB at most`);
  }).timeout(180_000);
});

describe("the inventory of a copy", () => {
  it("lacks the default OIDC key of a child namespace, which a server makes in one of them at each start", () => {
    const names = ["identity/oidc/key/default", "a/identity/oidc/key/own", "a/b/identity/oidc/key/default"];
    const entries = names.map((name) => ({ id: name, name, kind: "identity", mount: "", digests: [] }));
    const kept = withoutSelfMade({ entries } as unknown as Parameters<typeof withoutSelfMade>[0]).entries;
    assert.deepEqual(
      kept.map(({ name }) => name),
      names.slice(0, 2),
    );
  });
});

describe("a copy that has the metadata of deleted secrets without their versions", () => {
  it("is read to its end, however many they are", async () => {
    const model = new ModelOpenBao(modelContent());
    model.content.kv2 = Object.fromEntries(Array.from({ length: 150 }, (_, n) => [n, { 1: { data: n } }]));
    const answer = model.request.bind(model);
    model.request = (method, path, call) =>
      path.includes("/data/")
        ? Promise.resolve({ status: 500, body: { errors: ["could not find version data"] } })
        : answer(method, path, call);
    const { entries } = await takeInventory(model, "token", { hmacKey: Buffer.alloc(32) });
    assert.equal(entries.filter(({ digests }) => digests.includes("1:u")).length, 150);
  });
});
