// Builds every Secret that the program creates. They have keys, Helm values or the names of the store's secrets, so none
// may end up in a backup, next to the data.
import { OUR_LABELS } from "./fieldOwners.ts";
import type { KubeObject } from "./kubeObject.ts";

/** Velero leaves out an object whose label of this name is "true", whatever a Backup selects. */
export const EXCLUDE_LABEL = "velero.io/exclude-from-backup";

type Marks = Readonly<Record<string, string>>;
type Metadata = NonNullable<KubeObject["metadata"]>;

export interface SecretObject extends KubeObject {
  type?: string;
  immutable?: boolean;
  data?: Record<string, string>;
}

/** @param data the values in base64 */
export function ownSecret(
  metadata: Metadata & { readonly name: string; readonly ownerReferences?: readonly object[] },
  data?: Marks,
): SecretObject {
  const labels = { ...metadata.labels, ...OUR_LABELS, [EXCLUDE_LABEL]: "true" };
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { ...metadata, labels },
    type: "Opaque",
    ...(data && { data }),
  };
}

/**
 * Returns the labels and annotations that keep an object out of backups, for a copy of it to inherit. Backup tools and their
 * users choose the names freely, so they are recognised by their wording, as in `k8up.io/backup: "false"` or `no-backup: "true"`.
 */
export function backupExclusionsOf({ metadata }: KubeObject): Pick<Metadata, "labels" | "annotations"> {
  const [labels, annotations] = [exclusionsIn(metadata?.labels), exclusionsIn(metadata?.annotations)];
  return { ...(labels && { labels }), ...(annotations && { annotations }) };
}

const EXCLUDES = /exclude|ignore|skip|(?:no|not|never|disable)[-_.]?backup|backup[-_.]?disable/i;
const NO = /^(?:false|no|off|none|never|skip|ignored?|excluded?|disabled?)$/i;

function exclusionsIn(marks: Marks = {}): Marks | undefined {
  const found = Object.entries(marks).filter(([name, value]) =>
    EXCLUDES.test(name) ? value !== "false" : /backup/i.test(name) && NO.test(value),
  );
  return found.length === 0 ? undefined : Object.fromEntries(found);
}
