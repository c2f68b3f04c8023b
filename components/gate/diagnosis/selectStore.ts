// Builds the instructions that lead a server to a store which its config or its version misses.
import { posix } from "node:path";
import { keepRest, VALUES } from "../../chart/values.ts";
import { kubectl } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { clean } from "../../text/text.ts";
import { isAtLeast } from "../../text/version.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { BrokenStart } from "./nextStart.ts";
import { GUIDE_FOLDER, seenStores } from "./seenStores.ts";
import { oldestVersionFor, revisionsOn, servingVersion } from "./storeVersion.ts";
import { isFileStorage } from "../../sources/fileStorage/fileStorage.ts";

/** Returns the changes of the Helm values with which the next pod opens the store. */
export function selectStore(facts: StatusFacts, config: MigrationConfig, broken: BrokenStart): RemedyPart[] {
  const { store, path, isTooOld } = broken;
  const { advice, applyValues } = deliveryOf(config);
  const pin = isTooOld ? advice.pin(config, newerVersion(facts, config, store), "") : applyValues;
  const isSameType = valueOr(facts.renderedStorage, undefined) === store;
  if (isSameType && (path === undefined || path === valueOr(facts.nextPod, undefined)?.storeFolder))
    return [pin];
  if (path === undefined)
    return [
      `In the Helm values, give the server config its earlier block storage "${clean(store)}" again.`,
      pin,
    ];
  return [
    `In the Helm values, give the storage block of the server config this type and path. ${keepRest(VALUES.standaloneConfig)}`,
    { snippet: [`storage "${store}" {`, `  path = ${JSON.stringify(path)}`, "}"] },
    ...(store === "raft" ? ["If that store was made with a node_id, the block needs the same one."] : []),
    pin,
  ];
}

function newerVersion(facts: StatusFacts, config: MigrationConfig, store: string): string {
  const oldest = oldestVersionFor(facts, store) ?? "";
  const known = [servingVersion(facts, store), tagOf(revisionsOn(facts, store).at(-1)?.image ?? "")].find(
    (version) => version !== undefined && isAtLeast(version, oldest),
  );
  const key = [config.helmRelease?.dependency ?? [], VALUES.imageTag].flat().join(".");
  return known === undefined
    ? `the value ${key} to the newest version that has run on this store, which is ${oldest} or later`
    : `the value ${key} to your registry's tag for OpenBao ${clean(known)}`;
}

/**
 * Returns the commands that undo the first step of OpenBao's guide to PebbleDB, or undefined unless the file storage is in the guide's
 * folder and the next pod would open it one level higher.
 */
export function moveFilesBack(
  facts: StatusFacts,
  pod: string,
  broken: BrokenStart,
): RemedyPart[] | undefined {
  const folder = valueOr(facts.nextPod, undefined)?.storeFolder;
  const isOnFiles = isFileStorage(valueOr(facts.renderedStorage, undefined)) && !broken.isUpdate;
  if (folder === undefined || !isOnFiles || !isFileStorage(broken.store)) return undefined;
  const from = posix.join(folder, GUIDE_FOLDER);
  if (broken.path !== from) return undefined;
  const inPod = (...command: string[]) => kubectl(["exec", pod, "--", ...command]);
  const stores = seenStores(facts) ?? [];
  const isIdle = valueOr(facts.servers[pod]!, undefined)?.seal.initialized === false;
  const copies = stores.filter(({ copyOf, path }) => isIdle && copyOf.includes(from) && path !== folder);
  return [
    "If a Job with OpenBao's operator migrate command still runs, let it end, and check the status again instead.",
    ...copies.flatMap(({ path }) => [
      "Set the copy aside, so that no server ever starts on its outdated data:",
      inPod("mv", path, posix.join(posix.dirname(path), `.unused-${posix.basename(path)}`)),
    ]),
    ...(stores.some(({ path, isLocked }) => path === from && isLocked)
      ? ["Remove the lock of the unfinished copy:", inPod("rm", posix.join(from, "core/_migration"))]
      : []),
    "Move the files back, and replace the pod:",
    inPod("find", from, "-mindepth", "1", "-maxdepth", "1", "-exec", "mv", "-n", "-t", folder, "{}", "+"),
    kubectl(["delete", "pod", pod]),
  ];
}
