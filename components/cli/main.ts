import { programVersion } from "../config/programVersion.ts";
import { initCommand } from "./init/initCommand.ts";
import { reportCommand } from "./report/reportCommand.ts";
import { rollbackCommand } from "./rollback/rollbackCommand.ts";
import { repairCommand } from "./servers/repairCommand.ts";
import { restartCommand } from "./servers/restartCommand.ts";
import { unsealCommand } from "./servers/unsealCommand.ts";
import { snapshotCommand } from "./snapshotCommand.ts";
import { stageCommand } from "./stage/stageCommand.ts";
import { statusCommand } from "./statusCommand.ts";
import { INTERRUPTED, Interrupted, print, printError, type Command } from "./terminal.ts";
import { protectProject } from "./protectProject.ts";

export const COMMANDS: Readonly<Record<string, Command>> = {
  init: initCommand,
  status: statusCommand,
  stage: stageCommand,
  rollback: rollbackCommand,
  unseal: unsealCommand,
  restart: restartCommand,
  repair: repairCommand,
  snapshot: snapshotCommand,
  report: reportCommand,
};

export const USAGE = `npx openbao-raft-migration COMMAND   (in a checkout: npm run COMMAND --)
  init                finds your OpenBao, and creates a Pulumi project for it
  status STACK        shows the state of the migration, and the next command
  stage STACK STAGE   previews, asks, and runs the stages up to STAGE
  rollback STACK      undoes the migration; by default it keeps every write
  unseal STACK        unseals the servers after their pods have restarted
  restart STACK       replaces outdated pods one at a time, as for an upgrade
  repair STACK        undoes a sync or upgrade that applied the old Helm values
  snapshot STACK FILE saves a Raft snapshot, and verifies it by a test restore
  report STACK        writes a report of the migration, for a change ticket
  rehearse [options]  tries the whole migration on a throw-away cluster
COMMAND --help lists a command's options, and --version prints the version.`;

/** A reader such as `head` may close the pipe early, and a terminal may close. That must not end a run in the middle of a stage. */
function ignoreClosedOutput(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE" && error.code !== "EIO") throw error;
}

/** Runs a command, and sets the exit code. */
export async function main([verb = "", ...args]: readonly string[]): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) stream.on("error", ignoreClosedOutput);
  const command = Object.hasOwn(COMMANDS, verb) ? COMMANDS[verb] : undefined;
  try {
    if (verb === "--help") return print(USAGE);
    if (verb === "--version") return print(programVersion());
    if (command === undefined)
      throw new Error(`Expected a command, but found "${[verb, ...args].join(" ")}".\n${USAGE}`);
    if (args.includes("--help")) return print(command.usage);
    protectProject().forEach(printError);
    process.exitCode = await command.run(args);
  } catch (error) {
    printError(error instanceof Error ? error.message : String(error));
    process.exitCode = error instanceof Interrupted ? INTERRUPTED : 1;
  }
}
