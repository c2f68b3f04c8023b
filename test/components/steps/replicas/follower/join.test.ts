import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { OpenBaoUnreachable, type OpenBaoReply } from "../../../../../components/openbao/openBaoClient.ts";
import { isUnsealedByHook, wasUnsealedTwice } from "../../../../../components/server/unseal/doubleUnseal.ts";
import { follower } from "../../../../../components/steps/replicas/follower.ts";
import { unsealPod } from "../../../../../components/server/unseal/giveKey.ts";
import { fakeServer, peer, intercepted } from "../../../../support/fakes/fakeOpenBao.ts";
import { fileOfJob, jobsEnd } from "../../../../support/fakes/jobsEnd.ts";
import { JOBS, StepFixture, STATEFUL_SET, pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const LOG = "/api/v1/namespaces/openbao/pods/openbao-1/log";
const START = "2026-01-01T00:00:00.000Z [INFO]  core: vault is unsealed\n";

/**
 * Simulates a joining follower that its hook unseals after `opensAfter` status requests, and counts the keys
 * it gets.
 */
function joining(opensAfter: number, reply: () => Promise<OpenBaoReply> = ok) {
  let looks = 0;
  let keys = 0;
  const fixture = new StepFixture("follower-1");
  const bao = intercepted(fixture.context, ({ method, path }) => {
    if (path === "/v1/sys/unseal") {
      keys += 1;
      return reply();
    }
    const seal = { ...fakeServer("raft", "t").seal, sealed: ++looks <= opensAfter };
    return { status: method === "GET" ? 200 : 405, body: seal };
  });
  return { ctx: { ...fixture.context, bao }, keys: () => keys };
}

function ok(): Promise<OpenBaoReply> {
  return Promise.resolve({ status: 200, body: {} });
}

describe("to keep it from being unsealed twice (hazards I3, F70), a joining follower", () => {
  simulateTime();

  it("is recognised as unsealed by its own hook, and gets no key from the program", async () => {
    const { ctx, keys } = joining(2);
    assert.equal(await isUnsealedByHook(ctx, "openbao-1", 5), true);
    assert.equal(keys(), 0);
  });

  it("is not reported as unsealed by its hook if it stays sealed", async () => {
    assert.equal(await isUnsealedByHook(joining(1_000_000).ctx, "openbao-1", 0), false);
  });

  const replies: Record<string, () => Promise<OpenBaoReply>> = {
    "it accepted the first key but is still sealed": ok,
    "the reply to the first key was lost": () => Promise.reject(new OpenBaoUnreachable("cut")),
    "the first key collided with its hook's key (HTTP 500)": () => Promise.resolve({ status: 500, body: {} }),
  };
  for (const [title, reply] of Object.entries(replies))
    it(`gets no second key if ${title}`, async () => {
      const { ctx, keys } = joining(2, reply);
      await unsealPod(ctx, "openbao-1", { againAfter: 30 });
      assert.equal(keys(), 1);
    });

  it("gets the key again if it is still sealed after the waiting time", async () => {
    const { ctx, keys } = joining(2);
    await unsealPod(ctx, "openbao-1", { againAfter: 0.3 });
    assert.ok(keys() > 1, `${keys()} key(s)`);
  });

  it('counts as unsealed twice if its log has two "vault is unsealed" lines, but not with one', async () => {
    const fixture = new StepFixture("follower-1");
    fixture.kube.answer("text", LOG, () => START);
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), false);
    fixture.kube.answer("text", LOG, () => START + START);
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), true);
  });

  it("is also recognised as unsealed twice from a JSON log in a pod with a sidecar", async () => {
    const fixture = new StepFixture("follower-1");
    const containers = [{ name: "sidecar" }, { name: "openbao" }];
    fixture.kube.put(LOG.replace("/log", ""), { metadata: { name: "openbao-1" }, spec: { containers } });
    const line = '{"@level":"info","@message":"vault is unsealed","@module":"core"}\n';
    fixture.kube.answer("text", LOG, (_path, { container }) => (container === "openbao" ? line + line : ""));
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), true);
  });

  for (const [title, voter, replaced] of [
    ["is deleted, with its uid as a precondition, if it is not a voter yet", false, 1],
    ["is not restarted if it is already a voter, because two voters need each other", true, 0],
  ] as const)
    it(`whose log shows a second unseal ${title}`, async () => {
      const fixture = twoPods(voter);
      const removed: unknown[] = [];
      const remove = fixture.kube.remove.bind(fixture.kube);
      fixture.kube.remove = async (path, body) => {
        removed.push(body);
        await remove(path, body);
        fixture.kube.answer("text", LOG, () => START);
        fixture.pod("openbao-1", "uid-new");
        vote(fixture, true);
      };
      await follower.act(fixture.context);
      assert.equal(removed.length, replaced);
      if (replaced === 1) assert.deepEqual(removed, [{ preconditions: { uid: "uid-1" } }]);
    });
});

describe("step follower, if an earlier node was restarted or removed while the followers join (F1),", () => {
  simulateTime();

  /**
   * Returns the first actions of `step` (unseals and scaling) while openbao-1 is sealed and openbao-0 cannot
   * lead.
   */
  const firstActs = async (step: string, replicas: number, sealed = false): Promise<string[]> => {
    const fixture = pausedOnRaft(step).statefulSet(replicas);
    const [first, second] = [fixture.servers["openbao-0"]!, fakeServer("raft", "test-token")];
    Object.assign(first, { isLeader: false, health: 429 });
    if (sealed) Object.assign(first, { health: 503, seal: { ...first.seal, sealed } });
    Object.assign(second, { isLeader: false, health: 503, seal: { ...second.seal, sealed: true } });
    if (replicas > 1) fixture.servers["openbao-1"] = second;
    if (replicas > 1) vote(fixture, true);
    fixture.pod("openbao-1", "uid-1");
    const acts: string[] = [];
    const bao = intercepted(fixture.context, ({ pod, path }) => {
      if (path !== "/v1/sys/unseal") return undefined;
      acts.push(`key for ${pod}`);
      Object.assign(second, { health: 429, seal: { ...second.seal, sealed: false } });
      Object.assign(first, { isLeader: true, health: 200, seal: { ...first.seal, sealed: false } });
      return ok();
    });
    const stop = new Error("it scales");
    fixture.kube.onWrite(({ path }) => {
      if (!path.endsWith("/scale")) return;
      acts.push("scale");
      throw stop;
    });
    fixture.kube.answer("text", LOG, () => START);
    await follower.act({ ...fixture.context, bao }).catch((error: unknown) => assert.equal(error, stop));
    return acts;
  };

  it("waits for the follower to be unsealed before it compares cluster ids, because a sealed node reports none (I28)", async () => {
    const fixture = twoPods(true);
    const server = fixture.servers["openbao-1"]!;
    const { seal } = server;
    server.seal = { ...seal, sealed: true, cluster_id: undefined };
    setTimeout(() => (server.seal = seal), 300);
    assert.equal((await follower.verify(fixture.context, {}))["clusterId"], seal["cluster_id"]);
  });

  it("unseals the sealed voter openbao-1 before it adds openbao-2", async () =>
    assert.deepEqual(await firstActs("follower-2", 2), ["key for openbao-1", "scale"]));

  it("unseals the sealed voter openbao-1 in that follower's own step, without waiting for a leader first", async () =>
    assert.deepEqual(await firstActs("follower-1", 2), ["key for openbao-1"]));

  it("unseals openbao-0 before it adds the first follower if no hook has done so", async () =>
    assert.deepEqual(await firstActs("follower-1", 1, true), ["key for openbao-0", "scale"]));

  it("scales the StatefulSet up again if somebody has scaled the follower away", async () =>
    assert.deepEqual(await firstActs("follower-1", 1), ["scale"]));
});

describe("step follower, when it prepares a new server (I52),", () => {
  simulateTime();

  /** Returns the audit logs whose folders a Job creates on the follower's audit volume. */
  const madeFor = async (log: string, isDeclared = true): Promise<(string | undefined)[]> => {
    const fixture = jobsEnd(twoPods(true), 0, { logs: 1 });
    fixture.kube.answer("text", LOG, () => START);
    const volumeClaimTemplates = [{ metadata: { name: "audit" } }];
    fixture.kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
    const text = `storage "raft" {}\naudit "file" "file/" {\n options {\n file_path = "${log}"\n }\n}`;
    fixture.serverConfig(isDeclared ? text : 'storage "raft" {}');
    const devices = { "file/": { type: "file", options: { file_path: log } } };
    fixture.servers["openbao-0"]!.data = { "GET /v1/sys/audit": devices };
    await follower.act(fixture.context);
    return fixture.kube.writes.flatMap(({ verb, path, body }) =>
      verb === "create" && path === JOBS ? [fileOfJob(body as V1Job, "logs")] : [],
    );
  };

  it("creates the audit log's subfolder on the audit volume in a Job, because the server would create it with unusable permissions", async () =>
    assert.deepEqual(await madeFor("/openbao/audit/logs/a.log"), ["logs/a.log\n"]));

  it("also creates the audit log's subfolder if the audit device was enabled through the API", async () =>
    assert.deepEqual(await madeFor("/openbao/audit/logs/a.log", false), ["logs/a.log\n"]));

  it("runs no Job if the audit log is at the root of the audit volume", async () =>
    assert.deepEqual(await madeFor("/openbao/audit/a.log"), []));

  it("is still to be done, until the journal records it, for a voter that the deployment tool started after stage land", async () => {
    const fixture = twoPods(true);
    const state = async () => (await follower.observe(fixture.context)).state;
    assert.equal(await state(), "done");
    await fixture.done("resume");
    assert.equal(await state(), "todo");
    await fixture.done("follower-1");
    assert.equal(await state(), "done");
  });
});

function vote(fixture: StepFixture, voter: boolean): void {
  fixture.servers["openbao-0"]!.peers = [peer(0), peer(1, { voter })];
}

/** Returns a cluster in which openbao-1 has joined, and its log shows that it was unsealed twice. */
function twoPods(voter: boolean): StepFixture {
  const fixture = pausedOnRaft("follower-1").statefulSet(2);
  fixture.servers["openbao-1"] = { ...fakeServer("raft", "test-token"), isLeader: false, health: 429 };
  fixture.pod("openbao-1", "uid-1");
  vote(fixture, voter);
  fixture.kube.answer("text", LOG, () => START + START);
  return fixture;
}

describe("step follower, if the new pod never joins (F49, F52),", () => {
  simulateTime();

  it("sends it no unseal key, and fails with advice to check DNS and the ports 8200 and 8201", async () => {
    const fixture = pausedOnRaft("follower-1").statefulSet(2);
    fixture.pod("openbao-1", "uid-1");
    const asked: string[] = [];

    const bao = intercepted(fixture.context, ({ pod, method, path }) => {
      if (pod !== "openbao-1") return undefined;
      asked.push(`${method} ${path}`);
      return { status: 200, body: { ...fakeServer("raft", "").seal, initialized: false, sealed: true } };
    });
    await assert.rejects(
      follower.act({ ...fixture.context, bao }),
      /openbao-1 to join \(initialized: true\).*the cluster's DNS answers and that ports 8200 and 8201 are open both ways/,
    );
    assert.deepEqual(new Set(asked), new Set(["GET /v1/sys/leader", "GET /v1/sys/seal-status"]));
  });
});

describe("step follower, if openbao-0 has lost the leadership while the third node joins,", () => {
  simulateTime();

  it("asks the current leader whether the follower is a voter (F42)", async () => {
    const fixture = pausedOnRaft("follower-2").statefulSet(3);
    const node = fakeServer("raft", "test-token");
    fixture.servers["openbao-0"] = { ...node, isLeader: false, health: 429, peers: [] };
    fixture.servers["openbao-1"] = {
      ...node,
      peers: [peer(0, { leader: false }), peer(1, { leader: true }), peer(2)],
    };
    fixture.servers["openbao-2"] = { ...node, isLeader: false, health: 429 };
    assert.equal((await fixture.run(follower)).result, "already-done");
    fixture.servers["openbao-1"].peers = [peer(0, { leader: false }), peer(1, { leader: true })];
    assert.equal((await follower.observe(fixture.context)).state, "todo");
  });
});
