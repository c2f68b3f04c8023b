import assert from "node:assert/strict";
import { commandsOf, remedyOf } from "../../../../components/config/remedy.ts";
import type { OpenBaoReply } from "../../../../components/openbao/openBaoClient.ts";
import { pendingIssuers } from "../../../../components/run/state/issuerRecord.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { unseal } from "../../../../components/steps/cutover/unseal.ts";
import { recordOldIssuers, recordRaftIssuers } from "../../../../components/steps/issuer/recordIssuers.ts";
import { restoreIssuer } from "../../../../components/steps/issuer/restoreIssuer.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { trialJobs } from "../../../support/fakes/trialJobs.ts";
import { pausedOnRaft, type Input } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

const [OLD, TEAM, NEW] = [
  "https://old.example.test",
  "https://team.example.test",
  "https://new.example.test",
];
const ok = (data: object): OpenBaoReply => ({ status: 200, body: { data } });

/**
 * Simulates a server with the namespace team/. Its issuers were recorded, and were then lost in the copy to
 * Raft.
 */
async function copied(recorded: Record<string, string> = { "": OLD, "team/": TEAM }) {
  const fixture = await pausedOnRaft("restore-issuer").rendered("raft").provenKey();
  const server = { issuers: recorded, mayWrite: true, writes: 0 };
  /** A namespace without an entry answers with 404. */
  const oldStorage: Record<string, string> = { "": NEW, "team/": "" };
  const { jobs, ends, copy } = trialJobs(fixture, modelContent);
  const namespaces = (parent: string) => ok({ key_info: parent === "" ? { "team/": {} } : {} });
  const control = intercepted({ bao: copy }, ({ path, call }) => {
    const namespace = call?.namespace ?? "";
    if (path === "/v1/sys/namespaces") return namespaces(namespace);
    if (path !== "/v1/identity/oidc/config") return undefined;
    return namespace in oldStorage ? ok({ issuer: oldStorage[namespace] }) : { status: 404, body: {} };
  });
  const real = intercepted(fixture.context, ({ method, path, call }) => {
    const namespace = call?.namespace ?? "";
    if (path === "/v1/sys/namespaces") return namespaces(namespace);
    if (path !== "/v1/identity/oidc/config") return undefined;
    if (method === "GET") return ok({ issuer: server.issuers[namespace] ?? "" });
    if (!server.mayWrite) return { status: 403, body: {} };
    server.issuers = { ...server.issuers, [namespace]: (call?.body as { issuer: string }).issuer };
    server.writes++;
    return ok({});
  });
  const context = (input: Input = {}): AnyContext => ({
    ...fixture.with(input),
    bao: (pod) => (pod === "trial" ? control(pod) : real(pod)),
  });
  const files = Object.keys(recorded).length > 0 ? "digest" : "";
  const proof = (await resultOf(fixture.context, "key-proof"))?.observed;
  await fixture.done("key-proof-cutover", { ...proof, issuerFiles: files });
  await recordOldIssuers(context());
  await fixture.done("stop");
  await fixture.done("fence-file-storage", { issuerFiles: files });
  server.issuers = {};
  const pending = async () => pendingIssuers(deriveState(await fixture.context.journal.entries()))?.issuers;
  const run = (input: Input = {}) => runPhases(restoreIssuer, context(input));
  return { fixture, server, oldStorage, jobs, ends, context, pending, run };
}

/** Returns the ids that the last command of a refusal accepts. */
async function offeredIds(run: Promise<unknown>): Promise<string[]> {
  const command = commandsOf(remedyOf(await run.catch((error: unknown) => error))).at(-1);
  return Object.values((command as { values: Record<string, string> }).values);
}

describe("the issuer of identity tokens in the cutover (F120)", () => {
  it("is written back in each namespace by the unseal step, which reports how long it was missing", async () => {
    const { fixture, server, context, pending, run } = await copied();
    await unseal.act(context({ step: "unseal-0" }));
    assert.deepEqual([server.issuers, await pending()], [{ "": OLD, "team/": TEAM }, undefined]);
    assert.match(fixture.said.join(), /served without it for at most \d+(\.\d)? s/);
    await run();
    assert.equal(server.writes, 2);
    assert.doesNotMatch(fixture.said.join(), /no namespace has an issuer/);
  });

  it("is written back by step restore-issuer if the unseal step has not done so, and only once", async () => {
    const { server, run } = await copied();
    await run();
    assert.deepEqual(server.issuers, { "": OLD, "team/": TEAM });
    server.issuers = {};
    assert.equal((await run()).result, "already-done");
    assert.deepEqual(server.issuers, {});
  });

  it("does not make the unseal step fail if the token may not write it, but step restore-issuer refuses until the user has set it", async () => {
    const { fixture, server, context, run } = await copied();
    server.mayWrite = false;
    const typed =
      /bao write identity\/oidc\/config issuer=https:\/\/old\.example\.test\n +bao write -namespace=team\/ identity\/oidc\/config issuer=https:\/\/team/;
    await unseal.act(context({ step: "unseal-0" }));
    assert.match(fixture.said.join(), typed);
    await refuses(run(), "F120", typed);
    server.issuers = { "": OLD };
    await refuses(run(), "F120", /token that may do so:\n +bao write -namespace=team/);
    server.issuers = { "": OLD, "team/": TEAM };
    assert.equal((await run()).result, "done");
  });

  it("is not overwritten if somebody has set another one on Raft, and the step refuses until the user accepts that", async () => {
    const { server, run } = await copied();
    server.issuers = { "": NEW };
    await refuses(run(), "F120", /somebody has set another one since/);
    const { observed } = await run({ accepted: await offeredIds(run()) });
    assert.deepEqual([server.issuers, observed["givenUp"]], [{ "": NEW, "team/": TEAM }, 1]);
  });

  for (const [what, recorded, expected] of [
    ["set", {}, { "": NEW }],
    ["changed or removed", { "": OLD, "team/": TEAM }, { "": NEW, "team/": "" }],
  ] as const)
    it(`is read from the old file storage if it was ${what} just before the stop`, async () => {
      const { fixture, server, jobs, context, run } = await copied(recorded);
      await unseal.act(context({ step: "unseal-0" }));
      await fixture.done("fence-file-storage", { issuerFiles: "another digest" });
      await run();
      assert.deepEqual([server.issuers, jobs.length], [expected, 1]);
    });

  it("is kept if the test server does not find its namespace", async () => {
    const { fixture, server, oldStorage, context, run } = await copied();
    await unseal.act(context({ step: "unseal-0" }));
    await fixture.done("fence-file-storage", { issuerFiles: "another digest" });
    delete oldStorage["team/"];
    await run();
    assert.deepEqual(server.issuers, { "": NEW, "team/": TEAM });
  });

  it("can be accepted as unchecked after a refusal if it cannot be read from the old file storage", async () => {
    const { fixture, ends, run } = await copied({});
    await fixture.done("fence-file-storage", { issuerFiles: "another digest" });
    ends.log = () => '@result 24 {"problem":"no-space"}';
    await refuses(run(), "F120", /not known whether it has the right issuer.*no room/s);
    assert.equal((await run({ accepted: await offeredIds(run()) })).observed["isUnchecked"], true);
  });

  it("needs no Job, no write and no journal record if no namespace has one", async () => {
    const { fixture, server, jobs, run } = await copied({});
    await run();
    const steps = (await fixture.context.journal.entries()).map(({ step }) => step);
    assert.deepEqual([server.writes, jobs.length, steps.includes("issuer-record")], [0, 0, false]);
    assert.match(fixture.said.join(), /no namespace has an issuer/);
  });

  it("is not restored if an earlier release has already finished the cutover", async () => {
    const { fixture, run } = await copied({});
    await fixture.done("fence-file-storage");
    await fixture.done("compare-cutover");
    assert.equal((await run()).result, "already-done");
  });

  it("causes a refusal before the stop if the issuers are too large to be recorded in the journal", () =>
    refuses(copied({ "": `https://${"a".repeat(100_000)}` }), "F120", /the journal has room for 100000/));
});

describe("the issuer of identity tokens in a rollback (F120)", () => {
  const ROLLBACK = { step: "rollback-issuer" };

  /** Simulates the copy back to file storage, which brings back the issuers from before the cutover. */
  async function copyBack(
    { fixture, server }: Awaited<ReturnType<typeof copied>>,
    facts: object = { kept: 7 },
  ) {
    await fixture.done("rollback-swap", { ...facts });
    server.issuers = { "": OLD, "team/": TEAM };
  }

  it("is set to the value that it had on Raft, and is removed if it was removed on Raft", async () => {
    const store = await copied();
    await store.run();
    store.server.issuers = { "": NEW };
    await recordRaftIssuers(store.context());
    await copyBack(store);
    await store.run(ROLLBACK);
    assert.deepEqual(store.server.issuers, { "": NEW, "team/": "" });
  });

  it("keeps its value from before the cutover if that value was never written to Raft", async () => {
    const store = await copied();
    await recordRaftIssuers(store.context());
    await copyBack(store);
    await store.run(ROLLBACK);
    assert.deepEqual(store.server.issuers, { "": OLD, "team/": TEAM });
  });

  it("is not written if the rollback returns to the old file storage and discards the writes", async () => {
    const store = await copied();
    store.server.issuers = { "": NEW };
    await recordRaftIssuers(store.context());
    await copyBack(store, {});
    assert.deepEqual([(await store.run(ROLLBACK)).result, store.server.writes], ["already-done", 0]);
  });

  it("is reported as unchecked if it could not be read from Raft", async () => {
    const store = await copied();
    await copyBack(store);
    assert.equal((await store.run(ROLLBACK)).observed["isUnchecked"], true);
    assert.match(store.fixture.said.join(), /could not be read.*write it again/s);
  });
});
