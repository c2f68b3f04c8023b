import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { OpenBaoUnreachable, type OpenBaoReply } from "../../../../../components/openbao/openBaoClient";
import { isUnsealedByHook, wasUnsealedTwice } from "../../../../../components/server/unseal/doubleUnseal";
import { follower } from "../../../../../components/steps/replicas/follower";
import { unsealPod } from "../../../../../components/server/unseal/giveKey";
import { fakeServer, peer, intercepted } from "../../../../support/fakes/fakeOpenBao";
import { fileOfJob, jobsEnd } from "../../../../support/jobsEnd";
import { JOBS, StepFixture, STATEFUL_SET, pausedOnRaft } from "../../../../support/fixtures/stepContext";
import { simulateTime } from "../../../../support/simulatedTime";

const LOG = "/api/v1/namespaces/openbao/pods/openbao-1/log";
const START = "2026-01-01T00:00:00.000Z [INFO]  core: vault is unsealed\n";

/** A follower that joins: its own hook opens it after `opensAfter` looks; keys are counted. */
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

describe("a follower that joins is given one key (hazards I3, F70): with two it would lead and hand nothing over", () => {
  simulateTime();

  it("is not given one that its hook has given already, and that works off", async () => {
    const { ctx, keys } = joining(2);
    assert.equal(await isUnsealedByHook(ctx, "openbao-1", 5), true);
    assert.equal(keys(), 0);
  });

  it("is told apart from one that nobody opens", async () => {
    assert.equal(await isUnsealedByHook(joining(1_000_000).ctx, "openbao-1", 0), false);
  });

  const replies: Record<string, () => Promise<OpenBaoReply>> = {
    "takes it and is sealed still": ok,
    "loses the reply, which says nothing": () => Promise.reject(new OpenBaoUnreachable("cut")),
    "meets the hook's key in the middle": () => Promise.resolve({ status: 500, body: {} }),
  };
  for (const [title, reply] of Object.entries(replies))
    it(`is given no second one while it ${title}`, async () => {
      const { ctx, keys } = joining(2, reply);
      await unsealPod(ctx, "openbao-1", { againAfter: 30 });
      assert.equal(keys(), 1);
    });

  it("is given it again after the bound", async () => {
    const { ctx, keys } = joining(2);
    await unsealPod(ctx, "openbao-1", { againAfter: 0.3 });
    assert.ok(keys() > 1, `${keys()} key(s)`);
  });

  it("shows a second start in its log, and one start is none", async () => {
    const fixture = new StepFixture("follower-1");
    fixture.kube.answer("text", LOG, () => START);
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), false);
    fixture.kube.answer("text", LOG, () => START + START);
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), true);
  });

  it("shows it in JSON, and beside a sidecar, too", async () => {
    const fixture = new StepFixture("follower-1");
    const containers = [{ name: "sidecar" }, { name: "openbao" }];
    fixture.kube.put(LOG.replace("/log", ""), { metadata: { name: "openbao-1" }, spec: { containers } });
    const line = '{"@level":"info","@message":"vault is unsealed","@module":"core"}\n';
    fixture.kube.answer("text", LOG, (_path, { container }) => (container === "openbao" ? line + line : ""));
    assert.equal(await wasUnsealedTwice(fixture.context, "openbao-1", 0), true);
  });

  for (const [title, voter, replaced] of [
    ["is replaced, by its uid, while it has no vote: no write is lost", false, 1],
    ["is left alone once it has a vote: two voters need both", true, 0],
  ] as const)
    it(`with two starts ${title}`, async () => {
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

describe("a voter that was restarted while followers join (F1): of two voters one alone leads nothing", () => {
  simulateTime();

  /** What `step` does first while openbao-1 is sealed and openbao-0 cannot lead without it: "key" or "scale". */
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

  it("it is waited for before cluster ids are compared: a sealed node names none (I28)", async () => {
    const fixture = twoPods(true);
    const server = fixture.servers["openbao-1"]!;
    const { seal } = server;
    server.seal = { ...seal, sealed: true, cluster_id: undefined };
    setTimeout(() => (server.seal = seal), 300);
    assert.equal((await follower.verify(fixture.context, {}))["clusterId"], seal["cluster_id"]);
  });

  it("it gets its key before one more node comes", async () =>
    assert.deepEqual(await firstActs("follower-2", 2), ["key for openbao-1", "scale"]));

  it("it gets it from its own step, which waits for no leader before", async () =>
    assert.deepEqual(await firstActs("follower-1", 2), ["key for openbao-1"]));

  it("openbao-0 gets its own where no hook has opened it since stage cutover", async () =>
    assert.deepEqual(await firstActs("follower-1", 1, true), ["key for openbao-0", "scale"]));

  it("it is started again where somebody has scaled it away", async () =>
    assert.deepEqual(await firstActs("follower-1", 1), ["scale"]));
});

describe("the audit log of a new server (I52)", () => {
  simulateTime();

  /** The logs whose folders a Job makes on the follower's audit volume. */
  const madeFor = async (log: string): Promise<(string | undefined)[]> => {
    const fixture = jobsEnd(twoPods(true), 0, { logs: 1 });
    fixture.kube.answer("text", LOG, () => START);
    const volumeClaimTemplates = [{ metadata: { name: "audit" } }];
    fixture.kube.patch(STATEFUL_SET, { spec: { volumeClaimTemplates } });
    const text = `storage "raft" {}\naudit "file" "file/" {\n options {\n file_path = "${log}"\n }\n}`;
    fixture.serverConfig(text);
    await follower.act(fixture.context);
    return fixture.kube.writes.flatMap(({ verb, path, body }) =>
      verb === "create" && path === JOBS ? [fileOfJob(body as V1Job, "logs")] : [],
    );
  };

  it("gets its folder by a Job: the server would make it so that nobody can enter it", async () =>
    assert.deepEqual(await madeFor("/openbao/audit/logs/a.log"), ["logs/a.log\n"]));

  it("needs none at the top of the volume", async () =>
    assert.deepEqual(await madeFor("/openbao/audit/a.log"), []));

  it("is looked at once also where the values of a landed move have brought the server", async () => {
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

/** openbao-1 has joined, is open, and has started twice. */
function twoPods(voter: boolean): StepFixture {
  const fixture = pausedOnRaft("follower-1").statefulSet(2);
  fixture.servers["openbao-1"] = { ...fakeServer("raft", "test-token"), isLeader: false, health: 429 };
  fixture.pod("openbao-1", "uid-1");
  vote(fixture, voter);
  fixture.kube.answer("text", LOG, () => START + START);
  return fixture;
}

describe("a follower that has not joined (F49, F52)", () => {
  simulateTime();

  it("is given no key: it would open nothing, and the leader's answer would come too late; DNS and both ports are named", async () => {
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

describe("a node that is lost", () => {
  simulateTime();

  it("with the leader on it, while the third joins: the votes are counted by whoever leads now (F42)", async () => {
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
