import { initCommand } from "./init/initCommand";
import { reportCommand } from "./report/reportCommand";
import { rollbackCommand } from "./rollback/rollbackCommand";
import { snapshotCommand } from "./snapshotCommand";
import { stageCommand } from "./stage/stageCommand";
import { statusCommand } from "./statusCommand";
import { print, say, type Command } from "./terminal";

const COMMANDS: Readonly<Record<string, Command>> = {
  init: initCommand,
  status: statusCommand,
  stage: stageCommand,
  rollback: rollbackCommand,
  snapshot: snapshotCommand,
  report: reportCommand,
};

const USAGE = `npx openbao-raft-migration COMMAND   (in a checkout: npm run COMMAND --)
  init                finds your OpenBao, and makes a Pulumi project for it here
  status STACK        says where the move stands, and what to type next
  stage STACK STAGE   previews a stage, asks, and carries out what it showed
  rollback STACK      takes the move back, with every write
  snapshot STACK FILE saves a Raft snapshot, and proves it by a restore
  report STACK        writes the report of the move, for a change ticket
  rehearse [options]  tries the whole move on a cluster that can be thrown away
COMMAND --help lists a command's options.`;

/** Runs a command, and sets the exit code. */
export async function main([verb = "", ...words]: readonly string[]): Promise<void> {
  const command = Object.hasOwn(COMMANDS, verb) ? COMMANDS[verb] : undefined;
  try {
    if (verb === "--help") return print(USAGE);
    if (command === undefined) throw new Error(`found "${[verb, ...words].join(" ")}"\n${USAGE}`);
    if (words.includes("--help")) return print(command.usage);
    process.exitCode = await command.run(words);
  } catch (error) {
    say(error instanceof Error ? error.message : String(error));
    process.exitCode = 1;
  }
}
