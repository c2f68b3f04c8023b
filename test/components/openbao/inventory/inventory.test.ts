import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { execFile } from "node:child_process";
import { compareInventory } from "../../../../components/openbao/inventory/compareInventory.ts";
import { canonicalJson } from "../../../../components/openbao/inventory/digester.ts";
import { takeInventory, withoutSelfMade } from "../../../../components/openbao/inventory/inventory.ts";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";
import { rejection } from "../../../support/refuses.ts";
import { TokenRefused } from "../../../../components/openbao/inventory/inventoryReader.ts";

/** The limit of Node's heap in MiB. The whole program may use 512 MB. */
const HEAP = 256;

const hmacKey = Buffer.alloc(32, 1);

function take(bao: ModelOpenBao, key = hmacKey): Promise<Inventory> {
  return takeInventory(bao, "token", { hmacKey: key });
}

describe("takeInventory", () => {
  it("finds every item, and records whether each KV v2 version is live, deleted or destroyed", async () => {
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
    it(`makes a version whose content later differs count as ${regressed ? "damaged if it was read a second after" : "changed, and not as damaged, if it was read in the second of"} the secret's creation`, async () => {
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

  it("lists secrets that were added since the earlier inventory without reading them, and the comparison gives the same result", async () => {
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

  it("records a version as deleted if it has expired by the server's clock, but not yet by this machine's (F60)", async () => {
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

  it("reads a version that has expired by this machine's clock, but not yet by the server's (F60)", async () => {
    const content = modelContent();
    const deletion_time = new Date(Date.now() - 60_000).toISOString();
    content.kv2["app/api"] = { 1: { data: { key: "api-value" }, deletion_time } };
    const { entries } = await take(new ModelOpenBao(content));
    assert.match(entries.find(({ name }) => name === "secret/app/api")!.digests[1]!, /^1:l:/);
  });

  it("stores neither a secret's value nor an unkeyed hash of it", async () => {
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

  it("gives equal content the same digest with the same HMAC key, and a different digest with another key", async () => {
    const first = await take(new ModelOpenBao(modelContent()));
    assert.equal((await take(new ModelOpenBao(modelContent()))).digest, first.digest);
    assert.notEqual((await take(new ModelOpenBao(modelContent()), Buffer.alloc(32, 2))).digest, first.digest);
  });

  it("gives equal values at two different paths different digests", async () => {
    const content = modelContent();
    content.kv1 = { a: { v: 1 }, b: { v: 1 } };
    const { entries } = await take(new ModelOpenBao(content));
    const [a, b] = ["old/a", "old/b"].map((name) => entries.find((entry) => entry.name === name)!.digests[0]);
    assert.notEqual(a, b);
  });

  it("only reads, except to create and decrypt one ciphertext per transit key, and never calls a dynamic secrets engine", async () => {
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

  it("includes the server's own settings, such as CORS, headers and plugins, but none that have their defaults (I48)", async () => {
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
      "GET sys/workflows/manage/": { keys: ["team/join"] },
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

  it("fails for a server setting if the token may not read it", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("sys/config/cors", 403);
    await assert.rejects(take(bao), TokenRefused);
  });

  it("marks an item that cannot be read as unreadable, and continues", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/top", 400);
    const { entries } = await take(bao);
    assert.deepEqual(entries.find((entry) => entry.name === "old/top")!.digests, ["u"]);
    assert.equal(
      entries.some((entry) => entry.name === "old/app/db"),
      true,
    );
  });

  it("reads the rest of a folder in which one secret's metadata is damaged (F23)", async () => {
    const bao = new ModelOpenBao(modelContent());
    // OpenBao reads every secret's metadata for this listing, and fails the whole listing if one is damaged.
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

  describe("while clients write (F23),", () => {
    /**
     * The secret has ten versions, which is all that KV v2 keeps. The client writes right after its metadata
     * was read.
     */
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

    it("sees no loss if a client writes an eleventh version, which removes the first", async () => {
      const { verdict } = await meanwhile((versions) => {
        versions[11] = { data: { n: 11 } };
        delete versions[1];
      });
      assert.equal(verdict, "equal");
    });

    it("leaves out a secret that is deleted after its metadata was read", async () => {
      const { after } = await meanwhile((_versions, { kv2 }) => delete kv2["app/api"]);
      assert.equal(
        after.entries.some(({ name }) => name === "secret/app/api"),
        false,
      );
    });
  });

  it("lists the login MFA methods and enforcements, which a reseed would otherwise lose unnoticed (I48)", async () => {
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

  it("fails if the namespaces cannot be listed, because all their content would be left out (H2)", async () => {
    for (const status of [400, 500]) {
      const bao = new ModelOpenBao(modelContent());
      bao.planted.set("sys/namespaces", status);
      await assert.rejects(take(bao), new RegExp(`LIST sys/namespaces answered ${status}`));
    }
  });

  it("continues if the server does not support namespaces", async () => {
    for (const status of [404, 405]) {
      const bao = new ModelOpenBao(modelContent());
      bao.planted.set("sys/namespaces", status);
      assert.ok((await take(bao)).entries.length > 0);
    }
  });

  it("fails if the token may not read a secret, without naming the secret's path", async () => {
    const bao = new ModelOpenBao(modelContent());
    bao.planted.set("old/app/db", 403);
    const error = await rejection(take(bao));
    assert.match(error.message, /GET old\/\.\.\. answered 403.*token/);
    assert.ok(!error.message.includes("app/db"));
  });

  it("marks a folder with an empty name as unreadable, instead of listing it endlessly", async () => {
    const content = modelContent();
    content.kv1 = { "/x": { v: 1 }, "a//b": { v: 2 } };
    const { entries } = await take(new ModelOpenBao(content));
    assert.deepEqual(entries.find((entry) => entry.name === "old//")?.digests, ["u"]);
    assert.deepEqual(entries.find((entry) => entry.name === "old/a//")?.digests, ["u"]);
  });

  it("refuses an HMAC key that is too short", () =>
    assert.rejects(take(new ModelOpenBao(modelContent()), Buffer.alloc(8)), /8 bytes/));
});

describe("two inventories of 100,000 items", () => {
  it("are taken, stored and compared in a heap of 256 MiB", async () => {
    const words = [`--max-old-space-size=${HEAP}`, "test/components/openbao/inventory/largeInventory.ts"];
    const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: PROJECT_ROOT });
    const { equal, verdict, peakMiB } = JSON.parse(stdout) as Record<string, number | string>;
    assert.ok(Number(equal) > 100_000, stdout);
    assert.equal(verdict, "equal");
    assert.ok(Number(peakMiB) < 512, `${peakMiB} MiB at most`);
  }).timeout(180_000);
});

describe("the inventory of a copy", () => {
  it("leaves out the default OIDC key of a child namespace, which a server may create at any start", () => {
    const names = ["identity/oidc/key/default", "a/identity/oidc/key/own", "a/b/identity/oidc/key/default"];
    const entries = names.map((name) => ({ id: name, name, kind: "identity", mount: "", digests: [] }));
    const kept = withoutSelfMade({ entries } as unknown as Parameters<typeof withoutSelfMade>[0]).entries;
    assert.deepEqual(
      kept.map(({ name }) => name),
      names.slice(0, 2),
    );
  });
});

describe("the inventory of a copy that has the metadata of deleted secrets without their versions", () => {
  it("marks each such version as unreadable and finishes, even with 150 of them", async () => {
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
