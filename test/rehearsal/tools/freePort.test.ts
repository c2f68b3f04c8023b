import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { freePort } from "../../../rehearsal/tools/freePort.ts";

const LOWEST_EPHEMERAL_PORT = 32_768;

describe("a free port for a program that binds it later", () => {
  it("is below the kernel's ephemeral range, and is never returned twice", async () => {
    const ports = await Promise.all(Array.from({ length: 50 }, freePort));
    assert.equal(new Set(ports).size, 50);
    assert.ok(Math.max(...ports) < LOWEST_EPHEMERAL_PORT, ports.join());
  });

  it("is never a port on which a server already listens", async () => {
    const next = (await freePort()) + 1;
    const server = createServer().listen(next, "127.0.0.1");
    // If another process already uses the port, that serves this test just as well.
    await once(server, "listening").catch((error) => assert.equal(error.code, "EADDRINUSE"));
    try {
      assert.notEqual(await freePort(), next);
    } finally {
      server.close();
    }
  });
});
