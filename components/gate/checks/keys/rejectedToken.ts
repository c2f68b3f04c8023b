// The remedy for a token that OpenBao no longer knows. None of its commands needs a token.
import { docsPath, kubectl } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { askToSet, type RemedyPart } from "../../../config/remedy.ts";
import { server0 } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { DO_NOT_RESTART, survivesRestart } from "../shared/remedyParts.ts";

/** The supported versions that still serve sys/generate-root without a setting in the listener. */
const SERVES_GENERATE_ROOT = /^v?2\.(?:4\.|5\.[0-2](?!\d))/;

export function replaceRejectedToken(
  { release, tokenFile }: MigrationConfig,
  state: ClusterState,
): RemedyPart[] {
  const manual = docsPath("security.md#if-you-have-no-valid-token");
  const isServed = SERVES_GENERATE_ROOT.test(server0(state)?.seal.version ?? "");
  const procedure = isServed
    ? `Paste the script from ${manual} into this shell:`
    : `From OpenBao 2.5.3 on, that first needs a setting in the listener, and a restart. Follow ${manual}, and paste its script into this shell:`;
  return [
    `If an administrator can still log in, create a new token (${docsPath("security.md#the-token")}).`,
    ...(isServed || survivesRestart(state) ? [] : [DO_NOT_RESTART]),
    `If nobody can log in, the unseal or recovery keys can create a root token (generate-root). ${procedure}`,
    kubectl(["exec", "-it", `${release}-0`, "-c", "openbao", "--", "sh"]),
    ...(tokenFile === undefined
      ? [
          "Save the new token in a file that only you can read.",
          ...askToSet("tokenFile", "the path of that file"),
        ]
      : [`Save the new token in the file ${tokenFile}.`]),
  ];
}
