import {
  claimed,
  FROM_FILE,
  joining,
  NONE,
  noted,
  RAFT_CONFIG,
  raftConfig,
  rendered,
  RESEED,
  RESTORE,
  soleRaftFixture,
} from "../../../../support/fixtures/carryFixtures.ts";
import {
  BATCH,
  JOURNAL,
  journalOf,
  NS,
  SECRET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const methodHazards: readonly PlantedHazard[] = [
  {
    check: "data-claim-shared",
    title: "a ReadWriteOncePod data volume, which no Job can mount beside the server (F37)",
    plant: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
        spec: { accessModes: ["ReadWriteOncePod"] },
      }),
    found: /^ReadWriteOncePod$/,
  },
  {
    check: "snapshot-fresh",
    title: "that the snapshot to restore is four days old (F30)",
    config: FROM_FILE,
    plant: (fixture) => noted(fixture, "snapshot", { createdAt: "2026-11-20T08:00:00.000Z" }),
    found: /taken 97\.0 h ago/,
  },
  {
    check: "carry-unchanged",
    title: "a change to the migration method none after a reseed has set the old store aside (H2, F19)",
    config: NONE,
    fixture: soleRaftFixture,
    plant: (fixture) => fixture.kube.put(JOURNAL, journalOf(["reseed-check", "done"], ["set-aside", "act"])),
    found: /^the config selects the migration method "none", but the store was set aside by carry: reseed$/,
  },
  {
    check: "reseed-templates",
    title: "that the CronJob which is configured for the reseed does not exist (I48)",
    config: RESEED,
    plant: () => undefined,
    found: /no CronJob "vault-config"/,
  },
  {
    check: "reseed-key-secret",
    title: "an immutable key Secret, which cannot take the new keys of a reseed (F25)",
    config: RESEED,
    plant: (fixture) => {
      fixture.kube.put(`${BATCH}/cronjobs/vault-config`, {});
      fixture.patch(SECRET, { immutable: true });
    },
    found: /the key Secret is immutable/,
  },
  ...[RESEED, FROM_FILE].map((config) => ({
    check: "init-claim",
    title: `a store that the migration method ${config.carry} has already filled, although the journal is lost (F5)`,
    config,
    fixture: soleRaftFixture,
    plant: (fixture: GateFixture) => {
      fixture.kube.put(`${BATCH}/cronjobs/vault-config`, {});
      claimed(fixture, "kept");
    },
    found: /the ConfigMap openbao-raft-migration-init says "kept", but the journal has no step set-aside/,
  })),
  {
    check: "raft-join",
    title: "a source on Raft whose retry_join names no server (I29)",
    config: RESTORE,
    fixture: soleRaftFixture,
    plant: (fixture) => rendered(fixture, raftConfig("")),
    found: /retry_join names nobody/,
  },
  {
    check: "raft-join",
    title: "a source on Raft whose followers would join through the Service (I30)",
    config: RESTORE,
    fixture: soleRaftFixture,
    plant: (fixture) => rendered(fixture, raftConfig(joining("openbao.openbao.svc"))),
    found: /retry_join names openbao\.openbao\.svc/,
  },
  {
    check: "raft-join",
    title: "a source on Raft whose retry_join address is a variable (I29)",
    config: RESTORE,
    fixture: soleRaftFixture,
    plant: (fixture) => rendered(fixture, raftConfig(joining("${LEADER}"))),
    found: /retry_join names \?/,
  },
  {
    check: "raft-node-names",
    title: "a source on Raft whose node has a random id and a pod IP as its address (I15)",
    config: NONE,
    fixture: soleRaftFixture,
    plant: ({ servers }) => {
      const [peer] = servers["openbao-0"]!.peers!;
      servers["openbao-0"]!.peers = [{ ...peer!, node_id: "3f0e8c1a", address: "10.0.0.7:8201" }];
    },
    found: /^node 3f0e8c1a at 10\.0\.0\.7:8201$/,
  },
  {
    check: "raft-node-names",
    title: "a source on Raft whose config gives every pod the same node_id (I15)",
    config: RESTORE,
    fixture: soleRaftFixture,
    plant: (fixture) => rendered(fixture, RAFT_CONFIG.replace("path =", 'node_id = "node1"\n  path =')),
    found: /^node_id "node1" for every pod$/,
  },
];
