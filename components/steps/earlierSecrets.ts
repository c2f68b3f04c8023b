// Corrects the Secrets that release 1.5 and earlier have left, which Velero would back up, and whose inventories
// let their readers test guesses of the store's values.
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import { nameOf } from "../cluster/fields.ts";
import { ONE_NODE_END, ROLLBACK_END } from "../cluster/journal.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import { backupExclusionsOf, EXCLUDE_LABEL, type SecretObject } from "../cluster/ownSecret.ts";
import { secretsPath } from "../cluster/paths.ts";
import { docsPath } from "../config/commands.ts";
import { pauseSecretPath } from "../release/pause/pauseSecret.ts";
import type { StepContext } from "../run/step.ts";
import { clean } from "../text/text.ts";
import { lockEarlierInventories } from "../openbao/inventory/inventoryStore.ts";

const NOT_EXCLUDED = [
  ...Object.entries(OUR_LABELS).map((pair) => pair.join("=")),
  `${EXCLUDE_LABEL}!=true`,
].join(",");

/**
 * Does so after the last step of each stage and of a rollback, which Pulumi repeats after an upgrade of this program. A
 * failure is only reported, because the run may have to end an outage.
 */
export async function correctEarlierSecrets(ctx: StepContext): Promise<void> {
  const { step } = ctx.input;
  if (!step.startsWith("passed-") && step !== ROLLBACK_END && step !== ONE_NODE_END) return;
  for (const correct of [lockEarlierInventories, excludeFromBackups]) {
    try {
      await correct(ctx);
    } catch (error) {
      // Only stage cutover needs the permission to list Secrets.
      const mayLack = ["passed-network", "passed-backup"].includes(step);
      if (mayLack && error instanceof KubeError && error.status === 403) continue;
      ctx.log(
        `warning: the Secrets of earlier releases could not be checked or corrected, so backups may contain them: ${clean((error as Error).message, 300)}`,
      );
    }
  }
}

async function excludeFromBackups({ kube, input, log }: StepContext): Promise<void> {
  const { namespace, keySecret } = input;
  const [labelled, pause] = await Promise.all([
    kube.list<SecretObject>(secretsPath(namespace), { labelSelector: NOT_EXCLUDED }),
    kube.find<SecretObject>(pauseSecretPath(namespace)),
  ]);
  const isUnlabelled = pause !== undefined && pause.metadata?.labels?.[EXCLUDE_LABEL] === undefined;
  // A key Secret that a reseed has created is the user's by now, and their backups may rely on it.
  const secrets = [...labelled, ...(isUnlabelled ? [pause] : [])].filter(
    (one) => nameOf(one) !== keySecret.name,
  );
  if (secrets.length === 0) return;
  const isCopy = (secret: SecretObject): boolean =>
    ["kept-", "init-", "before-reseed"].some((kind) =>
      nameOf(secret).startsWith(`${keySecret.name}-${kind}`),
    );
  const inherited = backupExclusionsOf((await kube.find(secretsPath(namespace, keySecret.name))) ?? {});
  for (const secret of secrets) {
    const { labels, annotations } = isCopy(secret) ? inherited : {};
    const metadata = {
      ...secret.metadata,
      labels: { ...secret.metadata?.labels, ...labels, [EXCLUDE_LABEL]: "true" },
      annotations: { ...secret.metadata?.annotations, ...annotations },
    };
    // Not every delivery's Role may patch Secrets.
    await kube.replace(secretsPath(namespace, nameOf(secret)), {
      ...secret,
      apiVersion: "v1",
      kind: "Secret",
      metadata,
    });
  }
  const copies = secrets.filter(isCopy).map(nameOf);
  if (copies.length > 0)
    log(
      `Velero now leaves out the copy of your keys in Secret ${copies.join(", ")}. Backups from before today may contain it: ${docsPath("security.md#if-a-backup-has-the-keys")}`,
    );
}
