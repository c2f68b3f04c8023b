// A namespace has one journal, but it can have several OpenBao releases.
import { entriesOf, isForward, readJournal, type JournalEntry } from "../cluster/journal";
import type { KubeReader } from "../cluster/kubeClient";
import { releaseOfOlder } from "../cluster/olderEntries";
import { readSettings, type StoredSettings } from "./storedSettings";
import { statefulSetsPath } from "../cluster/paths";

/** Reads all entries about one release, oldest first. */
export async function readJournalOf(
  kube: KubeReader,
  { namespace, release }: Readonly<Record<"namespace" | "release", string>>,
): Promise<JournalEntry[]> {
  const [entries, stored] = await Promise.all([
    readJournal(kube, namespace),
    readSettings(kube, namespace).catch(() => undefined),
  ]);
  const own = entriesOf(release, entries, stored?.settings?.release);
  if (own.length === entries.length) return own;
  // Without a StatefulSet of this name, the config may name the Helm release of the very server that is migrated.
  return (await kube.find(`${statefulSetsPath(namespace)}/${release}`)) === undefined ? [...entries] : own;
}

/** Returns the release that the current attempt migrates, if one has begun and the cluster shows which. */
export function migratedRelease(
  current: readonly JournalEntry[],
  stored: StoredSettings | undefined,
): string | undefined {
  const last = current.findLast(isForward);
  return last && (last.release ?? releaseOfOlder(current) ?? stored?.settings?.release);
}
