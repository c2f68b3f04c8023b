import assert from "node:assert/strict";
import { mock } from "node:test";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { ReadWindow, windowFor } from "../../../../components/openbao/inventory/readWindow.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { modelContent, ModelOpenBao } from "../../../support/fakes/modelOpenBao.ts";
import { POD } from "../../../support/fixtures/stepContext.ts";
import { RoundTrips } from "../../../support/fakes/roundTrips.ts";

/** Reads 1,000 secrets from a server that needs `serverMs` for each request. */
async function read(roundTripMs: number, serverMs: number, memory?: string): Promise<RoundTrips> {
  const content = modelContent();
  for (let n = 0; n < 1000; n++) content.kv1[`secret-${n}`] = { n };
  const spec = { containers: [{ name: "openbao", resources: { limits: { memory } } }] };
  const kube = Object.assign(new FakeKube().put(POD, { spec }), { roundTripMs });
  const window = await windowFor(kube, "openbao", "openbao-0");
  const trips = new RoundTrips();
  const clock = mock.method(performance, "now", () => trips.count * (roundTripMs + serverMs));
  const options = { hmacKey: Buffer.alloc(32), window };
  await takeInventory(trips.to(new ModelOpenBao(content)), "token", options).finally(() =>
    clock.mock.restore(),
  );
  return trips;
}

describe("the number of parallel reads of an inventory", () => {
  it("is 8 if the network latency is low, however fast or slow the server is", async () => {
    for (const serverMs of [0, 2, 200]) assert.equal((await read(3, serverMs)).widest, 8);
  });

  it("grows to 64 with a latency of 100 ms, so that 1,000 secrets take at most 30 round trips", async () => {
    const { count, widest } = await read(100, 2);
    assert.ok(count <= 30, `${count} round trips`);
    assert.equal(widest, 64);
  });

  it("grows only to 16 if the server is as slow as the network, so that 8 requests are at the server at a time", async () => {
    assert.equal((await read(100, 100)).widest, 16);
  });

  it("is lower for a server with a low memory limit", async () => {
    assert.equal((await read(100, 2, "128Mi")).widest, 16);
    assert.equal((await read(100, 2, "48Mi")).widest, 8);
  });

  it("drops again when the server slows down", () => {
    const window = new ReadWindow(100);
    for (const durationMs of [101, 2000]) for (let n = 0; n < 64; n++) window.record(durationMs);
    assert.ok(window.parallel <= 9);
  });
});
