import assert from "node:assert/strict";
import { rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import type { V1Job } from "@kubernetes/client-node";
import { resetNewStore } from "../../../components/server/emptyStore.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { setAside } from "../../../components/steps/cutover/setAside.ts";
import { EmptyStoreFixture } from "../../support/fixtures/emptyStoreFixture.ts";
import { podOfJob } from "../../support/fakes/jobsEnd.ts";
import { JobScript } from "../../support/jobScripts/jobScript.ts";
import { refuses } from "../../support/refuses.ts";
import { needs } from "../../support/needs.ts";

const OLD = ".openbao-raft-migration/old-raft";
const FRESH = ".openbao-raft-migration/fresh";
const NO_BAO = "exit 1";
const THIS = { MIGRATION: "this-migration" };

needs("Linux").describe("setOldRaftAside.sh", () => {
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("setOldRaftAside.sh", {}, THIS);
    script.put("vault.db", "the store");
    script.put("raft/raft.db", "the log");
    script.put("node-id", "old");
  });

  it("moves the whole Raft store aside, and leaves the file storage unchanged", () => {
    const run = script.succeeds(NO_BAO);
    assert.equal(run.result["moved"], 3);
    assert.equal(script.read(`${OLD}/vault.db`), "the store");
    assert.equal(script.read(`${OLD}/raft/raft.db`), "the log");
    assert.equal(script.has("vault.db") || script.has("raft") || script.has("node-id"), false);
    assert.equal(script.read("core/_keyring"), '{"Value":"a2V5"}');
  });

  it("reports a size above 2 GiB correctly, although %d in busybox's awk overflows there (hazard F33)", () => {
    truncateSync(join(script.data, "raft/raft.db"), 3 * 1024 ** 3);
    const run = script.run(NO_BAO);
    assert.equal(run.result["bytes"], 3 * 1024 ** 3 + "the store".length + "old".length, run.output);
  });

  it("leaves the new store in place when it runs again (hazard F1)", () => {
    script.run(NO_BAO);
    script.put("vault.db", "fresh");
    script.succeeds(NO_BAO);
    assert.equal(script.read("vault.db"), "fresh");
    assert.equal(script.read(`${OLD}/vault.db`), "the store");
  });

  for (const mark of ["", "another-migration 3\n"]) {
    it(`fails and moves nothing if the marker file names ${mark === "" ? "no" : "another"} migration (F68)`, () => {
      script.put(FRESH, mark);
      const run = script.run(NO_BAO);
      assert.equal(run.code, 21, run.output);
      assert.equal(script.read("vault.db"), "the store");
      assert.equal(script.has(OLD), false);
    });
  }

  it("completes its work if an earlier run was killed between two moves", () => {
    script.put(".openbao-raft-migration/setting-aside", "");
    script.put(`${OLD}/vault.db`, "the store");
    rmSync(join(script.data, "vault.db"));
    script.succeeds(NO_BAO);
    assert.equal(script.read(`${OLD}/vault.db`), "the store");
    assert.equal(script.read(`${OLD}/raft/raft.db`), "the log");
  });

  it("fails, names the files and moves nothing if a server has recreated files that a killed run had moved (F68)", () => {
    script.put(".openbao-raft-migration/setting-aside", "");
    for (const name of ["vault.db", "raft/raft.db"]) script.put(`${OLD}/${name}`, "old");
    const run = script.run(NO_BAO);
    assert.deepEqual([run.code, run.result["names"]], [23, "vault.db raft"], run.output);
    assert.equal(script.read("node-id"), "old");
    assert.equal(script.read(`${OLD}/vault.db`), "old");
  });

  it("fails if the folder for the old store already has the store of an earlier migration (hazard F19)", () => {
    script.put(`${OLD}/vault.db`, "of last year");
    assert.equal(script.run(NO_BAO).code, 20);
    assert.equal(script.read("vault.db"), "the store");
    assert.equal(script.read(`${OLD}/vault.db`), "of last year");
  });

  it("succeeds and moves nothing if the volume has only file storage", () => {
    for (const name of ["vault.db", "raft", "node-id"]) rmSync(join(script.data, name), { recursive: true });
    const run = script.succeeds(NO_BAO);
    assert.equal(run.result["moved"], 0);
    assert.equal(script.read("logical/m1/_one"), '{"Value":"b25l"}');
  });
});

needs("Linux").describe("wipeFresh.sh", () => {
  let script: JobScript;
  beforeEach(() => {
    script = wiping("");
    script.put("vault.db", "empty store");
    script.put("raft/raft.db", "log");
    script.put(`${OLD}/vault.db`, "the store");
  });

  function wiping(ASIDE: string): JobScript {
    return new JobScript("wipeFresh.sh", {}, { ...THIS, ASIDE });
  }

  it("moves a store of unknown origin aside instead of deleting it, each time into a separate folder (F57)", () => {
    script.put(FRESH, "this-migration 1\n");
    for (const folder of ["t1", "t2"]) {
      script.put("vault.db", `store ${folder}`);
      script.put("raft/raft.db", `log ${folder}`);
      const other = wiping(folder);
      const run = Object.assign(other, { data: script.data }).run(NO_BAO);
      assert.equal(run.code, 0, run.output);
      assert.equal(script.has("vault.db") || script.has("raft"), false);
    }
    for (const folder of ["t1", "t2"]) {
      const at = `.openbao-raft-migration/unknown-stores/${folder}`;
      assert.equal(script.read(`${at}/vault.db`), `store ${folder}`);
      assert.equal(script.read(`${at}/raft/raft.db`), `log ${folder}`);
    }
    assert.equal(script.read(`${OLD}/vault.db`), "the store");
  });

  it("deletes the new store of this migration, and keeps the old Raft store and the file storage", () => {
    script.put(FRESH, "this-migration 1\n");
    script.succeeds(NO_BAO);
    assert.equal(script.has("vault.db") || script.has("raft"), false);
    assert.equal(script.read(`${OLD}/vault.db`), "the store");
    assert.equal(script.read("core/_keyring"), '{"Value":"a2V5"}');
  });

  it("fails if there is no marker file of step set-aside, because the store may be the only one (hazard F19)", () => {
    assert.equal(script.run(NO_BAO).code, 20);
    assert.equal(script.read("vault.db"), "empty store");
  });

  for (const mark of ["", "another-migration 1\n"]) {
    it(`fails if the marker file names ${mark === "" ? "no" : "another"} migration, because the store may be the only one (F68)`, () => {
      script.put(FRESH, mark);
      assert.equal(script.run(NO_BAO).code, 21);
      assert.equal(script.read("vault.db"), "empty store");
    });
  }

  it("fails if the old store is no longer set aside, because somebody may have moved it back to the volume's root (F19)", () => {
    script.put(FRESH, "this-migration 1\n");
    rmSync(join(script.data, OLD), { recursive: true });
    assert.equal(script.run(NO_BAO).code, 22);
    assert.equal(script.read("vault.db"), "empty store");
  });

  it("accepts the marker file of setOldRaftAside.sh, whether or not there was a store to set aside", () => {
    for (const old of [true, false]) {
      const first = new JobScript("setOldRaftAside.sh", {}, THIS);
      if (old) first.put("vault.db", "the store");
      assert.equal(first.run(NO_BAO).code, 0);
      script.put(FRESH, first.read(FRESH));
      if (!old) rmSync(join(script.data, OLD), { recursive: true });
      script.put("vault.db", "empty store");
      if (old) assert.equal(script.read(`${OLD}/vault.db`), "the store");
      assert.equal(script.run(NO_BAO).code, 0);
      assert.equal(script.has("vault.db"), false);
    }
  });

  it("fails while the old store is only partly moved aside", () => {
    script.put(FRESH, "this-migration 1\n");
    script.put(".openbao-raft-migration/setting-aside", "");
    assert.equal(script.run(NO_BAO).code, 20);
    assert.equal(script.has("vault.db"), true);
  });
});

needs("Linux").describe("the marker file that ties a volume to one migration (F68)", () => {
  let empty: EmptyStoreFixture;
  beforeEach(async () => (empty = await new EmptyStoreFixture("restore").ready()));

  for (const [name, act] of [
    ["openbao-raft-set-aside", (ctx: AnyContext) => setAside.act(ctx)],
    ["openbao-raft-wipe-fresh", resetNewStore],
  ] as const) {
    it(`makes the step fail if Job ${name}, which gets the journal's migration id, finds another id in it`, async () => {
      const id = (await empty.context.journal.run())?.id;
      empty.kube.onWrite(({ verb, path }) => {
        if (verb !== "create" || !path.endsWith("/jobs")) return;
        podOfJob(empty.kube, name, { exitCode: 21, message: "{}" });
      });
      const error = await refuses(act(empty.context), "F93");
      assert.ok(id !== undefined && id !== "" && error.message.includes(id));
      const job = empty.kube.writes.find(({ verb, path }) => verb === "create" && path.endsWith("/jobs"));
      const [container] = (job?.body as V1Job).spec!.template.spec!.containers;
      assert.equal(container?.env?.find((one) => one.name === "MIGRATION")?.value, id);
    });
  }
});
