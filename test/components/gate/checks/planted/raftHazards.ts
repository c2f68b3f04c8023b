import {
  JOURNAL,
  journalOf,
  NS,
  raftFixture,
  raftFixtureAfter,
  STATEFUL_SET,
} from "../../../../support/fixtures/gateFixture.ts";
import { template } from "./hazardParts.ts";
import { withMountedScript } from "./followerHazards.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

/** Returns a patch that gives the server's container this postStart hook, and leaves the rest as it is. */
export const hooked = (script: string) =>
  template({
    containers: [
      {
        name: "openbao",
        image: "quay.io/openbao/openbao:2.4.0",
        readinessProbe: {
          httpGet: { path: "/v1/sys/health?standbyok=true&sealedcode=204&uninitcode=204" },
        },
        lifecycle: { postStart: { exec: { command: ["/bin/sh", "-c", script] } } },
      },
    ],
  });

export const raftHazards: readonly PlantedHazard[] = [
  {
    check: "one-node",
    title: "a migration that ends with one node, whose pod a drain cannot evict (I36)",
    plant: () => undefined,
    config: { replicas: 1 },
    found: /^the migration ends with one node, which a drain cannot evict$/,
  },
  {
    check: "raft-leader",
    title: "a cluster without a leader, because one of its two voters is down (F42)",
    fixture: raftFixture,
    plant: (fixture) => {
      fixture.patch(STATEFUL_SET, { spec: { replicas: 2 } });
      for (const kind of ["pods/openbao-2", "persistentvolumeclaims/data-openbao-2"])
        fixture.kube.drop(`${NS}/${kind}`);
      Object.assign(fixture.servers["openbao-0"]!, { isLeader: false, health: 429 });
      fixture.servers["openbao-1"]!.up = false;
    },
    found: /^the Raft cluster has no leader, so OpenBao is NOT available; openbao-1 does not answer$/,
  },
  {
    check: "hook-wait",
    title: "a postStart hook that waits for up to 24 rounds of 5 s",
    plant: (fixture) => fixture.patch(STATEFUL_SET, hooked('while [ "$n" -lt 24 ]; do sleep 5; done')),
    found: /24 rounds of 5 s: up to 120 s for each follower, and 4 min/,
  },
  {
    check: "hook-wait",
    title: "a postStart hook that waits without a time limit",
    plant: (fixture) => fixture.patch(STATEFUL_SET, hooked("until nc -z 127.0.0.1 8200; do sleep 2; done")),
    found: /a loop whose length is not known/,
    remedy: /even if the server stays sealed/,
  },
  {
    check: "hook-wait",
    title: "a postStart hook whose mounted script sleeps",
    plant: (fixture) =>
      withMountedScript(fixture, "for n in $(seq 9); do sleep 2; done", (exec) => ({
        lifecycle: { postStart: { exec } },
      })),
    found: /^9 rounds of 2 s: up to 18 s for each follower/,
  },
  {
    check: "liveness-probe",
    title: "a liveness probe (I8)",
    plant: (fixture) =>
      fixture.patch(
        STATEFUL_SET,
        template({
          containers: [
            { name: "openbao", image: "quay.io/openbao/openbao:2.4.0", livenessProbe: { httpGet: {} } },
          ],
        }),
      ),
    found: /a liveness probe/,
  },
  {
    check: "raft-node-id",
    title: "a Raft node without a pod (I15)",
    fixture: raftFixture,
    plant: ({ servers }) => {
      for (const one of Object.values(servers))
        one.peers = [...one.peers!, { ...one.peers![0]!, node_id: "x", voter: false, leader: false }];
    },
    found: /^x$/,
  },
  {
    check: "raft-voters",
    title: "several leaders in the Raft configuration (F42)",
    fixture: raftFixture,
    plant: ({ servers }) => {
      for (const one of Object.values(servers))
        one.peers = one.peers!.map((peer) => ({ ...peer, leader: true }));
    },
    found: /3 leader/,
  },
  {
    check: "raft-voters",
    title: "that the config key replicas was lowered after the followers had joined (F43)",
    plant: () => undefined,
    found: /^3 voters/,
    remedy: /Set it back:\s.*replicas.3/,
    fixture: () => raftFixtureAfter("replicas"),
    config: { replicas: 1 },
  },
  {
    check: "raft-healthy",
    title: "a follower that was sealed after stage verify (F43)",
    fixture: () => raftFixtureAfter("verify"),
    plant: ({ servers }) => (servers["openbao-1"]!.seal["sealed"] = true),
    config: { stage: "land" },
    found: /^openbao-1 is sealed$/,
  },
  {
    check: "raft-healthy",
    title: "that the config key replicas was lowered after stage verify (F43)",
    plant: () => undefined,
    found: /^voter openbao-1/,
    remedy: /Set it back:\s.*replicas.3/,
    fixture: () => raftFixtureAfter("verify"),
    config: { stage: "land", replicas: 1 },
  },
  {
    check: "replicas-landed",
    title:
      "a configured replica count that differs from the StatefulSet's after the migration has landed (F43)",
    fixture: raftFixture,
    plant: (fixture) => {
      fixture.kube.put(JOURNAL, journalOf(["resume", "done"]));
      fixture.patch(STATEFUL_SET, { spec: { replicas: 5 } });
    },
    found: /^the StatefulSet has 5 replicas$/,
  },
  {
    check: "update-on-delete",
    title: "a StatefulSet with the update strategy RollingUpdate (I4)",
    plant: (fixture) => fixture.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "RollingUpdate" } } }),
    found: /RollingUpdate/,
  },
];
