import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";

const pending: (() => void)[] = [];

/** Runs `undo` when mocha has finished the test file, or all files if it does not run them in parallel. */
export function afterTests(undo: () => void): void {
  pending.push(undo);
}

/** Mocha's root hook, set in rootHooks.ts. It also runs at exit, because a dry run calls no hooks. */
export function cleanUp(): void {
  for (const undo of pending.splice(0).reverse()) undo();
}
process.on("exit", cleanUp);

/** Starts the server on loopback, and closes it after the tests. @returns its port */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  afterTests(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}
