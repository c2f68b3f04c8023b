// Counts and saves what `rollback --discard-writes` will lose. Raft may be broken at that point, so a failure
// here never stops the rollback.
import { join } from "node:path";
import { replacePrivateFile } from "../../local/privateFile.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { clean } from "../../text/text.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { withLiveAccess } from "../../gate/read/liveAccess.ts";
import { takeInventory } from "../../openbao/inventory/inventory.ts";
import { storedInventoryKey, loadInventory } from "../../openbao/inventory/inventoryStore.ts";
import { listMounts } from "../../openbao/passiveEngines.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { saveSnapshot } from "../../openbao/snapshot/snapshotTransfer.ts";
import { computeLoss, describeLoss, type Loss } from "./loss.ts";
import { print } from "../terminal.ts";
import { readStatus } from "../statusCommand.ts";
import { readKeys, readToken } from "../../openbao/keys/keySource.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";
import { windowFor } from "../../openbao/inventory/readWindow.ts";
import { lastNamespaceUid } from "../askPulumi.ts";
import { briefingRow } from "../../gate/approval/briefingRow.ts";

/** The folder in the project that receives the snapshot and the names. Git ignores it. */
const FOLDER = "discarded";
/** The time limit for counting. It is short, because clients may be waiting for the rollback. */
const COUNT_SECONDS = 120;

export interface DiscardedWrites {
  /**
   * Reads the content on Raft, and counts the writes that will be lost.
   * @returns lines for the summary that is shown before the confirmation
   */
  count(): Promise<string[]>;
  /**
   * Saves a Raft snapshot, and the names that the last `count` found.
   * @returns messages that report what was saved and what was not
   */
  save(): Promise<string[]>;
}

export function liveDiscardedWrites(folder: string, stack: string, config: MigrationConfig): DiscardedWrites {
  let loss: Loss | undefined;
  const onLeader = <T>(work: (leader: Leader) => Promise<T>) => withLeader(config, stack, work);
  return {
    async count() {
      try {
        const found = await onLeader((leader) => readLoss(config, leader));
        loss = found?.loss;
        if (found === undefined) return [];
        return [
          ...found.rows,
          ...briefingRow("Kept", `a Raft snapshot and the names of the counted items, in ${FOLDER}/`),
        ];
      } catch (error) {
        return briefingRow(
          "Warning",
          `The writes that will be lost could not be counted: ${clean((error as Error).message, 300)}`,
        );
      }
    },

    async save() {
      const base = join(
        FOLDER,
        `${stack.split("/").at(-1)}-${new Date().toISOString().replace(/\.\d+|[-:]/g, "")}`,
      );
      const prepareFile = (extension: string) => {
        createIgnoredFolder(join(folder, FOLDER));
        return join(folder, base + extension);
      };
      const lines: string[] = [];
      try {
        if (loss !== undefined) {
          const names = Object.entries(loss).flatMap(([what, all]) =>
            all.map((name) => `${what} ${JSON.stringify(name)}\n`),
          );
          replacePrivateFile(prepareFile(".txt"), names.join(""));
          lines.push(`The names of the counted items are in ${base}.txt.`);
        }
        const seconds = config.copyTimeoutSeconds;
        const saved = await onLeader(({ bao, token }) =>
          saveSnapshot(bao, token, prepareFile(".snap"), seconds * 1000),
        );
        if (saved !== undefined) lines.push(`A snapshot of Raft is in ${base}.snap.`);
      } catch (error) {
        lines.push(
          `No snapshot was saved: ${clean((error as Error).message, 300)}. Raft's files stay on the volumes.`,
        );
      }
      return lines;
    },
  };
}

interface Leader {
  readonly kube: KubeReader;
  readonly bao: OpenBao;
  readonly token: Credential;
}

/**
 * Runs `work` against the Raft leader. Returns undefined if no server is running on Raft.
 * @throws Error if servers are running on Raft, but none is the leader
 */
function withLeader<T>(
  config: MigrationConfig,
  stack: string,
  work: (leader: Leader) => Promise<T>,
): Promise<T | undefined> {
  return withLiveAccess(
    config,
    async (access) => {
      const onRaft = (await readStatus(config, access, stack)).servers.filter(
        ({ storage }) => storage === "raft",
      );
      const { kube } = access;
      if (kube === undefined || onRaft.length === 0) return undefined;
      const leader = onRaft.find(({ state }) => state === "active");
      if (leader === undefined) throw new Error("no server is the Raft leader");
      const token = await readToken(kube, config);
      return work({ kube, bao: await access.provenServer(leader.pod), token });
    },
    () => lastNamespaceUid(stack),
  );
}

async function readLoss(
  config: MigrationConfig,
  { kube, bao, token }: Leader,
): Promise<{ loss: Loss; rows: string[] }> {
  const { namespace } = config;
  const credentials = { token: () => Promise.resolve(token), keys: () => readKeys(kube, config) };
  const before = await loadInventory({ kube, input: config, ...credentials }, "cutover");
  if (before === undefined) throw new Error("no inventory of the old store is stored");
  const hmacKey = await storedInventoryKey(kube, namespace);
  const onRaft = await takeInventory(bao, token, {
    hmacKey,
    before,
    addedByName: true,
    seconds: COUNT_SECONDS,
    window: await windowFor(kube, namespace, bao.where),
    pacing: { log: (message) => print(`Counting the writes on Raft: ${message}.`) },
  });
  const loss = computeLoss(before, onRaft);
  return { loss, rows: describeLoss(loss, before, onRaft, await listMounts(bao, token)) };
}
