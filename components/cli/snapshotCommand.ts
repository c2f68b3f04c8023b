import { ignoreOutput } from "../local/gitIgnore.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import { clean } from "../text/text.ts";
import { localPath } from "../config/carryConfig.ts";
import { docsPath } from "../config/commands.ts";
import { CURRENT_RELEASE } from "../openbao/upgrade/releases.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { removeUnusedInventories } from "../steps/inventorySteps.ts";
import { EXIT } from "../steps/runStep.ts";
import { readUpgradeRecord } from "../steps/upgradeRecord.ts";
import { saveVerifiedSnapshot } from "../steps/verify/snapshotDrill.ts";
import { runOnCluster, SNAPSHOT_STEP } from "./commandContext.ts";
import { UNSEAL_KEYS } from "./servers/unsealServers.ts";
import { stackConfig, stackName } from "./stackFile.ts";
import { parseArguments, printError, type Command } from "./terminal.ts";
import type { ComparisonFields } from "../run/stepInput.ts";

const USAGE = `npm run snapshot -- STACK FILE [--image IMAGE]
  (with the installed package: npx openbao-raft-migration snapshot STACK FILE)
  Saves a Raft snapshot as FILE, with mode 0600, and verifies it: an isolated
  test server restores the snapshot, is unsealed with your seal, and must have
  the same content.
  --image IMAGE  also tests an upgrade: the test server runs this image, is
                 started twice, must load every mount, and must be able to write
                 the logs
Exit code: 0 verified, 10 refused, 11 timed out, 1 failed`;

const IMAGE = /^\w[-\w./:]{0,254}(?::\w[-\w.]{0,127}|@sha256:[0-9a-f]{64})$/;

const OPTIONS = { image: { type: "string" } } as const;

export const snapshotCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const { values, positionals } = parseArguments(args, OPTIONS, USAGE);
    const [[name, file, ...more], { image }] = [positionals, values];
    const stack = stackName([name, ...more], USAGE);
    if (file === undefined || !localPath.safeParse(file).success)
      throw new Error(`Name the file to save the snapshot to.\n${USAGE}`);
    if (image !== undefined && !IMAGE.test(image))
      throw new Error(
        `--image is "${clean(image)}"; expected an image with its tag or digest, such as quay.io/openbao/openbao:${CURRENT_RELEASE}. Nothing was done.`,
      );
    const config = stackConfig(process.cwd(), stack, [...UNSEAL_KEYS, "tokenFile"]);
    const failure =
      image === undefined
        ? "No verified snapshot was saved"
        : `Do not upgrade yet. The test with ${image} did not pass`;
    ignoreOutput(file).forEach(printError);
    return runOnCluster(
      { stack, config, step: SNAPSHOT_STEP, title: "Snapshot of", failure },
      async (command) => {
        await command.withLease((ctx) => saveAndRecordSnapshot(ctx, { file, image }));
        if (image !== undefined)
          command.log(
            `Your data works with ${image}: a test server was unsealed twice, and loaded every mount. ${docsPath("day-after.md#upgrade-openbao")} lists the steps of the upgrade`,
          );
        return EXIT.done;
      },
    );
  },
};

/** The file to write, the image to test, and further fields for the journal. */
export type SnapshotRequest = Facts<typeof SNAPSHOT_STEP> & { readonly file: string };

/** Saves a snapshot, verifies it, and records it in the journal. */
export async function saveAndRecordSnapshot(
  ctx: StepContext<ComparisonFields | "trial">,
  request: SnapshotRequest,
): Promise<void> {
  const { file, image } = request;
  const saved = await saveVerifiedSnapshot(
    { ...ctx, input: { ...ctx.input, step: SNAPSHOT_STEP, snapshotFile: file } },
    image,
  );
  // The user may have replaced a mount since stage land, which the advice on the upgrade would otherwise still name.
  const { storeUse } = await readUpgradeRecord(ctx);
  const observed: Facts<"snapshot-command"> = { ...request, ...saved, storeUse };
  await ctx.journal.append({ step: SNAPSHOT_STEP, beat: "done", observed });
  await removeUnusedInventories(ctx).catch((error: unknown) => {
    if (!(error instanceof KubeError)) throw error;
    ctx.log(`Warning: the Secrets of the inventory could not be deleted (${error.message}).`);
  });
}
