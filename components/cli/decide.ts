// Asks the user for a decision, and carries out a yes.
import { configSetArgv } from "../config/commands.ts";
import type { Decision } from "../gate/approval/decisions.ts";
import { withLiveAccess } from "../gate/read/liveAccess.ts";
import { prose } from "../text/prose.ts";
import { stackConfig } from "./stackFile.ts";
import { runPulumi } from "./stage/loggedPulumi.ts";
import type { Dialogue } from "./terminal.ts";
import { uncheckedWriter } from "../access/uncheckedWriter.ts";
import { proveTarget } from "../access/provenTarget.ts";

const TRIES = 3;

/** Returns true if the user answers yes. The question has no default, so that a stray Enter decides nothing. */
export async function askDecision(
  { text, question, whyRehearse }: Pick<Decision, "text" | "question" | "whyRehearse">,
  io: Dialogue,
): Promise<boolean> {
  // The question about a missing rehearsal continues the paragraph that says why none has run.
  io.show([...(whyRehearse === undefined ? [""] : []), ...prose(text)].join("\n"));
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const answer = (await io.ask(`${question} [y/n] `))?.trim() ?? "no";
    if (/^(?:y|yes|n|no)$/i.test(answer)) return /^y/i.test(answer);
  }
  return false;
}

/**
 * Does what the command in the finding's remedy would do. Doing it twice changes nothing.
 * @throws Error if the config cannot be saved, or if the cluster refuses the change
 */
export async function applyDecision({ effect }: Decision, folder: string, stack: string): Promise<void> {
  if ("config" in effect) {
    const [, ...args] = configSetArgv(Object.entries(effect.config), stack);
    const code = await runPulumi([...args, "--non-interactive"], {}, "inherit");
    if (code !== 0) throw new Error(`Pulumi could not save the config (exit code ${code})`);
    return;
  }
  const { context, namespaceUid } = effect;
  const config = { ...stackConfig(folder, stack), context, namespaceUid };
  await withLiveAccess(config, async ({ kube, why }) => {
    if (kube === undefined) throw new Error(why);
    const writer = uncheckedWriter(await proveTarget(kube, config));
    await writer.mergePatch(`/api/v1/persistentvolumes/${encodeURIComponent(effect.retainVolume)}`, {
      spec: { persistentVolumeReclaimPolicy: "Retain" },
    });
  });
}
