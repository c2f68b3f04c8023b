import assert from "node:assert/strict";
import { joinPod } from "../../../components/server/joining.ts";
import { fakeServer, intercepted } from "../../support/fakes/fakeOpenBao.ts";
import { PODS, pausedOnRaft } from "../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const SERVER = { name: "openbao" };

/** Returns true if the program sends the key to a follower that would be unsealed without it a second later. */
async function sendsKey(spec: object): Promise<boolean> {
  const fixture = pausedOnRaft("follower-1").statefulSet(2);
  fixture.pod("openbao-1", "uid-1");
  fixture.kube.patch(`${PODS}/openbao-1`, { spec });
  const server = { ...fakeServer("raft", "test-token"), isLeader: false };
  fixture.servers["openbao-1"] = server;
  server.seal["sealed"] = true;
  let firstLook: number | undefined;
  const bao = intercepted(fixture.context, ({ pod, path }) => {
    if (pod !== "openbao-1") return undefined;
    firstLook ??= performance.now();
    const isKey = path === "/v1/sys/unseal";
    if (isKey || performance.now() - firstLook > 1000) server.seal["sealed"] = false;
    return isKey ? { status: 200, body: server.seal } : undefined;
  });
  return joinPod({ ...fixture.context, bao }, "openbao-1");
}

describe("a sealed follower that has joined (I3, F70)", () => {
  simulateTime();

  it("gets the key at once if nothing in its pod could unseal it", async () =>
    assert.equal(await sendsKey({ containers: [SERVER] }), true));

  for (const [what, spec] of Object.entries({
    "postStart hook": { containers: [{ ...SERVER, lifecycle: { postStart: {} } }] },
    sidecar: { containers: [SERVER, { name: "unsealer" }] },
    "init container": {
      containers: [SERVER],
      initContainers: [{ name: "unsealer", restartPolicy: "Always" }],
    },
  }))
    it(`is not sent the key at once if its ${what} may unseal it`, async () =>
      assert.equal(await sendsKey(spec), false));
});
