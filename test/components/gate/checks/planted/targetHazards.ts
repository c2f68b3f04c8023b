import {
  JOURNAL,
  journalled,
  journalOf,
  NS,
  POLICIES,
  raftFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { OUR_LABELS } from "../../../../../components/cluster/fieldOwners.ts";
import { raftPolicySpec } from "../../../../../components/cluster/raftPolicyObjects.ts";
import { withJournalOf, withNeighbour } from "../../../../support/fixtures/neighbours.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

/** Simulates that somebody has applied the standalone server's values after stage land. */
export function oldValuesAgain(fixture: GateFixture): GateFixture {
  fixture.kube
    .put(JOURNAL, journalOf(["stop", "done"], ["resume", "done"]))
    .put(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": 'storage "file" { path = "/openbao/data" }' },
    });
  return fixture;
}

export const targetHazards: readonly PlantedHazard[] = [
  {
    check: "stack-target",
    title: "a stack that has already worked on another cluster (F5)",
    plant: (fixture) =>
      (fixture.target = { context: "kind-rehearsal", namespace: "openbao", namespaceUid: "other" }),
    found: /^this stack has worked on namespace "openbao" in context "kind-rehearsal" \(uid other\)/,
  },
  {
    check: "stack-target",
    title: "a production stack in a namespace that is labelled as a rehearsal (F66)",
    plant: (fixture) => (fixture.rehearsal = { fault: "no rehearsal is named" }),
    beside: ["rehearsal-evidence"],
    found: /^namespace "openbao" is labelled as a rehearsal/,
  },
  {
    check: "settings-unchanged",
    title: "a performanceMultiplier that differs from the one used in the cutover (F5)",
    fixture: raftFixture,
    plant: (fixture) => {
      const plan = { carry: "migrate", timing: "performance_multiplier 5" };
      journalled(journalled(fixture, "pause", {}), "passed-cutover", { plan });
    },
    found: /^the config key performanceMultiplier is 1$/,
  },
  {
    check: "other-releases",
    title: "a second release on the old storage in the namespace (F5)",
    plant: (fixture) => withNeighbour(fixture, "keeper"),
    found: /^this namespace also has keeper on the old storage/,
  },
  {
    check: "other-migration",
    title: "an unfinished migration of another release in the namespace (F5)",
    plant: (fixture) => withJournalOf(fixture, ["keeper", [["stop", "done"]]]),
    found: /^the migration of keeper in this namespace is not finished/,
  },
  {
    check: "other-migration",
    title: "that the NetworkPolicy openbao-raft already belongs to another release (F5)",
    plant: (fixture) =>
      withNeighbour(fixture, "keeper", "raft").kube.put(`${POLICIES}/openbao-raft`, {
        metadata: { labels: { ...OUR_LABELS } },
        spec: raftPolicySpec("keeper", ["Ingress"]),
      }),
    found: /^the NetworkPolicy openbao-raft selects the servers of another release$/,
    remedy: /name: openbao-raft-[0-9a-f]{8}[^]*instance: keeper[^]*delete networkpolicy openbao-raft /,
  },
  {
    check: "old-values-again",
    title: "that the old values for the old storage were applied again after stage land (I1)",
    fixture: raftFixture,
    plant: oldValuesAgain,
    found: /^somebody has applied values for storage "file" after the migration, and openbao-0 will not open/,
  },
];
