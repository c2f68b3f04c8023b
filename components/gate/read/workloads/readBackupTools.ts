// Finds the backup tools that copy the files of the data volume, or that run a command in the server's pod.
// They have no pod between two backups, so only their annotations and custom resources reveal them.
import { at, booleanAt, labelsAt, listAt, nameOf, textAt } from "../../../cluster/fields";
import type { KubeObject } from "../../../cluster/kubeObject";
import { clean } from "../../../text/text";
import { known, valueOr, type Observed } from "../observed";
import type { Reader } from "../reader";
import { takesSnapshot } from "./readJobs";

const COPIES = "copies the data volume";
const RUNS = "runs a command in the server's pod";

/** The annotations that ask for a backup. Without `value`, every value does. */
const ANNOTATIONS: readonly { readonly key: RegExp; readonly value?: RegExp; readonly effect: string }[] = [
  { key: /^k8up\.(?:io|syn\.tools)\/backupcommand$/, effect: `K8up ${RUNS}` },
  { key: /^k8up\.(?:io|syn\.tools)\/backup$/, value: /^true$/i, effect: `K8up ${COPIES}` },
  { key: /^(?:pre\.|post\.)?hook\.backup\.velero\.io\/command$/, effect: `Velero ${RUNS}` },
  {
    key: /^backup\.velero\.io\/backup-volumes$/,
    value: /(?:^|,) *data *(?:,|$)/,
    effect: `Velero ${COPIES}`,
  },
  { key: /^kanister\.kasten\.io\/blueprint$/, effect: "Kasten runs a backup blueprint" },
  { key: /^stash\.appscode\.com\/backup-blueprint$/, effect: "Stash runs a backup blueprint" },
  { key: /^blueprint\.kubestash\.com\/name$/, effect: "KubeStash runs a backup blueprint" },
];

type Pending<T> = Promise<Observed<T>>;

/** Returns a sentence for each tool. An object that could not be read is left out. */
export async function readBackupTools(
  reader: Reader,
  cluster: { readonly set: Pending<unknown>; readonly podObjects: Pending<readonly unknown[]> },
  claims: Pending<readonly unknown[]>,
): Pending<readonly string[]> {
  const { namespace, release } = reader.config;
  const list = async (api: string, plural: string): Promise<readonly unknown[]> => {
    const path = `/apis/${api}/namespaces/${namespace}/${plural}`;
    return listAt(
      valueOr(await reader.read(path, (kube) => kube.find<KubeObject>(path)), undefined),
      "items",
    );
  };
  const [schedules, sources] = await Promise.all([
    list("k8up.io/v1", "schedules"),
    list("volsync.backube/v1alpha1", "replicationsources"),
  ]);
  const set = valueOr(await cluster.set, undefined);
  const pod = valueOr(await cluster.podObjects, []).find((one) => nameOf(one) === `${release}-0`);
  const claim = valueOr(await claims, []).find((one) => nameOf(one) === `data-${release}-0`);
  // By default, K8up copies every claim of the namespace that has no annotation.
  const hasK8upChoice = textAt(claim, "metadata", "annotations", "k8up.io/backup") !== undefined;
  const found = [
    ...describeAnnotations([set, at(set, "spec", "template"), pod, claim]),
    ...schedules
      .filter((one) => !hasK8upChoice && textAt(one, "spec", "backup", "schedule") !== undefined)
      .map((one) => `K8up may copy the data volume (Schedule ${nameOf(one)})`),
    ...sources
      .filter(
        (one) =>
          textAt(one, "spec", "sourcePVC") === `data-${release}-0` &&
          booleanAt(one, "spec", "paused") !== true,
      )
      .map((one) => `VolSync ${COPIES} (ReplicationSource ${nameOf(one)})`),
  ];
  return known([...new Set(found)].map((text) => clean(text)));
}

/**
 * Describes the annotations without their values, because a command can contain a credential. A command that
 * takes a Raft snapshot is left out. Velero's commands are JSON lists.
 */
function describeAnnotations(objects: readonly unknown[]): string[] {
  return objects
    .flatMap((object) => Object.entries(labelsAt(object, "metadata", "annotations")))
    .filter(([, text]) => !takesSnapshot(text.replace(/[",]/g, " ")))
    .flatMap(([name, text]) =>
      ANNOTATIONS.filter(({ key, value = /./ }) => key.test(name) && value.test(text)).map(
        ({ effect }) => `${effect} (annotation ${name})`,
      ),
    );
}
