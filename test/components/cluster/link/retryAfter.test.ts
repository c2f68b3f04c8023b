// client-go 0.34 repeats a request after HTTP 429 or 5xx if Retry-After is a whole number (checkWait in rest/with_retry.go),
// at most ten times (maxRetries in rest/request.go).
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { underLease } from "../../../../components/access/underLease.ts";
import { kubeClient, KubeError, type KubeClient } from "../../../../components/cluster/kubeClient.ts";
import { followRetryAfter } from "../../../../components/cluster/link/retryAfter.ts";
import { observe } from "../../../../components/gate/read/observed.ts";
import { afterTests, listen } from "../../../support/cleanUp.ts";
import { configOf } from "../../../support/fakes/apiServer.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { withSimulatedTime } from "../../../support/simulatedTime.ts";

async function busyServer(refusals: number, status = 429, retryAfter = "0") {
  const seen = { requests: 0 };
  const server = createServer((request, response) => {
    request.resume();
    response.writeHead(seen.requests++ < refusals ? status : 200, { "retry-after": retryAfter }).end("{}\n");
  });
  await listen(server);
  const kube = kubeClient(configOf(server));
  afterTests(() => kube.close());
  return { kube, seen };
}

const REQUESTS: Record<string, (kube: KubeClient) => Promise<unknown>> = {
  read: (kube) => kube.get("/a"),
  write: (kube) => kube.create("/a", {}),
  stream: (kube) => kube.lines("/a", {}, () => true, { timeoutSeconds: 30 }),
};

describe("the Kubernetes client, if the API server sends Retry-After", () => {
  for (const [kind, send] of Object.entries(REQUESTS))
    it(`retries a ${kind} at most ten times after HTTP 429`, async () => {
      await send((await busyServer(10)).kube);
      const { kube, seen } = await busyServer(11);
      await assert.rejects(send(kube), { status: 429 });
      assert.equal(seen.requests, 11);
    });

  it("retries a read, but not a write, after a server error (5xx)", async () => {
    await (await busyServer(10, 503)).kube.get("/a");
    await assert.rejects((await busyServer(1, 504)).kube.create("/a", {}), { status: 504 });
  });

  it("does not retry a write if the header is not a number", async () => {
    await assert.rejects((await busyServer(1, 429, "soon")).kube.create("/a", {}), { status: 429 });
  });

  it("does not retry a write after the Lease was lost", async () => {
    const { kube, seen } = await busyServer(1);
    const { context } = new StepFixture("stop");
    const lease = { ...context.lease, assertHeld: async () => assert.equal(seen.requests, 0, "lost") };
    await assert.rejects(underLease({ ...context, kube }, lease).kube.remove("/a"), /lost/);
    assert.equal(seen.requests, 1);
  });

  const call = { method: "GET", path: "/a" };
  const busy = Object.assign(new KubeError("busy", 429, ""), { retryAfterSeconds: 4 });

  it("waits as long as the server asks, even beyond the gate's timeout", () =>
    withSimulatedTime(async () => {
      const started = Date.now();
      const send = () => (Date.now() - started < 40_000 ? Promise.reject(busy) : Promise.resolve("answer"));
      const seen = await observe("a", 5_000, () =>
        followRetryAfter(call, new AbortController().signal, send),
      );
      assert.deepEqual(seen, { known: true, value: "answer" });
    }));

  it("does not wait or retry once it is closed", async () => {
    let requests = 0;
    const send = () => (requests++, Promise.reject(busy));
    await assert.rejects(followRetryAfter(call, AbortSignal.abort(), send), busy);
    assert.equal(requests, 1);
  });
});
