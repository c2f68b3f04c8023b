import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { Exec } from "../../../components/cluster/kubernetesLibrary.ts";
import { remedyOf } from "../../../components/config/remedy.ts";
import type { Json } from "../../support/fakes/fakeKubeRules.ts";
import { FollowerFixture } from "../../support/fixtures/followerFixture.ts";
import { PODS } from "../../support/fixtures/stepContext.ts";
import { rejection } from "../../support/refuses.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const POD = `${PODS}/openbao-1`;

function hanging(hostPID = false): Json {
  const waiting = { waiting: { reason: "ContainerCreating" }, running: null };
  return {
    spec: { hostPID, containers: [{ name: "openbao", lifecycle: { postStart: { exec: {} } } }] },
    status: { phase: "Pending", containerStatuses: [{ name: "openbao", state: waiting }] },
  };
}

describe("a follower whose postStart hook hangs (F42)", () => {
  simulateTime();
  const exec = Object.getOwnPropertyDescriptor(Exec.prototype, "exec")!;
  afterEach(() => void Object.defineProperty(Exec.prototype, "exec", exec));

  /** Runs the step with a kubelet that keeps the deleted pod until a command has run in it. */
  async function fail({ mayExec = true, hostPID = false, hasEvents = true, reason = "Started" } = {}) {
    const raft = new FollowerFixture();
    const { kube } = raft.fixture;
    raft.podPatch = hanging(hostPID);
    const involvedObject = { kind: "Pod", uid: "uid-of-1", fieldPath: "spec.containers{openbao}" };
    if (hasEvents)
      kube.put("/api/v1/namespaces/openbao/events/one", { type: "Normal", reason, involvedObject });
    let pod: Json | undefined;
    kube.onWrite(({ path }) => {
      if (!path.endsWith("/scale")) return;
      if (raft.replicas > 1) pod = kube.peek(POD);
      else kube.put(POD, pod!).patch(POD, { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z" } });
    });
    kube.answer("remove", POD, () => ({}));
    const targets: string[] = [];
    Exec.prototype.exec = (_namespace, name, container) => {
      targets.push(`${name}/${container}`);
      if (!mayExec) return Promise.reject(new Error("Unexpected server response: 403"));
      const socket = Object.assign(new EventEmitter(), { terminate: () => undefined });
      setTimeout(() => (kube.drop(POD), socket.emit("close")), 100);
      return Promise.resolve(socket as never);
    };
    const error = await rejection(raft.run("follower-1"));
    assert.deepEqual([raft.leader.isLeader, raft.replicas, raft.voterCounts], [true, 1, [1]]);
    return { raft, targets, message: error.message, remedy: JSON.stringify(remedyOf(error)) };
  }

  for (const hasEvents of [true, false])
    it(`is removed, and the message names the hook, ${hasEvents ? "with" : "without"} Kubernetes events for its pod`, async () => {
      const { raft, targets, message, remedy } = await fail({ hasEvents });
      assert.match(
        message,
        /was removed from the cluster\. The cause: the postStart hook of container openbao in/,
      );
      assert.match(remedy, /even if the server is still sealed/);
      assert.doesNotMatch(remedy, /kill/);
      assert.deepEqual([targets, raft.members], [["openbao-1/openbao"], ["openbao-0"]]);
    });

  it("stays a non-voter if the user may not exec into it, and the remedy has the command that ends the hook", async () => {
    const { raft, message, remedy } = await fail({ mayExec: false });
    assert.match(
      message,
      /OpenBao is available.*has not finished the deletion\. The cause: the postStart hook/,
    );
    assert.match(remedy, /"exec","openbao-1","-c","openbao","--","sh"/);
    assert.doesNotMatch(remedy, /--force/);
    assert.deepEqual([...raft.leader.held!], ["openbao-1"]);
  });

  it("gets no command to kill the hook, neither run nor advised, if its pod has hostPID", async () => {
    const { targets, remedy } = await fail({ hostPID: true });
    assert.deepEqual(targets, []);
    assert.doesNotMatch(remedy, /kill/);
  });

  it("is not removed, but joins in the next run, if the user's tool controls the number of pods", async () => {
    const raft = new FollowerFixture();
    await raft.fixture.done("resume");
    raft.podPatch = { ...hanging(), metadata: { creationTimestamp: new Date().toISOString() } };
    await assert.rejects(raft.run("follower-1"), /did not remove openbao-1.*the postStart hook of container/);
    raft.podPatch = {};
    await raft.run("follower-1");
    assert.deepEqual(raft.members, ["openbao-0", "openbao-1 (no vote)"]);
  });

  it("is not diagnosed while the image is still being pulled", async () =>
    assert.doesNotMatch((await fail({ reason: "Pulling" })).message, /postStart/));
});
