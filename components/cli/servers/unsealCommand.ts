import { EXIT } from "../../steps/runStep";
import { runOnCluster, type CommandContext } from "../commandContext";
import { stackConfig, stackName } from "../stackFile";
import { parseArguments, type Command } from "../terminal";
import { pendingServers, requireOperable } from "./unsealPlan";
import { failWithOutlook, UNSEAL_KEYS, unsealServers, withServers } from "./unsealServers";
import { phaseIn } from "../../gate/progress";
import { own } from "../../config/commands";

const USAGE = `npm run unseal -- STACK
  (with the installed package: npx openbao-raft-migration unseal STACK)
  Unseals the sealed servers with the key file or the key Secret, or shows the
  key holders what to type. It waits for pods that are still starting, and needs
  neither an OpenBao token nor the stack's passphrase.
Exit code: 0 all are unsealed, 10 refused, 11 timed out, 1 failed`;

export const unsealCommand: Command = {
  usage: USAGE,
  async run(args) {
    const stack = stackName(parseArguments(args, {}, USAGE).positionals, USAGE);
    const config = { ...stackConfig(process.cwd(), stack, UNSEAL_KEYS), tokenFile: undefined };
    const words = { title: "Unsealing", failure: "The unsealing has stopped" };
    return runOnCluster({ stack, config, step: "unseal-command", ...words }, unseal);
  },
};

/** @returns the exit code */
export async function unseal(command: CommandContext): Promise<number> {
  const facts = await command.readFacts();
  const { served } = requireOperable(facts, command.config);
  if (served !== true || pendingServers(facts, command.config).length > 0)
    await withServers(command, facts, (ctx) => unsealServers(ctx, command)).catch((error: unknown) =>
      failWithOutlook(command, error, "unseal"),
    );
  command.log("Every server is unsealed, and OpenBao is available.");
  if (phaseIn(facts).outage?.of === "cutover")
    command.log("Stage cutover is not complete yet.", [
      "The status shows the command that continues it:",
      own("status"),
    ]);
  return EXIT.done;
}
