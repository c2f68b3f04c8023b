import { runIdentity } from "../cluster/lease";
import { clean } from "../cluster/text";
import { localPath } from "../config/carryConfig";
import { remedyFor } from "../config/commands";
import { contextOf, located, withLiveAccess } from "../gate/read/liveAccess";
import { placeOf } from "../gate/status";
import { readStepInput, STEP_INPUT, stepInput } from "../run/stepInput";
import { nextVersionLines, readObstacles } from "../steps/land/nextVersion";
import { EXIT, exitCodeOf, withContexts } from "../steps/runStep";
import { saveProvedSnapshot } from "../steps/verify/snapshotDrill";
import { stackConfig, stackName } from "./stackFile";
import { FURTHER_SHARE, messageLines } from "./stage/progress";
import { parseWords, print, say, type Command } from "./terminal";

const USAGE = `npm run snapshot -- STACK FILE
  (of the installed package: npx openbao-raft-migration snapshot STACK FILE)
  saves a Raft snapshot as FILE, with mode 0600, and proves it: a shut-in
  server restores it, is opened with your seal, and has to have the content
Exit code: 0 proved, 10 refused, 11 timed out, 1 failed`;

/** Its name in the journal. */
const STEP = "snapshot-command";

export const snapshotCommand: Command = {
  usage: USAGE,
  async run(words) {
    const [name, file, ...more] = parseWords(words, {}, USAGE).positionals;
    const stack = stackName([name, ...more], USAGE);
    if (!localPath.safeParse(file).success) throw new Error(`No file is named for the snapshot.\n${USAGE}`);
    const asked = stackConfig(process.cwd(), stack);
    return withLiveAccess(asked, async (access) => {
      if (access.kube === undefined) throw new Error(`No snapshot was taken: ${access.why}`);
      const config = await located(asked, access);
      const context = contextOf(config, access);
      const lines = (text: string) => {
        const own = text.replace(/run `?pulumi up`? again/gi, "run this command again");
        const filled = remedyFor(own, placeOf(config, { stack, context }));
        return filled
          .split("\n")
          .flatMap((line) => messageLines(clean(line, 4000)))
          .join("\n");
      };
      // The request with its command is on the screen already.
      const log = (text: string) => print(FURTHER_SHARE.exec(text)?.[0] ?? lines(text));
      const input = readStepInput({
        [STEP_INPUT]: JSON.stringify({ ...stepInput(STEP, config, "verify"), file }),
      });
      print(`Snapshot of ${clean(context)} / ${config.namespace} / ${config.release}`);
      try {
        await withContexts(access.kube, input, runIdentity(process.pid), async (stepContext) => {
          const ctx = { ...stepContext(STEP), log };
          await ctx.journal.append({ step: STEP, beat: "done", observed: await saveProvedSnapshot(ctx) });
          // An upgrade begins with a snapshot.
          nextVersionLines(await readObstacles(ctx)).forEach(log);
        });
        return EXIT.done;
      } catch (error) {
        say(lines(`No proved snapshot: ${(error as Error).message}`));
        return exitCodeOf(error);
      }
    });
  },
};
