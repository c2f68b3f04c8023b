import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { parseConfig } from "../../../../config.ts";
import type { MigrationConfig } from "../../../../components/config/configSchema.ts";
import type { JournalEntry } from "../../../../components/cluster/journal.ts";
import type { KubeClient } from "../../../../components/cluster/kubeClient.ts";
import { landPlan } from "../../../../components/checkout/landPlan.ts";
import { plannedCommits } from "../../../../components/checkout/commits.ts";
import { readLiveConfig } from "../../../../components/stages/liveConfig.ts";
import { maxEntryBytes } from "../../../../components/run/entrySize.ts";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";
import { HELM_RELEASE_FILE, PLATFORM_TREE } from "../../../../rehearsal/source/platformFiles.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

const TEXT = readFileSync(join(PLATFORM_TREE, HELM_RELEASE_FILE), "utf8");
const FILE = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const MAP = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/d" } } };
const NAMES = { release: "openbao", namespace: "openbao", replicas: 3 };

function configOf(more: object): MigrationConfig {
  const result = parseConfig({
    stage: "land",
    git: { checkout: "/srv/platform", helmRelease: HELM_RELEASE_FILE },
    ...more,
  });
  assert.ok(result.ok, JSON.stringify(result));
  return result.config;
}

/**
 * Returns the Raft config that the cutover applies and the one that stage land commits, for the same source.
 */
async function bothConfigs(
  more: object,
  largest: number,
  since?: "backup",
): Promise<{ live: unknown; landed: unknown }> {
  const config = configOf(more);
  const kube = {
    get: () => Promise.resolve(parse(TEXT) as object),
    find: () => Promise.resolve(undefined),
  } as unknown as KubeClient;
  const copied = { step: "file-copy", beat: "done", observed: { largest } } as unknown as JournalEntry;
  const later = { step: "key-proof-cutover", beat: "done", observed: { largest } } as unknown as JournalEntry;
  const smaller = { ...copied, observed: { largest: 100 } };
  const live = await readLiveConfig(
    kube,
    config,
    deriveState(since === "backup" ? [smaller, later] : [copied]),
  );
  const plan = landPlan(
    config.git!,
    { ...config, liveValues: { server: { ha: { raft: { config: live.raftConfig } } } } },
    [],
  );
  const before = new Map([[HELM_RELEASE_FILE, TEXT]]);
  const [theme] = plannedCommits(plan);
  const text = theme!.change(before).get(HELM_RELEASE_FILE) ?? "";
  type Release = { spec: { values: { server: { ha: { raft: { config: unknown } } } } } };
  return { live: live.raftConfig, landed: (parse(text) as Release).spec.values.server.ha.raft.config };
}

describe("Raft's tuning settings in the server config", () => {
  it("include max_entry_size and performance_multiplier, in an HCL or map config, only if those are set", () => {
    const tuned = { ...NAMES, maxEntrySize: 2_097_152, performanceMultiplier: 1 };
    assert.match(
      raftConfig(FILE, tuned) as string,
      /path = "\/d"\n {2}performance_multiplier = "1"\n {2}max_entry_size = "2097152"\n {2}retry_join/,
    );
    const { raft } = (raftConfig(MAP, tuned) as { storage: { raft: object } }).storage;
    assert.deepEqual(Object.keys(raft), ["path", "performance_multiplier", "max_entry_size", "retry_join"]);
    assert.doesNotMatch(raftConfig(FILE, NAMES) as string, /performance_multiplier|max_entry_size/);
  });

  it("have a max_entry_size that allows for twice the largest value plus its key, because Raft counts both (I13)", () => {
    const fileOf = (value: number) => Math.floor((value * 4) / 3 / 2);
    const limit = 1024 * 1024;
    assert.equal(maxEntryBytes(fileOf(limit - 33 * 1024)), limit);
    assert.equal(maxEntryBytes(fileOf(limit - 32 * 1024)), 2 * limit);
  });

  it("include a max_transaction_size of 16 MiB if max_entry_size is 8 MiB, and none if it is 4 MiB (I13)", () => {
    const text = (mib: number) => raftConfig(FILE, { ...NAMES, maxEntrySize: mib * 1024 * 1024 }) as string;
    assert.doesNotMatch(text(4), /max_transaction_size/);
    assert.match(text(8), /max_entry_size = "8388608"\n {2}max_transaction_size = "16777216"\n/);
  });

  it("are the same in the Git commit as in the cluster, so that stage land does not lower the limit on an entry's size (I13)", async () => {
    const { live, landed } = await bothConfigs({}, 2_000_000);
    assert.match(String(live), /performance_multiplier = "1"\n.*max_entry_size = "4194304"/);
    assert.equal(landed, live);
  });

  it("have a max_entry_size that allows for a larger entry that step key-proof-cutover has found since stage backup (I13)", async () => {
    const { live, landed } = await bothConfigs({}, 2_000_000, "backup");
    assert.match(String(live), /max_entry_size = "4194304"/);
    assert.equal(landed, live);
  });

  it("are left out in both the cluster and the commit if they equal OpenBao's defaults", async () => {
    const { live, landed } = await bothConfigs({ performanceMultiplier: 5 }, 1000);
    assert.doesNotMatch(String(live), /performance_multiplier|max_entry_size/);
    assert.equal(landed, live);
  });

  it("are refused, with the config key's name, if performanceMultiplier is not a whole number from 1 to 10", () => {
    for (const performanceMultiplier of [0, 11, 1.5, "fast"]) {
      const result = parseConfig({ stage: "network", performanceMultiplier });
      assert.ok(!result.ok);
      assert.deepEqual(
        result.findings.map(({ key }) => key),
        ["openbao-migration:performanceMultiplier"],
      );
    }
    assert.throws(() => raftConfig(FILE, { ...NAMES, performanceMultiplier: 0 }), /performanceMultiplier 0/);
  });
});
