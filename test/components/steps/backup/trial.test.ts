import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { V1Job } from "@kubernetes/client-node";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import {
  inventoryKey,
  loadInventory,
  saveInventory,
} from "../../../../components/openbao/inventory/inventoryStore.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { readControl } from "../../../../components/server/trialRun.ts";
import { trial, tryWhileStopped } from "../../../../components/steps/backup/trial.ts";
import { runMigrateJob } from "../../../../components/steps/cutover/runMigrateJob.ts";
import { served } from "../../../support/fakes/comparing.ts";
import { StepFixture, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd, jobsEndInTurn } from "../../../support/fakes/jobsEnd.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { prints } from "../../../support/printed.ts";
import { carry } from "../../../../components/steps/cutover/carry.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { trialJobs } from "../../../support/fakes/trialJobs.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { commandsOf, remedyOf } from "../../../../components/config/remedy.ts";
import { refuses } from "../../../support/refuses.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const NS = "/api/v1/namespaces/openbao";

const inMemory = (job: V1Job) => JSON.stringify(job.spec?.template.spec?.volumes).includes('"Memory"');

/**
 * Sets up a server with a stored inventory, and trial Jobs whose test servers have the content of `raft` or
 * `file`.
 */
async function listed({ hasPlugin = true, more = {} } = {}) {
  const fixture = await new StepFixture("trial").rendered("file").provenKey();
  await fixture.done("file-copy", { entries: 10, bytes: 1000 });
  const { kube, said } = fixture;
  const content = (): ModelContent => ({
    ...modelContent(),
    hasPlugin,
    kv1: { ...modelContent().kv1, ...more },
  });
  const [live, raft, file] = [content(), content(), content()];
  const plugins: ModelContent = { ...content(), raw: {} };
  const hmacKey = await inventoryKey(kube, "openbao");
  const before = await takeInventory(new ModelOpenBao(live), "token", { hmacKey, namesOnly: true });
  await saveInventory(storeOf(kube), "backup", before);
  const { jobs, ends, copy } = trialJobs(fixture, (_job, start) =>
    start === 4 ? plugins : start === 3 ? file : raft,
  );
  const contextWith = (input: Partial<AnyContext["input"]> = {}): AnyContext => ({
    ...fixture.with(input),
    bao: (pod) => (pod === "trial" ? copy() : served(fixture.context, new ModelOpenBao(live))(pod)),
  });
  const run = async (input: Partial<AnyContext["input"]> = {}) => {
    const context = contextWith(input);
    return trial.verify(context, await trial.act(context));
  };
  return { fixture, kube, live, raft, file, plugins, before, jobs, said, ends, contextWith, run };
}

describe("the comparison in the trial migration (F23)", () => {
  it("uses a second copy that stays on file storage (the control copy), and runs it in the same Job", async () => {
    const { jobs, run } = await listed();
    assert.equal((await run()).control, true);
    assert.equal(jobs.length, 1);
  });

  it("ends by printing how many items were compared and how many were lost", async () => {
    const { before, said, run } = await listed();
    const { compared, lost } = await run();
    assert.ok(Number(compared) > 0 && Number(compared) <= before.entries.length && lost === 0);
    assert.equal(said.at(-1), `Compared ${Number(compared)} items on a trial copy: 0 lost.`);
    const losing = await listed();
    delete losing.raft.policies["default"];
    await assert.rejects(losing.run());
    assert.match(losing.said.at(-1)!, /^Compared \d+ items on a trial copy: 1 lost\.$/);
  });

  it("reports no loss if the control copy on file storage differs from the live server in the same way as the Raft copy", async () => {
    const { raft, file, kube, before, run } = await listed();
    for (const copy of [raft, file]) copy.policies["default"] = "as a server that is shut in shows it";
    assert.equal((await run()).lost, 0);
    const policies = ({ entries }: typeof before) => entries.filter(({ kind }) => kind === "policy");
    assert.deepEqual(policies((await loadInventory(storeOf(kube), "backup"))!), policies(before));
  });

  it("warns about an item that any restart would change, and later writes its name to namesFile without another trial", async () => {
    const { fixture, raft, file, said, jobs, run } = await listed();
    for (const copy of [raft, file]) delete copy.policies["default"];
    await fixture.done("trial", await run());
    assert.match(said.at(-1)!, /Any restart of the server may change 1 item.*policy item.*namesFile/s);
    assert.doesNotMatch(said.join(), /acl\/default/);
    const namesFile = join(tempFolder("names"), "names");
    await runPhases(trial, fixture.with({ namesFile }));
    assert.match(readFileSync(namesFile, "utf8"), /^[^\n]*: policy "sys\/policies\/acl\/default"\n$/);
    assert.equal(jobs.length, 1);
  });

  it("reports no difference if clients change the live server before and after the copy is made", async () => {
    const { live, raft, file, run } = await listed();
    for (const copy of [raft, file]) {
      delete copy.policies["default"];
      delete copy.kv1["top"];
    }
    live.policies["default"] = "created again";
    const { lost, changedByRestart } = await run();
    assert.deepEqual([lost, changedByRestart], [0, undefined]);
  });

  it("reports no loss if a timer has rotated a key or deleted a version between the starts of the two test servers", async () => {
    const { raft, file, run } = await listed();
    file.transit["k1"] = 3;
    raft.kv2["app/api"]![1]!.deletion_time = new Date().toISOString();
    file.kv2["app/api"]![1] = { deletion_time: "2020-01-01T00:00:00Z" };
    assert.equal((await run()).lost, 0);
  });

  for (const [what, inject] of Object.entries<(raft: ModelContent) => unknown>({
    "a dropped secret": (raft) => delete raft.kv2["app/api"],
    "an altered secret": (raft) => (raft.kv1["app/db"] = { password: "other" }),
    "an emptied mount": (raft) => (raft.kv2 = {}),
    "vanished mounts": (raft) => (raft.more = { "GET sys/mounts": {} }),
  }))
    it(`refuses ${what} on the Raft copy, even while a client deletes another secret`, async () => {
      const { live, raft, file, run } = await listed();
      for (const store of [live, raft, file]) delete store.kv1["top"];
      inject(raft);
      await refuses(run(), "F23", /the migration would change this store/);
    });

  it("records a secret's creation time only if the secret is older than the copy", async () => {
    const { raft, file, kube, ends, run } = await listed();
    for (const copy of [raft, file]) copy.created = { "app/api": "2021-01-01T00:00:00.5Z" };
    const whole = ends.log;
    ends.log = (job) => whole(job).replaceAll("{}", `{"frozenAt":${Date.parse("2021-01-01") / 1000}}`);
    await run();
    const { entries } = (await loadInventory(storeOf(kube), "backup"))!;
    assert.deepEqual(
      entries.filter(({ created }) => created).map(({ name }) => name),
      ["secret/app/db"],
    );
  });

  it("refuses an item that only the Raft copy lacks until its id is accepted, and writes its name only to namesFile", async () => {
    const { raft, run } = await listed();
    delete raft.policies["default"];
    const folder = tempFolder("names");
    const namesFile = join(folder, "names");
    const { message } = (await run({ namesFile }).catch((error: unknown) => error)) as Error;
    const [, id = ""] = /policy item (\S{8}): absent after.*inventory\.accepted/.exec(message) ?? [];
    assert.ok(
      readFileSync(namesFile, "utf8").includes(`lost ${id}: policy "sys/policies/acl/default"`),
      message,
    );
    assert.doesNotMatch(message, /acl\/default/);
    await run({ accepted: [id] });
  });
});

describe("a storage entry that cannot be decrypted on the trial's copy (F119)", () => {
  const RENAMED = { "core/root-key": true, "logical/uuid-1/a/b": false };

  it("stops the run until its loss is accepted, and its name appears only in namesFile", async () => {
    const { raft, said, run } = await listed();
    raft.raw = RENAMED;
    const namesFile = join(tempFolder("names"), "names");
    await refuses(run({ namesFile }), "F119", /would lose 1 storage entry.*inventory\.accepted\[0\]/s);
    const [, id = ""] = /^does not open (\w{8}): "\w+\/a\/b"\n$/.exec(readFileSync(namesFile, "utf8")) ?? [];
    await assert.rejects(run(), prints(new RegExp(`^(?!.*uuid-1).*namesFile.*${id}`, "s")));
    assert.doesNotMatch(said.join(), /0 lost/);
    const { opened, givenUp } = await run({ accepted: [id] });
    assert.deepEqual([opened, givenUp], [1, 1]);
    assert.match(said.at(-1)!, /0 lost, apart from 1 storage entry whose loss you have accepted\.$/);
  });

  it("is not reported if it lies outside the places in which OpenBao keeps its entries", async () => {
    const { raft, run } = await listed();
    const outside = ["top", "copy/logical/uuid-1/a", "core/mounts.bak", "logical/old/a", "audit/2025/a"];
    raft.raw = { "core/root-key": true, ...Object.fromEntries(outside.map((key) => [key, false])) };
    const { opened, givenUp } = await run();
    assert.deepEqual([opened, givenUp], [1, 0]);
  });

  it("is accepted together with many others by one id, which covers no further entry", async () => {
    const { raft, run } = await listed();
    raft.raw = {
      ...RENAMED,
      ...Object.fromEntries([..."0123456789"].map((n) => [`sys/policy/${n}`, false])),
    };
    const commands = commandsOf(remedyOf(await run().catch((error: unknown) => error)));
    const accepted = Object.values((commands.at(-1) as { values: object }).values) as string[];
    assert.equal(accepted.length, 1);
    assert.equal((await run({ accepted })).givenUp, 11);
    raft.raw["sys/policy/new"] = false;
    await refuses(run({ accepted }), "F119", /would lose 12 storage entries/);
  });

  it("is also found among a plugin's entries, on an additional test server", async () => {
    const { plugins, run } = await listed();
    plugins.raw = { "logical/uuid-1/a/b": false };
    await refuses(run(), "F119", /would lose 1 storage entry/);
  });

  it("cannot be ruled out with a token that may not use sys/raw, so the trial refuses and does not report 0 lost", async () => {
    const { fixture, live, said } = await listed();
    const { copy } = trialJobs(fixture, modelContent);
    const bao = intercepted(
      { bao: (pod) => (pod === "trial" ? copy() : served(fixture.context, new ModelOpenBao(live))(pod)) },
      ({ path }) => (path.startsWith("/v1/sys/raw/core/root-key") ? { status: 403, body: {} } : undefined),
    );
    await refuses(trial.act({ ...fixture.context, bao }), "F27", /not proven that the storage entries open/);
    assert.doesNotMatch(said.join(), /lost/);
  });
});

describe("the trial of stage cutover", () => {
  /** Runs the trial of stage backup, and the steps of stage cutover that come before its trial. */
  async function afterTrial(
    input: Partial<AnyContext["input"]> = {},
    changed: object = {},
    hasPlugin = false,
  ) {
    const found = await listed({ hasPlugin });
    const { fixture, kube, before, run } = found;
    const proof = { ...(await resultOf(fixture.context, "key-proof"))?.observed, version: "2.4.0" };
    await fixture.done("key-proof", proof);
    await fixture.done("trial", { ...(await run(input)), mounts: "m", ...changed });
    await saveInventory(storeOf(kube), "cutover", before);
    await fixture.done("key-proof-cutover", { ...proof, mounts: "m", opener: input.unseal });
    const digestOf = async (content: ModelContent) =>
      (
        await takeInventory(new ModelOpenBao(content), "token", {
          hmacKey: await inventoryKey(kube, "openbao"),
        })
      ).digest;
    const saved = async () => (await loadInventory(storeOf(kube), "cutover"))?.digest;
    return { ...found, digestOf, saved, again: () => run({ ...input, step: "trial-cutover" }) };
  }

  it("reuses the earlier trial, and takes the inventory from a new control copy instead of the live server", async () => {
    const { file, jobs, digestOf, saved, again } = await afterTrial();
    file.kv1["top"] = { n: "written after stage backup" };
    const { reused, compared } = await again();
    assert.deepEqual([reused, compared], [true, undefined]);
    assert.match(JSON.stringify(jobs[1]?.spec?.template.spec), /"ONLY_CONTROL","value":"yes"/);
    assert.equal(await saved(), await digestOf(file));
  });

  it("enables the raw endpoint only for the starts of the test server that repair the mount tables or decrypt the entries", async () => {
    const { fixture, kube, contextWith, again } = await afterTrial();
    const rawStarts = (): number[] => {
      const secrets = kube.writes.map(({ body }) => (body as { data?: Record<string, string> })?.data);
      const files = secrets.findLast((data) => data?.["start-1.hcl"] !== undefined)!;
      return [1, 2, 3, 4].filter((n) => atob(files[`start-${n}.hcl`]!).includes("raw_storage_endpoint"));
    };
    await again();
    assert.ok(rawStarts().includes(3));
    await fixture.done("key-proof-cutover", {
      ...(await resultOf(fixture.context, "key-proof"))?.observed,
      mounts: "other",
    });
    await again();
    assert.deepEqual(rawStarts(), [1, 2, 4]);
    // A control that reads the issuers, and a trial of a stopped server, open no entry.
    const context = contextWith();
    await readControl(context, { quiet: [], node: undefined, read: () => Promise.resolve() });
    assert.ok(!rawStarts().includes(3));
    await tryWhileStopped(context);
    assert.deepEqual(rawStarts(), [1]);
  });

  it("finds an entry that cannot be decrypted and was written after stage backup (F119)", async () => {
    const { file, again } = await afterTrial();
    file.raw = { "core/root-key": true, "sys/policy/a/b": false };
    await refuses(again(), "F119", /would lose 1 storage entry/);
  });

  it("is repeated in full for a store with a plugin, whose entries a control copy cannot decrypt", async () => {
    const { plugins, again } = await afterTrial({}, {}, true);
    plugins.raw = { "logical/uuid-1/a/b": false };
    await refuses(again(), "F119", /would lose 1 storage entry/);
  });

  const PEOPLE = { unseal: "people" } as const;

  it("starts no further test server if key holders unseal, and takes the inventory from the live server", async () => {
    const { live, jobs, digestOf, saved, again } = await afterTrial(PEOPLE);
    live.kv1["top"] = { n: "written after stage backup" };
    const { reused, opened } = await again();
    assert.deepEqual([jobs.length, reused, opened], [1, true, 1]);
    assert.equal(await saved(), await digestOf(live));
  });

  it("is repeated with key holders if the live server lists a new secret that it cannot read (F119)", async () => {
    const { live, raft, again } = await afterTrial(PEOPLE);
    Object.assign(live, { kv1: { ...live.kv1, "a/b": {} }, unreadable: ["old/a/b"] });
    raft.raw = { "core/root-key": true, "logical/uuid-1/a/b": false };
    await refuses(again(), "F119", /would lose 1 storage entry/);
  });

  it("is repeated with key holders if the first trial was run by an earlier release, which decrypted no entries", async () => {
    const { jobs, again } = await afterTrial(PEOPLE, { opened: undefined });
    const { reused, opened } = await again();
    assert.deepEqual([jobs.length, reused, opened], [2, undefined, 1]);
  });
});

describe("the trial of a large store", () => {
  const more = Object.fromEntries(Array.from({ length: 10_000 }, (_, n) => [`many/${n}`, { n }]));

  it("compares the values of only a sample of each mount, says so, and later comparisons use the same sample", async () => {
    const { fixture, kube, live, said, run } = await listed({ more });
    const { sampled, byNameOnly } = await run();
    assert.deepEqual([sampled, byNameOnly], [true, 10_002 - 100]);
    assert.match(said.join(), /9,902 items that were only checked to exist, because a large store/);
    const before = (await loadInventory(storeOf(kube), "backup"))!;
    assert.equal(
      before.entries.filter(({ kind, digests }) => kind === "kv2" && digests.length > 0).length,
      2,
    );
    const server = new ModelOpenBao(live);
    await takeInventory(server, "token", {
      hmacKey: await inventoryKey(fixture.kube, "openbao"),
      before,
      addedByName: true,
    });
    assert.equal(server.requests.filter((one) => one.startsWith("GET /v1/old/")).length, 100);
  });

  it("still refuses a secret that is missing from the lists, and a mount whose values differ", async () => {
    const { raft, run } = await listed({ more });
    delete raft.kv1["many/7"];
    await refuses(run(), "F23", /had 1 item missing or different/);
    raft.kv1 = Object.fromEntries([...Object.keys(raft.kv1), "many/7"].map((name) => [name, { n: "other" }]));
    await refuses(run(), "F23", /had 100 items missing or different/);
  });

  it("compares every value with inventory.strict", async () => {
    const { sampled, byNameOnly } = await (await listed({ more })).run({ strict: true });
    assert.deepEqual([sampled, byNameOnly], [false, 0]);
  });
});

describe("a trial under a memory limit (F59)", () => {
  const KILLED = '@result 30 {"problem":"migrate-failed","why":"killed"}';

  it("runs again on the node's disk after it was killed, and the real copy then uses the disk from the start", async () => {
    const { fixture, jobs, ends, run } = await listed();
    const whole = ends.log;
    ends.log = (job) => (inMemory(job) ? KILLED : whole(job));
    const facts = await run();
    assert.deepEqual(jobs.map(inMemory), [true, false]);
    await fixture.done("trial-cutover", facts);
    await runMigrateJob(jobsEnd(fixture, 0, { entries: 10 }).context);
    assert.deepEqual(jobs.slice(2).map(inMemory), [false]);
  });

  it("names the config key for the memory limit if it is also killed on the disk", async () => {
    const { jobs, ends, run } = await listed();
    ends.log = () => KILLED;
    await assert.rejects(run(), prints(/more memory than its limit.*jobResources\.limits\.memory/s));
    assert.equal(jobs.length, 2);
  });
});

describe("a trial whose image does not support the server's seal (I11)", () => {
  it("fails with the explanation that this seal is available only as a plugin", async () => {
    const { ends, run } = await listed();
    const said = OPENBAO_2_7.removedSealLog.trim().replaceAll('"', "");
    ends.log = () => `@result 28 ${JSON.stringify({ problem: "server-ended", start: 1, said })}`;
    await assert.rejects(
      run(),
      prints(/does not support the seal type.*unknown wrapper: pkcs11.*only as plugins/s),
    );
  });
});

describe("the server's pod in the trial (I11)", () => {
  async function withInit() {
    const found = await listed();
    const volumeMounts = [{ name: "plugins", mountPath: "/plugins" }];
    const spec = {
      initContainers: [{ name: "fetch", volumeMounts }],
      containers: [{ name: "openbao", volumeMounts }],
      volumes: [{ name: "plugins", emptyDir: {} }],
    };
    const template = { metadata: { labels: { team: "a", cost: "b" } }, spec };
    found.kube.put(STATEFUL_SET, { spec: { replicas: 1, template } });
    return found;
  }

  it("has no label by which a Service of the namespace would select it", async () => {
    const { kube, jobs, run } = await withInit();
    kube.put(`${NS}/services/own`, { spec: { selector: { team: "a" } } });
    await run();
    const { team, cost } = jobs[0]!.spec!.template.metadata!.labels!;
    assert.deepEqual([team, cost], [undefined, "b"]);
  });

  it("runs again without an init container that fails there, and says so", async () => {
    const { ends, jobs, said, run } = await withInit();
    const initContainerStatuses = [{ name: "fetch", state: { terminated: { exitCode: 3 } } }];
    ends.status = () =>
      jobs.length > 1 ? {} : { phase: "Failed", initContainerStatuses, containerStatuses: [] };
    await run();
    assert.deepEqual(
      jobs.map(({ spec }) => spec!.template.spec!.initContainers!.length),
      [1, 0],
    );
    assert.match(said.join(), /"fetch" ended with exit code 3/);
  });
});

describe("a secret that the trial's copy lacks, with key holders (F23)", () => {
  const PEOPLE = { unseal: "people" } as const;

  it("stops the migration if its value is readable on the control copy but not on Raft", async () => {
    const { raft, run } = await listed();
    raft.kv2["app/api"] = { 1: {} };
    await refuses(run(PEOPLE), "F23", /unreadable after/);
  });

  for (const [engine, name] of [
    ["kv1", "top"],
    ["kv2", "app/api"],
  ] as const) {
    it(`stops the migration if the control copy has it, in a ${engine} mount`, async () => {
      const { raft, kube, before, run } = await listed();
      Reflect.deleteProperty(raft[engine], name);
      await refuses(run(PEOPLE), "F23", /1 item missing or different.*nothing was migrated/);
      assert.deepEqual((await loadInventory(storeOf(kube), "backup"))?.entries, before.entries);
    });

    it(`needs no control copy, and so no further unseal, if a client has since deleted it from a ${engine} mount`, async () => {
      const { live, raft, run } = await listed();
      for (const store of [live, raft]) Reflect.deleteProperty(store[engine], name);
      const { lost, control } = await run(PEOPLE);
      assert.deepEqual([lost, control], [0, false]);
    });

    it(`does not count as lost if a client has deleted and recreated it in a ${engine} mount`, async () => {
      const { file, raft, run } = await listed();
      for (const store of [file, raft]) Reflect.deleteProperty(store[engine], name);
      const { lost, control } = await run(PEOPLE);
      assert.deepEqual([lost, control], [0, true]);
    });
  }
});

describe("a mount that was changed between the trial and the stop (F22)", () => {
  const CARRY = "openbao-raft-carry";
  const OTHER_TABLES = [27, { problem: "other-tables" }] as const;

  async function stoppedAfterTrial() {
    const fixture = await new StepFixture("carry").release({}, true).rendered("file").stopped().provenKey();
    await fixture.done("trial-cutover", { repaired: 2 });
    const { jobs, copy } = trialJobs(fixture, modelContent);
    return { fixture, jobs, run: () => runPhases(carry, { ...fixture.context, bao: copy }) };
  }

  it("causes a new trial, whose result is then used to copy the data", async () => {
    const { fixture, jobs, run } = await stoppedAfterTrial();
    jobsEndInTurn(fixture, CARRY, OTHER_TABLES, [0, { entries: 5 }]);
    assert.equal((await run()).observed["entries"], 5);
    assert.deepEqual(
      jobs.map((job) => [job.metadata?.name, JSON.stringify(job).includes('"TABLES","value":"repaired"')]),
      [
        [CARRY, true],
        ["openbao-raft-trial", false],
        [CARRY, false],
      ],
    );
  });

  it("is refused if the mounts change again", async () => {
    const { fixture, run } = await stoppedAfterTrial();
    jobsEndInTurn(fixture, CARRY, OTHER_TABLES, OTHER_TABLES);
    await refuses(run(), "F22", /changed OpenBao's mounts since the trial migration that has just run/);
    assert.equal(await resultOf(fixture.context, "carry"), undefined);
  });
});
