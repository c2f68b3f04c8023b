import type { MigrationConfig } from "../../config/configSchema.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import { passphraseFor } from "../passphrase.ts";
import { stackConfig, stackName } from "../stackFile.ts";
import { withFolderLock } from "../stage/folderLock.ts";
import { createStageIo, isVerbose } from "../stage/stageCommand.ts";
import { previewAndRun, type StageIo } from "../stage/stageRun.ts";
import { parseArguments, type Command } from "../terminal.ts";
import { liveDiscardedWrites, type DiscardedWrites } from "./discarded.ts";
import { rollback as rollbackBy, stackCommandLine } from "../../config/commands.ts";

const USAGE = `npm run rollback -- STACK [--one-node | --discard-writes] [--yes] [--verbose]
  (with the installed package: npx openbao-raft-migration rollback STACK)
  Undoes the migration, which is possible until stage land. It shows a preview,
  asks for confirmation, sets the config key rollback, and runs the rollback.
  without a flag    returns to the single server, on the storage that it had,
                    and keeps every write
  --one-node        returns to one node on Raft without an outage, and keeps
                    every write
  --discard-writes  returns to the old store as it was at the cutover, and
                    LOSES all later writes; works even if Raft is broken
  --yes             does not ask for confirmation
  --verbose         shows Pulumi's own output, and lists every check
Exit code: 0 done, 10 refused and nothing was changed, 1 failed`;

const SWITCH = { type: "boolean", default: false } as const;
const OPTIONS = { "one-node": SWITCH, "discard-writes": SWITCH, yes: SWITCH, verbose: SWITCH };

export interface RollbackArguments {
  readonly stack: string;
  readonly mode: RollbackMode;
  readonly yes: boolean;
  readonly verbose: boolean;
}

export const rollbackCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  run(args) {
    const request = parseRollbackArguments(args);
    const io = createStageIo("rollback", { ...request, json: false });
    const config = stackConfig(io.folder, request.stack);
    refuseUnsupportedMode(request, config);
    const discarded = liveDiscardedWrites(io.folder, request.stack, config);
    return withFolderLock(request.stack, io, () => runRollback(request, io, discarded));
  },
};

/**
 * Parses the arguments of the `rollback` command.
 * @throws Error with the usage text if they are invalid
 */
export function parseRollbackArguments(args: readonly string[]): RollbackArguments {
  const { values, positionals } = parseArguments(args, OPTIONS, USAGE);
  const [mode = "keep-writes", other] = (["one-node", "discard-writes"] as const).filter(
    (one) => values[one],
  );
  if (other !== undefined) throw new Error(`Choose one: --one-node or --discard-writes.\n${USAGE}`);
  return {
    stack: stackName(positionals, USAGE),
    mode,
    yes: values.yes,
    verbose: isVerbose(values.verbose),
  };
}

/**
 * Refuses a rollback mode that the stack's migration method does not support. The preflight gate would refuse
 * it too, but its message would blame the config key `rollback`, which the user has not set.
 * @throws Error that lists the supported modes
 */
export function refuseUnsupportedMode({ stack, mode }: RollbackArguments, config: MigrationConfig): void {
  const { copiesEntries, keepsStore } = migrationMethod(config);
  if (copiesEntries || mode === "one-node" || keepsStore === (mode === "keep-writes")) return;
  const alternatives = [
    `To go back to one node on Raft, and keep every write:\n  ${stackCommandLine(rollbackBy("one-node"), stack)}`,
  ];
  if (!keepsStore)
    alternatives.push(
      `If the old server was on file storage, you can go back to it and LOSE the writes made on Raft:\n  ${stackCommandLine(rollbackBy("discard-writes"), stack)}`,
    );
  throw new Error(
    `Nothing was done: this rollback mode is not available, because the config key carry is ${config.carry}.\n${alternatives.join("\n")}`,
  );
}

/**
 * Previews the rollback, asks for confirmation, and runs it.
 * @returns the exit code, with the same meanings as for the `stage` command
 */
export async function runRollback(
  request: RollbackArguments,
  io: StageIo,
  discarded: DiscardedWrites,
): Promise<number> {
  const { stack, mode, yes } = request;
  const run = {
    ...request,
    name: "rollback",
    json: false,
    passphrase: await passphraseFor(stack, io),
    settings: { rollback: mode },
  };
  if (mode !== "discard-writes") return previewAndRun(run, io);
  return previewAndRun(
    {
      ...run,
      extraBriefing: () => discarded.count(),
      async before() {
        // Count again, because clients may have written while the question was on the screen.
        if (!yes) await discarded.count();
        for (const line of await discarded.save()) io.show(line);
      },
    },
    io,
  );
}
