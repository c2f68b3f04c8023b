// Finds the Velero Backups and Schedules that copy the files of the data volume, or that run a command in the server's
// pod, although no annotation asks for that.
import { at, booleanAt, labelsAt, nameOf, textAt } from "../../../cluster/fields.ts";
import { selectorMatchesLabels } from "../../../cluster/selector.ts";
import { hookSelectorsOf, type VeleroView } from "../backup/readVelero.ts";
import { exclusionsOf, includesNamespace } from "../backup/veleroFilters.ts";
import { COPIES, RUNS } from "./backupTools.ts";
import type { VolumeUser } from "./volumeUser.ts";

const EXCLUDED_VOLUMES = "backup.velero.io/backup-volumes-excludes";

/**
 * @param set the server's StatefulSet
 * @param backups the Backups of the namespace, with the newest first
 */
export function veleroUsers(
  namespace: string,
  set: unknown,
  schedules: readonly unknown[],
  backups: readonly VeleroView[],
): VolumeUser[] {
  const pod = at(set, "spec", "template");
  const labels = labelsAt(pod, "metadata", "labels");
  const hasHook = (selectors: readonly unknown[]): boolean =>
    selectors.some((one) => selectorMatchesLabels(one, labels));
  const optsOut = /(?:^|,) *data *(?:,|$)/.test(
    textAt(pod, "metadata", "annotations", EXCLUDED_VOLUMES) ?? "",
  );
  const ofSchedules = schedules
    .filter((one) => booleanAt(one, "spec", "paused") !== true)
    .map((one) => ({ object: `Schedule ${nameOf(one)}`, spec: at(one, "spec", "template") }))
    .filter(({ spec }) => includesNamespace(spec, namespace))
    .filter(({ spec }) => exclusionsOf(spec, "pods", labels, "").length === 0)
    .map(({ object, spec }) => ({
      object,
      [COPIES]: booleanAt(spec, "defaultVolumesToFsBackup") === true && !optsOut,
      [RUNS]: hasHook(hookSelectorsOf(spec, namespace)),
    }));
  // The newest Backup may still be running, or belong to a Schedule that copies no volumes.
  const newest = backups.find(({ copies, snapshots }) => copies.length > 0 || snapshots.namesClaim);
  const ofBackup = [newest ?? backups[0] ?? []].flat().map(({ name, copies, hookSelectors }) => ({
    object: `Backup ${name}`,
    [COPIES]: copies.some(({ kind }) => kind === "PodVolumeBackup"),
    [RUNS]: hasHook(hookSelectors),
  }));
  return ([COPIES, RUNS] as const).flatMap((effect) => {
    const scheduled = ofSchedules.filter((one) => one[effect]);
    return (scheduled.length > 0 ? scheduled : ofBackup.filter((one) => one[effect])).map(
      ({ object }): VolumeUser => ({
        volume: "data",
        servers: [0],
        source: { type: "velero-data", name: object, effect },
      }),
    );
  });
}
