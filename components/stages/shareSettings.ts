import * as pulumi from "@pulumi/pulumi";
import { clean } from "../text/text.ts";
import type { PassedGate } from "../gate/gate.ts";
import { isPastOldServer } from "../gate/derived/progress.ts";
import { SETTINGS_NAME, storeSettings } from "../run/storedSettings.ts";
import { uncheckedWriter } from "../access/uncheckedWriter.ts";
import { proveTarget } from "../access/provenTarget.ts";

/**
 * Stores the settings in the cluster, except in a preview. They are neither a resource nor the input of a
 * step, so they belong to no stack, and a change of them repeats no step. A failure is only a warning, because
 * this run may have to end an outage.
 */
export async function shareSettings({
  kube,
  config,
  state,
}: Pick<PassedGate, "kube" | "config" | "state">): Promise<void> {
  if (pulumi.runtime.isDryRun()) return;
  const warn = (why: string) =>
    pulumi.log.warn(
      `The settings were not stored in the ConfigMap ${SETTINGS_NAME}: ${clean(why)}. Whoever takes this migration over may need your config file.`,
    );
  if (!state.settings.known) return warn(state.settings.why);
  try {
    const writer = uncheckedWriter(await proveTarget(kube, config));
    await storeSettings(writer, config, state.settings.value, isPastOldServer(state));
  } catch (error) {
    await warn((error as Error).message);
  }
}
