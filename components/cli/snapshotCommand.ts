import { runIdentity } from "../cluster/lease";
import { clean } from "../cluster/text";
import { docsPath } from "../config/commands";
import { localPath } from "../config/carryConfig";
import { contextOf, located, withLiveAccess } from "../gate/read/liveAccess";
import { stepInput } from "../run/inputFromConfig";
import { readStepInput, STEP_INPUT } from "../run/stepInput";
import { EXIT, exitCodeOf, withContexts } from "../steps/runStep";
import { saveVerifiedSnapshot } from "../steps/verify/snapshotDrill";
import { stackConfig, stackName } from "./stackFile";
import { screenLines } from "./stage/progress";
import { parseArguments, print, printError, type Command } from "./terminal";
import { remedyOf, type Remedy } from "../config/remedy";
import { messageText } from "../run/stepOutput";
import { formatShareCount, isFurtherShare, type MessageKind } from "../run/stepEvents";
import { ignoreOutput } from "../cluster/gitIgnore";

const USAGE = `npm run snapshot -- STACK FILE [--image IMAGE]
  (with the installed package: npx openbao-raft-migration snapshot STACK FILE)
  Saves a Raft snapshot as FILE, with mode 0600, and verifies it: an isolated
  test server restores the snapshot, is unsealed with your seal, and must have
  the same content.
  --image IMAGE  also tests an upgrade: the test server runs this image, is
                 started twice, and must load every mount
Exit code: 0 verified, 10 refused, 11 timed out, 1 failed`;

/** The step id under which this command appears in the journal. */
const STEP = "snapshot-command";
const IMAGE = /^\w[-\w./:]{0,254}(?::\w[-\w.]{0,127}|@sha256:[0-9a-f]{64})$/;

export const snapshotCommand: Command = {
  usage: USAGE,
  async run(args) {
    const { values, positionals } = parseArguments(args, { image: { type: "string" } }, USAGE);
    const [[name, file, ...more], { image }] = [positionals, values];
    const stack = stackName([name, ...more], USAGE);
    if (file === undefined || !localPath.safeParse(file).success)
      throw new Error(`Name the file to save the snapshot to.\n${USAGE}`);
    if (image !== undefined && !IMAGE.test(image))
      throw new Error(
        `--image is "${clean(image)}"; expected an image with its tag or digest, such as openbao/openbao:2.7.3. Nothing was done.`,
      );
    const configured = stackConfig(process.cwd(), stack);
    ignoreOutput(file).forEach(printError);
    return withLiveAccess(configured, async (access) => {
      if (access.kube === undefined) throw new Error(`No snapshot was taken: ${access.why}`);
      const config = await located(configured, access);
      const context = contextOf(config, access);
      const place = { stack, context, namespace: config.namespace };
      const lines = (text: string, remedy: Remedy = []) =>
        screenLines(messageText(text, remedy, place)).join("\n");
      // After a further key share only the count is printed, because the request and its command are already
      // on the screen.
      const log = (text: string, remedy?: Remedy, kind?: MessageKind) =>
        print(
          kind?.type === "key-shares" && isFurtherShare(kind) ? formatShareCount(kind) : lines(text, remedy),
        );
      const input = readStepInput({
        [STEP_INPUT]: JSON.stringify({ ...stepInput(STEP, config, "verify"), file }),
      });
      print(`Snapshot of ${clean(context)} / ${config.namespace} / ${config.release}`);
      try {
        await withContexts(access.kube, input, runIdentity(process.pid), place, async (stepContext) => {
          const ctx = { ...stepContext(STEP), log };
          const observed = await saveVerifiedSnapshot(ctx, image);
          await ctx.journal.append({ step: STEP, beat: "done", observed });
          if (image !== undefined)
            log(
              `Your data works with ${image}: a test server was unsealed twice, and loaded every mount. ${docsPath("day-after.md#upgrade-openbao")} lists the steps of the upgrade`,
            );
        });
        return EXIT.done;
      } catch (error) {
        const result =
          image === undefined
            ? "No verified snapshot was saved"
            : `Do not upgrade yet. The test with ${image} did not pass`;
        printError(lines(`${result}: ${(error as Error).message}`, remedyOf(error)));
        return exitCodeOf(error);
      }
    });
  },
};
