import assert from "node:assert/strict";
import { runPhases } from "../../../components/steps/runStep.ts";
import { restartSealed } from "../../../components/steps/harden/restartSealed.ts";
import { restartNodes } from "../../../components/steps/verify/restartNodes.ts";
import { WHY_NOT_RESTARTED } from "../../../components/run/unsealRounds.ts";
import {
  StepFixture,
  PODS,
  oneNode,
  SERVER_LABELS,
  STATEFUL_SET,
  type Input,
} from "../../support/fixtures/stepContext.ts";
import { type FakePeer, fakeServer, intercepted } from "../../support/fakes/fakeOpenBao.ts";
import { WATCHER_FILE } from "../../../components/run/unwatched.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { MISSING_FILE } from "../../support/takeOver/colleague.ts";
import { underLease } from "../../../components/access/underLease.ts";

const NAMES = ["openbao-0", "openbao-1", "openbao-2"];
const READY = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };

/**
 * Returns three nodes, led by openbao-0. A deleted pod comes back, and a step-down makes openbao-1 the
 * leader.
 */
function cluster() {
  const fixture = new StepFixture("restart-nodes").statefulSet(3);
  const { kube, servers, context } = fixture;
  const peers: FakePeer[] = NAMES.map((pod) => ({ node_id: pod, address: pod, leader: false, voter: true }));
  const removed: string[] = [];
  for (const pod of NAMES) {
    servers[pod] = { ...fakeServer("raft", "test-token"), isLeader: pod === NAMES[0], peers };
    fixture.pod(pod, `${pod}-1`, READY);
    kube.answer("remove", `${PODS}/${pod}`, () => {
      assert.equal(servers[pod]!.isLeader, false, "a leader is never removed");
      removed.push(pod);
      fixture.pod(pod, `${pod}-${removed.length + 1}`, READY);
      return {};
    });
  }
  const bao = intercepted(context, ({ pod, path }) => {
    if (path !== "/v1/sys/step-down") return undefined;
    servers[pod]!.isLeader = false;
    servers["openbao-1"]!.isLeader = true;
    return { status: 204, body: {} };
  });
  return { fixture, removed, context: { ...context, bao } };
}

describe("step restart-nodes", () => {
  it("restarts the standbys one by one, and the leader after it has stepped down", async () => {
    const { context, removed } = cluster();
    const { result, observed } = await runPhases({ ...restartNodes, needsPause: false }, context);
    assert.deepEqual([result, observed], ["done", { restarted: 3 }]);
    assert.deepEqual(removed, ["openbao-1", "openbao-2", "openbao-0"]);
  });

  it("restarts no node while a follower has not applied the leader's index", async () => {
    const { fixture, context, removed } = cluster();
    await fixture.wrote("restart-nodes", "act", { pods: { "openbao-1": "openbao-1-1/0" } });
    for (const pod of NAMES) fixture.servers[pod]!.applied = pod === "openbao-1" ? 400 : 900;
    await assert.rejects(
      Promise.resolve(restartNodes.act(context)),
      /openbao-1 to catch up with the leader's Raft log; last seen: openbao-1 has applied index 400 of 900/,
    );
    assert.deepEqual(removed, []);
    fixture.servers["openbao-1"]!.applied = 900;
    await restartNodes.act(context);
    assert.deepEqual(removed, ["openbao-1"]);
  });

  it("restarts only the nodes that an interrupted run has not restarted yet", async () => {
    const { fixture, context, removed } = cluster();
    await fixture.wrote("restart-nodes", "act", {
      pods: { "openbao-0": "openbao-0-1/0", "openbao-1": "an-earlier-pod/0", "openbao-2": "openbao-2-1/0" },
    });
    await restartNodes.act(context);
    assert.deepEqual(removed, ["openbao-2", "openbao-0"]);
  });

  it("deletes no pod once it has lost its Lease to another run (F9)", async () => {
    const { fixture, context, removed } = cluster();
    await fixture.wrote("restart-nodes", "act", { pods: { "openbao-1": "openbao-1-1/0" } });
    const lost = new Error("the Lease is lost");
    const fence = { ...context.lease, assertHeld: () => Promise.reject(lost) };
    await assert.rejects(Promise.resolve(restartNodes.act(underLease(context, fence))), lost);
    assert.deepEqual(removed, []);
  });
});

describe("step restart-nodes, if stage replicas has already tested a restart of the followers,", () => {
  const step = { ...restartNodes, needsPause: false };

  /**
   * Returns three up-to-date pods after a failover to openbao-2. Step follower-2 has recorded these test
   * restarts.
   */
  async function afterTestRestarts(restartedPods: Record<string, string>) {
    const { fixture, removed, context } = cluster();
    for (const pod of NAMES) fixture.servers[pod]!.isLeader = pod === "openbao-2";
    // The pods of this fixture have no revision, so the StatefulSet must have none either.
    fixture.kube.patch(STATEFUL_SET, { status: { updateRevision: null } });
    await fixture.done("follower-2", { restartedPods });
    return { fixture, removed, context };
  }
  const BOTH = { "openbao-1": "openbao-1-1/0", "openbao-2": "openbao-2-1/0" };

  it("restarts only openbao-0, so that the leader does not change again, and records why", async () => {
    const { fixture, removed, context } = await afterTestRestarts(BOTH);
    const { observed } = await runPhases(step, context);
    assert.deepEqual([removed, fixture.servers["openbao-2"]!.isLeader], [["openbao-0"], true]);
    assert.deepEqual([observed["restarted"], observed["nodes"]], [1, 3]);
    assert.match(String(observed["whyNotRestarted"]), /^An earlier step has already tested a restart/);
    assert.equal((await runPhases(step, context)).result, "already-done");
  });

  it("also restarts a follower whose pod has been replaced since that test", async () => {
    const { removed, context } = await afterTestRestarts({ ...BOTH, "openbao-1": "an-earlier-pod/0" });
    await runPhases(step, context);
    assert.deepEqual(removed, ["openbao-0", "openbao-1"]);
  });
});

describe("step restart-nodes, if key holders unseal the servers,", () => {
  const step = { ...restartNodes, needsPause: false };
  const STARTED = "2026-01-01T10:00:00Z";

  /**
   * Returns three up-to-date pods after a trial and a failover to openbao-1. A deleted pod comes back up to
   * date.
   */
  async function held(input: Input, proofs = ["trial", "failover-drill"]) {
    const { fixture, removed, context } = cluster();
    const put = (pod: string, revision: string, creationTimestamp = STARTED): void => {
      const labels = { ...SERVER_LABELS, "controller-revision-hash": revision };
      const metadata = {
        name: pod,
        namespace: "openbao",
        uid: `${pod}-${revision}-${creationTimestamp}`,
        labels,
        creationTimestamp,
      };
      fixture.kube.put(`${PODS}/${pod}`, {
        metadata,
        spec: { nodeName: "node-1" },
        status: READY,
      });
    };
    for (const pod of NAMES) {
      put(pod, "rev-1");
      fixture.servers[pod]!.isLeader = pod === "openbao-1";
      fixture.kube.answer("remove", `${PODS}/${pod}`, () => {
        removed.push(pod);
        put(pod, "rev-1", "2026-01-01T12:00:00Z");
        return {};
      });
    }
    for (const proof of proofs) await fixture.done(proof, { to: "openbao-1" });
    const changeConfig = (time: string): void => {
      const metadata = { managedFields: [{ time, fieldsV1: { "f:data": {} } }] };
      fixture.kube.put("/api/v1/namespaces/openbao/configmaps/openbao-config", { metadata });
    };
    changeConfig(STARTED);
    const ctx = { ...context, input: { ...context.input, unseal: "people" as const, ...input } };
    return { fixture, removed, put, changeConfig, ctx };
  }

  it("restarts no node if a snapshot restore drill is planned, and says why on the screen and in the journal", async () => {
    const { fixture, removed, ctx } = await held({ hasSnapshotDrill: true });
    const { observed } = await runPhases(step, ctx);
    assert.deepEqual(
      [removed, observed],
      [[], { restarted: 0, nodes: 3, whyNotRestarted: WHY_NOT_RESTARTED }],
    );
    assert.ok(fixture.said.includes(`not restarted: ${NAMES.join(", ")}. ${WHY_NOT_RESTARTED}`));
  });

  it("restarts only openbao-0 if no restore drill is planned, and finds nothing to do the second time", async () => {
    const { removed, ctx } = await held({});
    assert.equal((await runPhases(step, ctx)).observed["restarted"], 1);
    assert.equal((await runPhases(step, ctx)).result, "already-done");
    assert.deepEqual(removed, ["openbao-0"]);
  });

  it("still restarts a pod that runs an older revision of the StatefulSet", async () => {
    const { fixture, removed, put, ctx } = await held({ hasSnapshotDrill: true });
    put("openbao-2", "rev-0");
    assert.equal((await runPhases(step, ctx)).observed["restarted"], 1);
    assert.deepEqual(removed, ["openbao-2"]);
    assert.match(fixture.said[0]!, /^openbao-2 has to be restarted/);
  });

  it("still restarts a pod that is older than the server config", async () => {
    const { removed, put, changeConfig, ctx } = await held({ hasSnapshotDrill: true });
    changeConfig("2026-01-01T10:30:00Z");
    for (const pod of NAMES.slice(1)) put(pod, "rev-1", "2026-01-01T11:00:00Z");
    await runPhases(step, ctx);
    assert.deepEqual(removed, ["openbao-0"]);
  });

  it("restarts all nodes if the journal lacks the trial migration or the failover drill", async () => {
    for (const proof of ["trial", "failover-drill"]) {
      const { fixture, ctx } = await held({ hasSnapshotDrill: true }, [proof]);
      for (const pod of NAMES) fixture.servers[pod]!.isLeader = pod === "openbao-0";
      assert.deepEqual((await runPhases(step, ctx)).observed, { restarted: 3 });
    }
  });
});

describe("step restart-nodes in a migration to a single node", () => {
  keepEnvironment(WATCHER_FILE);

  it("restarts the node anyway, unseals it at once, and reports the length of the outage", async () => {
    const one = oneNode("restart-nodes");
    const server = one.servers["openbao-0"]!;
    // The pod's postStart hook is still waiting.
    const pending = { phase: "Pending" };
    one.pod("openbao-0", "first", pending);
    one.kube.answer("remove", `${PODS}/openbao-0`, () => {
      server.seal = { ...server.seal, sealed: true };
      one.pod("openbao-0", "second", pending);
      return {};
    });
    const bao = intercepted(one.context, ({ path }) => {
      if (path !== "/v1/sys/unseal") return undefined;
      server.seal = { ...server.seal, sealed: false };
      return { status: 200, body: {} };
    });
    const { observed } = await runPhases({ ...restartNodes, needsPause: false }, { ...one.context, bao });
    assert.equal(observed["restarted"], 1);
    assert.ok(Number(observed["outageSeconds"]) < 5, String(observed["outageSeconds"]));
    assert.match(one.said.join("\n"), /the only node.*\n.*after an outage of [\d.]+ s/);
  });

  it("does not restart the node after the terminal has closed", async () => {
    process.env[WATCHER_FILE] = MISSING_FILE;
    const one = oneNode("restart-nodes");
    one.pod("openbao-0", "first");
    await assert.rejects(
      runPhases({ ...restartNodes, needsPause: false }, one.context),
      /was closed, so the server was not stopped/,
    );
  });
});

describe("the restart after stage harden has changed the unseal method", () => {
  /** Returns the messages of a restart after which openbao-1 stays sealed. */
  async function messagesWith(harden: Input["harden"]): Promise<string> {
    const { fixture, context } = cluster();
    fixture.kube.answer("remove", `${PODS}/openbao-1`, () => {
      fixture.servers["openbao-1"]!.seal["sealed"] = true;
      fixture.pod("openbao-1", "openbao-1-2", READY);
      return {};
    });
    const keys = () => Promise.reject(new Error("the stored key was read"));
    const ctx = { ...context, keys, input: { ...context.input, step: "restart-sealed", harden } };
    await runPhases(restartSealed, ctx).catch((error: Error) => fixture.said.push(error.message));
    return fixture.said.join("\n");
  }

  it("asks the key holders to unseal once they have the key shares, and does not read the stored key", async () => {
    const said = await messagesWith({ shares: {} } as Input["harden"]);
    assert.match(said, /Unseal round of stage harden/);
    assert.doesNotMatch(said, /the stored key was read/);
  });

  it("does not ask the key holders to unseal if no key shares were created", async () => {
    assert.doesNotMatch(await messagesWith(undefined), /Unseal round/);
  });
});
