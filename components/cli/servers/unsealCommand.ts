import { EXIT, exitCodeOf } from "../../steps/runStep.ts";
import { runOnCluster, type CommandContext } from "../commandContext.ts";
import { stackConfig, stackName } from "../stackFile.ts";
import { parseArguments, type Command } from "../terminal.ts";
import { pendingServers, requireOperable } from "./unsealPlan.ts";
import { failWithOutlook, UNSEAL_KEYS, unsealServers, withServers } from "./unsealServers.ts";
import { migrationIn } from "../../gate/derived/progress.ts";
import { docsPath, kubectl, own } from "../../config/commands.ts";
import { UnprovenTarget } from "../../access/provenTarget.ts";
import { LeaseHeld } from "../../cluster/lease.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { unsealCommand as unsealByHand } from "../../gate/diagnosis/remedies.ts";

const USAGE = `npm run unseal -- STACK
  (with the installed package: npx openbao-raft-migration unseal STACK)
  Unseals the sealed servers with the key file or the key Secret, or shows the
  key holders what to type. It waits for pods that are still starting, and needs
  neither an OpenBao token nor the stack's passphrase.
Exit code: 0 all are unsealed, 10 refused, 11 timed out, 1 failed`;

const OPTIONS = {} as const;

export const unsealCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const stack = stackName(parseArguments(args, OPTIONS, USAGE).positionals, USAGE);
    const config = { ...stackConfig(process.cwd(), stack, UNSEAL_KEYS), tokenFile: undefined };
    const words = { title: "Unsealing", failure: "The unsealing has stopped" };
    return runOnCluster({ stack, config, step: "unseal-command", ...words, wayOut }, unseal);
  },
};

/**
 * Explains how to unseal by hand if only this program is hindered, for example by a missing permission. A refusal or a
 * timeout has its own remedy, and may be about a server that must not get a key.
 */
function wayOut(error: unknown, config: MigrationConfig): RemedyPart[] {
  if (error instanceof LeaseHeld) return ["The status shows what that run is waiting for:", own("status")];
  const isHindered =
    error instanceof UnprovenTarget ? error.kind === "forbidden" : exitCodeOf(error) === EXIT.unexpected;
  if (!isHindered) return [];
  return [
    `You can also unseal by hand (${docsPath("day-after.md#a-pod-has-restarted")}). First check that the server in this output is your cluster:`,
    kubectl(["config", "view", "--minify"], "cluster"),
    "Only if it is, and no cutover or rollback is unfinished, type this once for each key share. Do the same for the other sealed pods:",
    unsealByHand(`${config.release}-0`, config),
  ];
}

/** @returns the exit code */
export async function unseal(command: CommandContext): Promise<number> {
  const facts = await command.readFacts();
  const { served } = requireOperable(facts, command.config);
  if (served !== true || pendingServers(facts, command.config).length > 0)
    await withServers(command, facts, (ctx) => unsealServers(ctx, command)).catch((error: unknown) =>
      failWithOutlook(command, error, "unseal"),
    );
  command.log("Every server is unsealed, and OpenBao is available.");
  if (migrationIn(facts).outage?.of === "cutover")
    command.log("Stage cutover is not complete yet.", [
      "The status shows the command that continues it:",
      own("status"),
    ]);
  return EXIT.done;
}
