import { setTimeout as delay } from "node:timers/promises";
import { type BaoSession, urlPath } from "./baoSession.ts";
import {
  canaryText,
  KV1_MOUNT,
  KV2_MOUNT,
  kvEntries,
  namespaceNames,
  type KvEntry,
  type SourceContent,
} from "./content.ts";
import { inParallel } from "./inParallel.ts";
import { randomStream } from "./randomStream.ts";

const LANES = 16;
const UPGRADE_SECONDS = 20;
const OVER_LIMIT_BYTES = 1_500_000;

/** Creates the KV mounts of the root namespace, and the OpenBao namespaces with one KV v2 mount each. */
export async function mountKv(root: BaoSession, { namespaces }: SourceContent): Promise<void> {
  await root.call("POST", `sys/mounts/${KV1_MOUNT}`, { type: "kv", options: { version: "1" } });
  await mountKv2(root);
  for (const namespace of namespaceNames(namespaces)) {
    const [name = "", ...parents] = namespace.split("/").reverse();
    await root.inNamespace(parents.reverse().join("/")).call("POST", `sys/namespaces/${name}`, {});
    await mountKv2(root.inNamespace(namespace));
  }
}

/**
 * Writes every generated KV secret.
 * @returns the number of requests sent
 * @throws Error when OpenBao first rejects a request
 */
export async function loadKv(
  root: BaoSession,
  content: SourceContent,
  progress: (done: number) => void,
): Promise<number> {
  let done = 0;
  let requests = 0;
  await inParallel(kvEntries(content), LANES, async (entry) => {
    const sent = await writeEntry(root.inNamespace(entry.namespace), entry);
    requests += sent;
    progress(++done);
  });
  return requests;
}

/**
 * Writes a secret that exceeds Raft's default maximum entry size. It is not one of the generated secrets,
 * because a source server on Raft would reject it. Only the migration's own comparison verifies this secret.
 */
export async function writeOverLimit(root: BaoSession, seed: string): Promise<void> {
  const blob = canaryText(randomStream("openbao-rehearsal", seed, "over-limit"), "large", OVER_LIMIT_BYTES);
  await root.call("POST", `${KV2_MOUNT}/data/large/over-limit`, { data: { blob } });
}

/** Creates a KV v2 mount and waits until it is usable. */
export async function mountKv2(session: BaoSession, mount = KV2_MOUNT): Promise<void> {
  await session.call("POST", `sys/mounts/${mount}`, { type: "kv", options: { version: "2" } });
  // A new KV v2 mount answers 400 "upgrading" for a moment.
  const end = Date.now() + UPGRADE_SECONDS * 1000;
  for (;;) {
    const answer = await session.reply("GET", `${mount}/config`, undefined, [400, 500]);
    if (answer.status === 200) return;
    if (Date.now() > end) {
      throw new Error(
        `mount ${mount}/ answered ${answer.status} for ${UPGRADE_SECONDS} s after it was created, expected 200`,
      );
    }
    await delay(100);
  }
}

async function writeEntry(session: BaoSession, entry: KvEntry): Promise<number> {
  const path = urlPath(entry.path);
  if (entry.mount === KV1_MOUNT) {
    await session.call("POST", `${KV1_MOUNT}/${path}`, entry.versions[0]);
    return 1;
  }
  if (entry.metadata !== undefined)
    await session.call("POST", `${KV2_MOUNT}/metadata/${path}`, entry.metadata);
  for (const data of entry.versions) await session.call("POST", `${KV2_MOUNT}/data/${path}`, { data });
  const requests = await applyFate(session, path, entry);
  return requests + entry.versions.length + (entry.metadata === undefined ? 0 : 1);
}

async function applyFate(session: BaoSession, path: string, entry: KvEntry): Promise<number> {
  const latest = entry.versions.length;
  switch (entry.fate) {
    case "kept":
      return 0;
    case "latest-deleted":
      await session.call("DELETE", `${KV2_MOUNT}/data/${path}`);
      return 1;
    case "undeleted":
      await session.call("DELETE", `${KV2_MOUNT}/data/${path}`);
      await session.call("POST", `${KV2_MOUNT}/undelete/${path}`, { versions: [latest] });
      return 2;
    case "first-destroyed":
      await session.call("PUT", `${KV2_MOUNT}/destroy/${path}`, { versions: [1] });
      return 1;
    case "metadata-deleted":
      await session.call("DELETE", `${KV2_MOUNT}/metadata/${path}`);
      return 1;
  }
}
