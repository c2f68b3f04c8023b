import { specsFor, type Policy } from "../../../cluster/networkPolicies.ts";
import { POLICY_NAME } from "../../../cluster/raftPolicyObjects.ts";
import { kubectl, setConfig } from "../../../config/commands.ts";
import { clean } from "../../../text/text.ts";
import { describeNeighbours, describeOtherMigration, neighboursPage } from "../../derived/neighbours.ts";
import { isPastOldServer, migrationHasBegun } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { fail, judgeObserved, notApplicable, pass, type Check } from "../check.ts";
import { renamePolicy } from "./renamePolicy.ts";

const EXPECTED = "no object of another release under a name that this migration needs";

/** Checks for a namespace with several OpenBao releases. */
export const neighbourChecks: readonly Check[] = [
  {
    id: "other-releases",
    stage: "every",
    hazard: {
      ids: ["F5"],
      loss: "the other release must wait until this one has passed stage land. Once it begins, this one can no longer run stage harden or the cleanup, or add nodes",
    },
    severity: "warn",
    waivable: true,
    examines:
      "the storage type of the namespace's other OpenBao releases, until the cutover stops the server",
    judge: (state) => {
      if (isPastOldServer(state)) return notApplicable("the cutover has stopped the old server");
      const expected = "no other release on the old storage in the namespace";
      const found = describeNeighbours(valueOr(state.neighbours, []));
      return found === undefined ? pass("no other release was found", expected) : fail(found, expected);
    },
    remedy: () => `Choose the order before you begin: see ${neighboursPage()}.`,
  },
  {
    id: "other-migration",
    stage: "every",
    hazard: {
      ids: ["F5"],
      loss: "this release would get the other one's Helm values, and the other one would lose its settings or the network policy that its Raft needs",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    examines: `which release the journal records last, the ConfigMaps that its migration has left, and which pods the network policy ${POLICY_NAME} selects`,
    judge: (state, config) => {
      const other = valueOr(state.otherMigration, undefined);
      if (other?.state === "later")
        return fail(
          describeOtherMigration(other),
          EXPECTED,
          `The commands status, report, unseal, restart and snapshot still work. See ${neighboursPage()}.`,
        );
      if (other?.state === "unfinished")
        return fail(describeOtherMigration(other), EXPECTED, [
          `Finish the migration of ${clean(other.release)}, or its rollback, as the status of its own stack shows. Only if this stack was made for that release, set the config back:`,
          setConfig({ release: other.release }),
        ]);
      const policy = foreignPolicy(state);
      if (policy !== undefined)
        return fail(
          `the ${policy.kind} ${POLICY_NAME} selects the servers of another release`,
          EXPECTED,
          renamePolicy("The other release's Raft needs this policy", policy, config),
        );
      if (other === undefined) return pass("no other release has kept objects here", EXPECTED);
      return judgeObserved(state.leftConfigMaps, EXPECTED, (names) =>
        names.length === 0
          ? pass(`the migration of ${other.release} is finished`, EXPECTED)
          : fail(describeOtherMigration(other), EXPECTED, [
              `If you want stage harden, the cleanup or more nodes for ${clean(other.release)}, do that first. Then delete the ConfigMaps of its migration, which its servers do not use. The journal stays:`,
              kubectl(["delete", "configmap", ...names]),
            ]),
      );
    },
    remedy: () => `Migrate the releases one after the other: see ${neighboursPage()}.`,
  },
];

/** Returns a policy that stage network would overwrite, although it selects another release's servers. */
function foreignPolicy(state: ClusterState): Policy | undefined {
  const server = valueOr(state.policySubjects, undefined)?.servers[0];
  const hasNeighbour =
    valueOr(state.neighbours, []).length > 0 || valueOr(state.otherMigration, undefined) !== undefined;
  if (server === undefined || !hasNeighbour || migrationHasBegun(state)) return undefined;
  return [...valueOr(state.policies, []), ...(valueOr(state.ciliumPolicies, []) ?? [])].find(
    (policy) =>
      policy.name === POLICY_NAME &&
      policy.kind !== "CiliumClusterwideNetworkPolicy" &&
      specsFor(policy, server).length === 0,
  );
}
