import assert from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import { isTransient, kubeClient, type KubeClient } from "../../../../components/cluster/kubeClient.ts";
import { KubeTransport } from "../../../../components/cluster/kubeTransport.ts";
import { configOf } from "../../../support/fakes/apiServer.ts";
import { listen } from "../../../support/cleanUp.ts";

const PODS = "/api/v1/pods";

/**
 * Runs `ask` against an API server that replies with `answer`. Returns when each request arrived, in
 * milliseconds after the first.
 */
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

describe("a read from a failing API server", () => {
  for (const status of [429, 500, 503, 504])
    it(`is retried after HTTP ${status}, and then succeeds (F12)`, async () => {
      const answers = [status, 200];
      const times = await requestsOf(
        (response) => response.writeHead(answers.shift()!).end('{"kind":"Pod"}'),
        async (kube) => assert.deepEqual(await kube.get(`${PODS}/a`), { kind: "Pod" }),
      );
      assert.equal(times.length, 2);
    });

  it("is retried if the reply is cut off in the middle, although its status was 200 (F14)", async () => {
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

  it("fails after four attempts, with a longer pause before each retry (F11, F12)", async () => {
    const [, second = 0, third = 0, fourth = 0, ...more] = await requestsOf(
      (response) => response.writeHead(503).end(),
      (kube) => assert.rejects(kube.get(`${PODS}/a`), { status: 503 }),
    );
    assert.deepEqual(more, []);
    const pauses = [second, third - second, fourth - third];
    assert.ok(pauses[0]! > 200 && pauses[1]! > pauses[0]! && pauses[2]! > pauses[1]!, pauses.join(", "));
  });
});

describe("a request to an API server that stalls (F11)", () => {
  const stalls: Record<string, (response: ServerResponse) => void> = {
    "before its reply": () => undefined,
    "in the middle of its reply": (response) => void response.write('{"kind":'),
  };
  for (const [where, answer] of Object.entries(stalls))
    it(`fails with a transient error at its timeout if the server stalls ${where}`, async () => {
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

describe("a wait whose watch always ends at once", () => {
  it("pauses between its requests instead of running in a tight loop (F11)", async () => {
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

describe("a write that may or may not have taken effect (F12, F13)", () => {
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
    it(`is not retried by the Kubernetes client after ${trouble}`, async () => {
      for (const [verb, write] of Object.entries(writes)) {
        const times = await requestsOf(answer, (kube) => assert.rejects(write(kube), { name: "KubeError" }));
        assert.equal(times.length, 1, verb);
      }
    });
});
