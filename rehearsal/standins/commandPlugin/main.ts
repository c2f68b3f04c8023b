// A stand-in for the @pulumi/command plugin, used only if the real plugin is not installed (see README.md in
// this folder). The Pulumi engine starts this program with the engine's address as the last argument. The
// program prints the port on which it listens.
import * as grpc from "@grpc/grpc-js";
import { readFileSync } from "node:fs";
import { Engine } from "./engine.ts";
import { refuseCommands, runningCommands, signalCommands } from "./runCommand.ts";
import { makeServer } from "./server.ts";

// The engine kills a plugin that does not exit within 5 s, so the running commands must be stopped sooner
// than that.
const GRACE_MS = 4_000;
let exiting = false;

/** Gives the running commands a grace period to exit, kills any that remain, and then calls `then`. */
function afterCommands(then: () => void): void {
  refuseCommands();
  const deadline = Date.now() + GRACE_MS;
  const poll = (): void => {
    if (runningCommands() > 0 && Date.now() < deadline) {
      setTimeout(poll, 50);
      return;
    }
    signalCommands("SIGKILL");
    then();
  };
  poll();
}

function exitAfterCommands(signalAll: () => void): void {
  if (exiting) return;
  exiting = true;
  signalAll();
  afterCommands(() => process.exit(0));
}

/**
 * Returns true if this process leads its process group. The Pulumi engine starts each plugin as a group
 * leader and sends signals to the whole group.
 */
function leadsItsGroup(): boolean {
  try {
    const stat = readFileSync("/proc/self/stat", "utf8");
    return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[2]) === process.pid;
  } catch {
    return false;
  }
}

/**
 * Sends SIGTERM to the commands and, if possible, to their child processes. Nothing else would stop them
 * after the engine has exited.
 */
function terminateGroup(): void {
  if (leadsItsGroup()) process.kill(-process.pid, "SIGTERM");
  else signalCommands("SIGTERM");
}

const address = process.argv.at(-1) ?? "";
if (!/:\d+$/.test(address)) {
  console.error(
    `Found "${address}" as the last argument; expected the engine's address. Only pulumi starts this file.`,
  );
  process.exit(1);
}
const engine = new Engine(address);
const server = makeServer(engine, () => {
  signalCommands("SIGINT");
  afterCommands(() => undefined);
});
// If this process leads its group, the commands have already received the SIGINT. It is not forwarded,
// because a command might treat a second SIGINT as a request to abort immediately.
process.on("SIGINT", () => exitAfterCommands(() => leadsItsGroup() || signalCommands("SIGINT")));
process.on("SIGTERM", () => exitAfterCommands(() => signalCommands("SIGTERM")));
engine.onGone(() => exitAfterCommands(terminateGroup));
server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) => {
  if (error) throw error;
  console.log(port);
});
