import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { runCommand } from "./runCommand.ts";

describe("a command that npm test runs", () => {
  it("is counted by its mocha summary, plus one failure for a non-zero exit code", async () => {
    const script = "console.log('  3 passing'); process.exitCode = 1";
    const stop = new AbortController().signal;
    const { count } = await runCommand([process.execPath, "-e", script], { live: false, stop });
    assert.deepEqual(count, { passed: 3, failed: 1, skipped: 0 });
  });

  it("is stopped together with its child process, even if the child ignores SIGTERM", async () => {
    // The child holds a connection for as long as it lives.
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const child = "process.on('SIGTERM', () => {}); net.connect(Number(process.argv[1]), '127.0.0.1')";
    const parent =
      "child_process.spawn(process.execPath, ['-e', ...process.argv.slice(1)], { stdio: 'inherit' })";
    const { port } = server.address() as AddressInfo;
    const stop = new AbortController();
    const command = [process.execPath, "-e", parent, child, String(port)];
    const running = runCommand(command, { live: false, stop: stop.signal, graceMs: 50 });
    const [socket] = (await once(server, "connection")) as [Socket];
    server.close();
    stop.abort();
    const [{ count }] = await Promise.all([running, once(socket.resume(), "close")]);
    assert.equal(count.failed, 1);
  });
});
