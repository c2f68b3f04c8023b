// Tells from the release's history which storage served last. That is a presumption, for when the volume cannot be searched.
import { tagOf } from "../../openbao/imageTag.ts";
import { hasFileStorage, lacksFileStorage, isFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import { pod0, server0 } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { ServerRevision } from "../read/server/readRevisions.ts";
import { podsWithoutPebbleDb } from "./storeVersion.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

/** One upgrade of a release writes the ConfigMap and the StatefulSet within this time. */
const SAME_UPGRADE_MS = 60_000;

/**
 * Returns the storage of the newest revision that could run before the first server failed, or undefined if that is not known.
 * @param assumed the storage to presume for OpenBao 2.6 and older, if a revision does not record its config
 */
export function lastStorage(facts: StatusFacts, assumed: string | undefined): string | undefined {
  const [pod, seal] = [pod0(facts), server0(facts)?.seal];
  const rendered = valueOr(facts.renderedStorage, undefined);
  const changedAt = valueOr(facts.nextPod, undefined)?.configChangedAt ?? 0;
  const storageOf = ({ storage, image, createdAt }: ServerRevision): string | undefined => {
    if (storage !== undefined) return storage;
    // No chart has PostgreSQL as its default, so no update has brought it.
    if (hasFileStorage(tagOf(image)) && rendered !== "postgresql") return assumed;
    return changedAt <= createdAt + SAME_UPGRADE_MS ? rendered : undefined;
  };
  const couldRun = (revision: ServerRevision): boolean => {
    const [storage, version] = [storageOf(revision), tagOf(revision.image)];
    return isFileStorage(storage)
      ? !lacksFileStorage(version)
      : !isPebbleDb(storage) || !hasFileStorage(version);
  };
  const all = valueOr(facts.revisions, []).filter(({ image }) => image !== "");
  const own = all.findLast(
    ({ image, storage }) =>
      image === pod?.image && (storage === undefined || storage === (seal?.storageType ?? storage)),
  );
  // Later revisions have not reached the pod. Its own may have served with another config, which is then not known.
  const reached = all.filter(({ number }) => number <= (own?.number ?? Infinity)).filter(couldRun);
  const hasFailed = seal?.initialized === false || podsWithoutPebbleDb(facts).length > 0;
  const earlier = reached.filter((one) => one !== own || !hasFailed || storageOf(one) === undefined);
  const last = earlier.at(-1) ?? reached.at(-1);
  if (last !== undefined) return storageOf(last);
  // Without a history, only a pod that has a version with file storage suggests anything.
  const isOld = hasFileStorage(tagOf(pod?.image ?? "")) && rendered !== "postgresql";
  return isOld && (seal !== undefined || isFileStorage(rendered)) ? assumed : undefined;
}
