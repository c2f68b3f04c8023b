import { NONE, soleRaftFixture } from "../../../../support/fixtures/carryFixtures.ts";
import { raftFixture, RELEASE, STATEFUL_SET } from "../../../../support/fixtures/gateFixture.ts";
import { server } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const sourceHazards: readonly PlantedHazard[] = [
  {
    check: "source-unsealed",
    title: "a sealed source (F24)",
    plant: ({ servers }) => (servers["openbao-0"]!.seal["sealed"] = true),
    found: /openbao-0 is sealed/,
  },
  {
    check: "source-unsealed",
    title: "a source that does not answer",
    plant: ({ servers }) => (servers["openbao-0"]!.up = false),
    found: /does not answer through a port-forward/,
    beside: [
      "carry-fits-storage",
      "seal-one-share",
      "token-rights",
      "values-match-store",
      "version-source",
      "version-target",
    ],
  },
  {
    check: "source-supported",
    title: "a source on an unsupported storage type, such as Consul (H2)",
    plant: ({ servers }) => (servers["openbao-0"]!.seal["storage_type"] = "consul"),
    found: /storage "consul"/,
  },
  {
    check: "source-supported",
    title: "that the source reports file storage on OpenBao 2.7, which has removed it (I12)",
    plant: ({ servers }) => (servers["openbao-0"]!.seal["version"] = "2.7.0"),
    found: /OpenBao 2\.7\.0/,
    beside: ["version-target"],
  },
  {
    check: "carry-fits-storage",
    title: "that the migration method none is configured for a source on the old storage (H2)",
    config: NONE,
    plant: () => undefined,
    found: /storage "file"/,
    beside: ["server-config"],
  },
  {
    check: "carry-fits-storage",
    title: "that the migration method none is configured for a source that already has followers (F51)",
    config: NONE,
    fixture: soleRaftFixture,
    plant: (fixture) => fixture.patch(STATEFUL_SET, { spec: { replicas: 3 } }),
    found: /3 replicas/,
  },
  {
    check: "values-match-store",
    title: "Helm values that were switched to Raft before the data was copied (I4, F56)",
    plant: (fixture) => fixture.patch(RELEASE, server({ ha: { enabled: true, raft: { enabled: true } } })),
    found: /raft values, storage "file"/,
  },
  {
    check: "move-journalled",
    title: "a server on Raft whose migration has landed, but whose journal is lost (F5)",
    fixture: raftFixture,
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        metadata: { annotations: { "openbao-raft-migration/paused": null } },
        spec: { suspend: null },
      }),
    found: /the release is not paused, and the journal records no migration/,
  },
  {
    check: "pod-revision",
    title: "a change to the pod template that would take effect at the next restart (I4)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { template: { metadata: { annotations: { team: "a" } } } },
        status: { updateRevision: "rev-2" },
      }),
    found: /a restart of openbao-0 changes metadata\.annotations/,
  },
  {
    check: "replicas-numeric",
    title: "a replica count in quotes (I35)",
    plant: (fixture) => fixture.patch(RELEASE, server({ ha: { replicas: "1" } })),
    found: /the text "1"/,
  },
  {
    check: "replicas-numeric",
    title: "an even replica count",
    plant: (fixture) => fixture.patch(RELEASE, server({ ha: { replicas: 4 } })),
    found: /4/,
  },
  {
    check: "one-cluster",
    title: "servers with different cluster ids (I28)",
    fixture: raftFixture,
    plant: ({ servers }) => (servers["openbao-1"]!.seal["cluster_id"] = "other"),
    found: /cluster ids/,
    beside: ["source-unsealed"],
  },
  {
    check: "one-cluster",
    title: "two leaders under one cluster id (I28)",
    fixture: raftFixture,
    plant: ({ servers }) => Object.assign(servers["openbao-1"]!, { isLeader: true, health: 200 }),
    found: /^leaders openbao-0, openbao-1$/,
  },
  {
    check: "servers-unsealed",
    title: "a sealed follower (I20)",
    fixture: raftFixture,
    plant: ({ servers }) => (servers["openbao-2"]!.seal["sealed"] = true),
    found: /openbao-2 is sealed/,
  },
];
