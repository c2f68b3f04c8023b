// During a pause, Argo CD applies no new commit. If this program has no record of the server on the old storage, the user
// therefore gives it the missing values through the pause Secret.
import { VALUES } from "../../chart/values.ts";
import { textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { kubectl } from "../../config/commands.ts";
import { snippetOf, type RemedyPart } from "../../config/remedy.ts";
import { versionNumbers } from "../../text/version.ts";
import { storageTypeIn } from "../liveRelease.ts";
import { PAUSE_SECRET, pauseSecretPath } from "../pause/pauseSecret.ts";
import type { ReleaseName } from "../release.ts";
import type { Pins } from "./pins.ts";
import type { SourceKind } from "../../sources/sourceKind.ts";

/** The keys of the pause Secret. Their number is the version of the format. */
const [CONFIG_KEY, TAG_KEY] = ["former-config-1", "former-tag-1"];
const PATCH_FILE = "former-server.yaml";

/** Returns what the user has supplied. It leaves out a config for another storage, and a tag that names no version. */
export async function suppliedServer(
  kube: KubeReader,
  { namespace }: ReleaseName,
  kind: SourceKind,
): Promise<{ config?: string; tag?: string }> {
  const secret = await kube.find(pauseSecretPath(namespace));
  const read = (key: string): string => Buffer.from(textAt(secret, "data", key) ?? "", "base64").toString();
  const [config, tag] = [read(CONFIG_KEY), read(TAG_KEY).trim()];
  return {
    ...(storageTypeIn(config) === kind.type && { config }),
    ...(versionNumbers(tag).length > 1 && { tag }),
  };
}

export function howToSupply(missing: Pins, kind: SourceKind): RemedyPart[] {
  const [needsConfig, needsTag] = [VALUES.standaloneConfig in missing, VALUES.imageTag in missing];
  const lines = [
    "stringData:",
    ...(needsTag ? [`  ${TAG_KEY}: "TAG"`] : []),
    ...(needsConfig ? [`  ${CONFIG_KEY}: |`, "    CONFIG"] : []),
  ];
  return [
    `Argo CD applies no new commit during the pause, so give that to this program. Create the file ${PATCH_FILE}:`,
    snippetOf(lines.join("\n")),
    ...(needsTag
      ? [`In place of TAG, write the image tag from before the migration, which is ${kind.neededVersion}.`]
      : []),
    ...(needsConfig
      ? [
          `In place of CONFIG, paste ${VALUES.standaloneConfig} from your Helm values, with every line indented. If they have none, take it from the values.yaml of the version of OpenBao's chart that you had before the migration. It must have storage "${kind.type}".`,
        ]
      : []),
    "Then store it. If this message returns, a value was left out because it does not fit that description:",
    kubectl(["patch", "secret", PAUSE_SECRET, "--type=merge", "--patch-file", PATCH_FILE]),
  ];
}
