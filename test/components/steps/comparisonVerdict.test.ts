import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { takeInventory } from "../../../components/openbao/inventory/inventory.ts";
import {
  inventoryKey,
  loadInventory,
  saveInventory,
} from "../../../components/openbao/inventory/inventoryStore.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { compareCutover } from "../../../components/steps/cutover/compareCutover.ts";
import { cutoverInventory } from "../../../components/steps/cutover/cutoverInventory.ts";
import { served } from "../../support/fakes/comparing.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../support/fakes/modelOpenBao.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { printed } from "../../support/printed.ts";
import { refuses } from "../../support/refuses.ts";
import { storeOf } from "../../support/fixtures/inventoryAccess.ts";

const secrets = (count: number, prefix = "s") =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`${prefix}${n}`, { n }]));
const POLICY = "GET sys/policies/acl/shop";

/** A server on Raft after a verified copy, with an inventory from before the stop. */
async function migrated(count = 40) {
  const fixture = new StepFixture("compare-cutover").onRaft();
  await fixture.done("carry", { entries: 100 });
  const content = { ...modelContent(), kv1: secrets(count) } as ModelContent;
  Object.assign(content.policies, { shop: "", preview: "" });
  content.kv2["preview"] = { 1: { data: "a" }, 2: { data: "b" } };
  content.tokens = Object.keys(secrets(count));
  content.more = {
    [POLICY]: { policy: "text", version: 1, modified: "monday" },
    "GET sys/auth": { "people/": { type: "userpass" } },
    "GET sys/audit": { "file/": { type: "file" } },
  };
  const model = new ModelOpenBao(content);
  const hmacKey = await inventoryKey(fixture.kube, "openbao");
  const before = await takeInventory(model, "token", { hmacKey });
  for (const label of ["backup", "cutover"]) await saveInventory(storeOf(fixture.kube), label, before);
  const context = (input: Partial<AnyContext["input"]> = {}) => ({
    ...fixture.with(input),
    bao: served(fixture.context, model),
  });
  const compare = (input?: Partial<AnyContext["input"]>) => compareCutover.act(context(input));
  return { fixture, content, model, before, hmacKey, context, compare };
}

function rewritePolicy(content: ModelContent): void {
  content.more![POLICY] = { policy: "text", version: 2, modified: "friday" };
}

function useAsClientsDo(content: ModelContent): void {
  delete content.kv1["s0"];
  delete content.policies["preview"];
  Object.assign(content.kv1, { s1: { n: "rotated" }, new: { n: 0 } });
  content.policies["default"] = "edited";
  content.kv2["preview"] = { 1: { data: "created again" } };
  content.created = { preview: "2021-01-01T00:00:00Z" };
  content.tokens = ["the program's"];
  rewritePolicy(content);
}

describe("the comparison with a server that is in use (F23)", () => {
  it("counts the items that clients deleted, changed and added, and lists none of them", async () => {
    const { fixture, content, compare } = await migrated();
    useAsClientsDo(content);
    const { lost, regressed } = await compare();
    assert.deepEqual([lost, regressed], [0, 0]);
    assert.match(
      fixture.said.at(-1)!,
      /^Compared \d+ items: 2 deleted, 3 changed, 1 added while OpenBao was in use\.$/,
    );
    assert.ok(!fixture.said.some((line) => /^(added|changed|deleted|lost):/.test(line)));
  });

  const LOSSES: Record<string, [(content: ModelContent, model: ModelOpenBao) => unknown, RegExp]> = {
    "an emptied mount": [
      (content) => (content.kv1 = { new: {} }),
      /a mount had 40 KV secrets, and now has 1/,
    ],
    "vanished mounts": [(content) => (content.more!["GET sys/mounts"] = {}), /a mount is missing/],
    "a replaced mount": [(content) => (content.mountUuid = "other"), /a different mount at the same path/],
    "a missing auth method": [(content) => (content.more!["GET sys/auth"] = {}), /an auth method is missing/],
    "a missing audit device": [
      (content) => (content.more!["GET sys/audit"] = {}),
      /an audit device is missing/,
    ],
    "a missing transit key": [(content) => (content.transit = {}), /a transit key is missing/],
    "a transit key with different key material": [
      (content) => (content.transitMaterial = "other"),
      /no longer decrypts/,
    ],
    "an altered version of a secret": [
      (content) => (content.kv2["app/api"] = { 1: { data: "x" } }),
      /version 1 has different content/,
    ],
    "a secret whose version went back": [
      (content) => delete content.kv2["app/db"]![3],
      /version went back from 3 to 2/,
    ],
    "an unreadable secret": [(_content, model) => model.planted.set("old/s5", 400), /unreadable after/],
    "a listing that fails": [(_content, model) => model.planted.set("old/", 400), /can no longer be listed/],
  };
  for (const [what, [inject, message]] of Object.entries(LOSSES))
    it(`refuses ${what} even while clients delete items, until the user accepts the printed ids`, async () => {
      const { content, model, compare } = await migrated();
      useAsClientsDo(content);
      inject(content, model);
      const refused = compare({ accepted: ["earlier1"] });
      await refuses(refused, "F23", message);
      const text = printed(await refused.catch((error: unknown) => error));
      assert.doesNotMatch(text, /old\/|app\/|people|accepted\[0\]/);
      const accepted = [...text.matchAll(/accepted\[\d+\]'?[ =]([-\w]{8})/g)].map(([, id]) => id!);
      assert.ok(Number((await compare({ accepted })).excused) > 0);
    });

  for (const [had, has, stops] of [
    [4, 0, false],
    [5, 0, true],
    [10, 1, false],
    [11, 1, true],
    [40, 21, false],
    [40, 20, true],
  ] as const)
    it(`${stops ? "refuses" : "passes"} if ${has} of a mount's ${had} secrets are left`, async () => {
      const { content, compare } = await migrated(had);
      content.kv1 = secrets(has);
      if (stops) await refuses(compare(), "F23", /a mount had/);
      else assert.equal((await compare()).deleted, had - has);
    });

  it("refuses if all of 100 tokens are gone", async () => {
    const { content, compare } = await migrated(100);
    content.tokens = ["the program's"];
    await refuses(compare(), "F23", /lists only one token/);
  });

  it("passes if short-lived secrets have all been replaced by others", async () => {
    const { content, compare } = await migrated();
    content.kv1 = secrets(30, "later");
    const { deleted, added } = await compare();
    assert.deepEqual([deleted, added], [40, 30]);
  });

  it("passes if a mount that is configured as volatile was emptied, and does not count additions as differences", async () => {
    const { content, compare } = await migrated();
    content.kv1 = secrets(2, "later");
    const { excused, added } = await compare({ volatile: ["old"] });
    assert.deepEqual([excused, added], [40, 2]);
  });

  it("still judges the rest of a mount in which one folder can never be listed", async () => {
    const { content, model, context, compare } = await migrated();
    content.kv1["bad/one"] = {};
    model.planted.set("old/bad/", 400);
    await cutoverInventory.act(context());
    delete content.kv1["s0"];
    assert.equal((await compare()).deleted, 1);
    content.kv1 = { "bad/one": {} };
    await refuses(compare(), "F23", /a mount had 40 /);
  });

  it("still detects lost secrets in a mount that could not be listed before the stop, and says what was not compared", async () => {
    const { fixture, content, model, context, compare } = await migrated(300);
    model.planted.set("old/", 500);
    await cutoverInventory.act(context());
    assert.match(fixture.said.at(-1)!, /^Not compared.*LIST answered 500/);
    assert.equal((await compare()).entriesNotCompared, 300);
    model.planted.clear();
    assert.ok(Number((await compare()).byNameOnly) >= 300);
    content.kv1 = {};
    await refuses(compare(), "F23", /a mount had 300 KV secrets, and now has 0/);
  });
});

describe("a strict comparison (F23)", () => {
  for (const [why, input] of [
    ["inventory.strict", { strict: true }],
    ["a migration method without a verified copy", { method: MIGRATION_METHODS.restore }],
  ] as const)
    it(`refuses a single deleted secret with ${why}, but accepts a policy that was rewritten with the same text`, async () => {
      const { content, compare } = await migrated();
      rewritePolicy(content);
      assert.equal((await compare(input)).sameDigest, true);
      delete content.kv1["s0"];
      await refuses(compare(input), "F23", /found 1 item lost/);
    });

  it("finds no difference against an inventory that was saved in the older format 1", async () => {
    const { fixture, model, before, hmacKey, compare } = await migrated();
    const old = await takeInventory(model, "token", { hmacKey, before: { ...before, format: undefined } });
    await saveInventory(storeOf(fixture.kube), "cutover", old);
    assert.ok(!("format" in (await loadInventory(storeOf(fixture.kube), "cutover"))!));
    assert.notEqual(old.digest, before.digest);
    assert.equal((await compare({ strict: true })).sameDigest, true);
  });
});
