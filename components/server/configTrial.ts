// Prepares the files with which jobs/tryConfig.sh lets OpenBao judge a server config, and reads its verdict.
import type { V1PodSpec } from "@kubernetes/client-node";
import { at } from "../cluster/fields.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { clean } from "../text/text.ts";
import { docsPath, rollback } from "../config/commands.ts";
import type { JobResult } from "../jobs/jobResult.ts";
import { parsedConfig } from "../openbao/config/configBlocks.ts";
import { locateInVolume, readAdditionalConfig } from "../openbao/config/configFiles.ts";
import { ServerConfigError } from "../openbao/config/hclTokens.ts";
import { dryStartConfig } from "../openbao/config/loopbackConfig.ts";
import { mergedConfig } from "../openbao/config/mergedConfig.ts";
import { Digester } from "../openbao/inventory/digester.ts";
import { inventoryKey } from "../openbao/inventory/inventoryStore.ts";
import { deliveryInfo } from "../release/deliveryInfo.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { readStatefulSet } from "./serverPods.ts";

/** The Job's exit code if OpenBao does not accept the config. */
const CONFIG_REFUSED = 25;

export interface ConfigTrial {
  /** A digest of the config files and the server's image. It is keyed, because a config may contain a credential. */
  readonly digest: string;
  readonly secretFiles: Readonly<Record<string, string>>;
}

/** @param rendered the text of the chart's config file */
export async function planConfigTrial(ctx: StepContext, rendered: string): Promise<ConfigTrial> {
  const { kube, input } = ctx;
  const [set, key] = await Promise.all([readStatefulSet(ctx), inventoryKey(kube, input.namespace)]);
  const template = set.spec?.template.spec;
  const { files } = await readAdditionalConfig(kube, input.namespace, set);
  const texts = [rendered, ...files.flatMap(({ text }) => text ?? [])] as const;
  const isInJob = (path: string): boolean => isFromObject(template, path);
  const image = serverContainer(template?.containers)?.image;
  return {
    digest: new Digester(key).of("config", [image, texts.map(comparableForm)]),
    secretFiles: {
      ...Object.fromEntries(texts.map((text, n) => [`config-${n}.hcl`, text])),
      "dry-start.json":
        ifParsed(() => dryStartConfig(mergedConfig(texts), isInJob)) ?? dryStartConfig("", isInJob),
    },
  };
}

/** @throws Refused if the Job reports that OpenBao does not accept the config */
export function refuseRejectedConfig({ input }: StepContext, { exitCode, facts }: JobResult): void {
  if (exitCode !== CONFIG_REFUSED) return;
  throw new Refused(
    `OpenBao does not accept the config that the server would get in a Raft cluster, so the server was not stopped. Its message: ${clean(String(facts["said"]), 300)}`,
    "F114",
    [
      "Do not restart the server, because its present config may have the same fault.",
      ...(input.step === "trial"
        ? []
        : ["Roll back first, so that you can change the release:", rollback("keep-writes")]),
      `Correct that setting in the server config of your Helm values, or in the chart or patch that adds it (${docsPath("troubleshooting.md#openbao-does-not-accept-the-config")}).`,
      deliveryInfo(input).applyValues,
    ],
  );
}

/** Leaves out only what the chart changes without effect: empty lines, and the layout of JSON. */
function comparableForm(text: string): unknown {
  const parsed = ifParsed(() => parsedConfig(text)) ?? text;
  return typeof parsed === "string" ? parsed.trim().split(/[ \t\r\n]*\n/) : parsed;
}

/** A config that this program cannot parse is left to OpenBao's verdict. */
function ifParsed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ServerConfigError) return undefined;
    throw error;
  }
}

/** Returns true if the server reads this file from a Secret or ConfigMap. Any other file may be missing in a Job's pod. */
function isFromObject(pod: V1PodSpec | undefined, path: string): boolean {
  const volume = locateInVolume(pod, serverContainer(pod?.containers), path)?.volume;
  return ["secret", "configMap", "projected"].some((kind) => at(volume, kind) !== undefined);
}
