import assert from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import { isTransient, kubeClient, type KubeClient } from "../../../../components/cluster/kubeClient";
import { KubeTransport } from "../../../../components/cluster/kubeTransport";
import { configOf } from "../../../support/fakes/apiServer";
import { listen } from "../../../support/cleanUp";

const PODS = "/api/v1/pods";

/** When each request came to an API server that `answer` plays, in milliseconds from the first. */
async function requestsOf(
  answer: (response: ServerResponse, url: string) => void,
  ask: (kube: KubeClient) => Promise<unknown>,
): Promise<number[]> {
  const times: number[] = [];
  const server = createServer((request, response) => {
    times.push(performance.now());
    request.resume().on("end", () => answer(response, request.url ?? ""));
  });
  await listen(server);
  const kube = kubeClient(configOf(server));
  try {
    await ask(kube);
  } finally {
    kube.close();
  }
  return times.map((time) => time - times[0]!);
}

describe("a read of an API server in trouble", () => {
  for (const status of [429, 500, 503, 504])
    it(`is sent again after HTTP ${status}, and gives the answer (F12)`, async () => {
      const answers = [status, 200];
      const times = await requestsOf(
        (response) => response.writeHead(answers.shift()!).end('{"kind":"Pod"}'),
        async (kube) => assert.deepEqual(await kube.get(`${PODS}/a`), { kind: "Pod" }),
      );
      assert.equal(times.length, 2);
    });

  it("is sent again after a reply that was cut in the middle, whatever its status says (F14)", async () => {
    let cut = true;
    const times = await requestsOf(
      (response) => {
        if (!cut) return void response.end('{"kind":"Pod"}');
        cut = false;
        response.write('{"kind":', () => response.destroy());
      },
      async (kube) => assert.deepEqual(await kube.get(`${PODS}/a`), { kind: "Pod" }),
    );
    assert.equal(times.length, 2);
  });

  it("ends after four tries, each pause longer than the one before (F11, F12)", async () => {
    const [, second = 0, third = 0, fourth = 0, ...more] = await requestsOf(
      (response) => response.writeHead(503).end(),
      (kube) => assert.rejects(kube.get(`${PODS}/a`), { status: 503 }),
    );
    assert.deepEqual(more, []);
    const pauses = [second, third - second, fourth - third];
    assert.ok(pauses[0]! > 200 && pauses[1]! > pauses[0]! && pauses[2]! > pauses[1]!, pauses.join(", "));
  });
});

describe("an API server that stalls (F11)", () => {
  const stalls: Record<string, (response: ServerResponse) => void> = {
    "before its reply": () => undefined,
    "in the middle of its reply": (response) => void response.write('{"kind":'),
  };
  for (const [where, answer] of Object.entries(stalls))
    it(`${where} ends the request at its bound, as one that gives no answer`, async () => {
      const started = performance.now();
      await requestsOf(answer, ({ config }) =>
        assert.rejects(
          new KubeTransport(config).send({ method: "PATCH", path: PODS, body: {}, timeoutMs: 100 }),
          isTransient,
        ),
      );
      assert.ok(performance.now() - started < 5000);
    });
});

describe("a wait whose watch ends at once, each time", () => {
  it("makes no tight loop of it (F11)", async () => {
    const times = await requestsOf(
      (response, url) => response.end(url.includes("watch=1") ? '{"type":"ERROR"}\n' : '{"items":[]}'),
      (kube) =>
        assert.rejects(
          kube.waitFor(PODS, "a", (seen) => seen !== undefined, { what: "a", timeoutSeconds: 1 }),
          { reason: "Timeout" },
        ),
    );
    assert.ok(times.length <= 12, `${times.length} requests in a second`);
  });
});

describe("a write of which nobody knows whether it had its effect (F12, F13)", () => {
  const writes: Record<string, (kube: KubeClient) => Promise<unknown>> = {
    create: (kube) => kube.create(PODS, {}),
    replace: (kube) => kube.replace(`${PODS}/a`, {}),
    patch: (kube) => kube.mergePatch(`${PODS}/a`, {}),
    remove: (kube) => kube.remove(`${PODS}/a`),
  };
  const troubles: Record<string, (response: ServerResponse) => void> = {
    "a lost reply": (response) => response.destroy(),
    "HTTP 500": (response) => response.writeHead(500).end(),
    "HTTP 504": (response) => response.writeHead(504).end(),
  };
  for (const [trouble, answer] of Object.entries(troubles))
    it(`is sent once, and its step looks again: ${trouble}`, async () => {
      for (const [verb, write] of Object.entries(writes)) {
        const times = await requestsOf(answer, (kube) => assert.rejects(write(kube), { name: "KubeError" }));
        assert.equal(times.length, 1, verb);
      }
    });
});
