import { accessChecks } from "./cluster/accessChecks";
import { admissionChecks } from "./cluster/admissionChecks";
import { alertChecks } from "./cluster/alertChecks";
import { argoChecks } from "../deliveries/argocd/argoChecks";
import { backupChecks } from "./backup/backupChecks";
import { baseChecks } from "./cluster/baseChecks";
import { budgetChecks } from "./raft/budgetChecks";
import { methodChecks } from "./server/methodChecks";
import type { Check } from "./check";
import { clientChecks } from "./raft/clientChecks";
import { configChecks } from "./server/configChecks";
import { deliveryChecks } from "./deliveryChecks";
import { memoryChecks } from "./raft/memoryChecks";
import { evictionChecks } from "./raft/evictionChecks";
import { fieldChecks } from "../deliveries/flux/fieldChecks";
import { fluxChecks } from "../deliveries/flux/fluxChecks";
import { fluxUpgradeChecks } from "../deliveries/flux/fluxUpgradeChecks";
import { followerChecks } from "./raft/followerChecks";
import { gitKeyChecks } from "./keys/gitKeyChecks";
import { hardenChecks } from "./keys/hardenChecks";
import { keyChecks } from "./keys/keyChecks";
import { nameChecks } from "./cluster/nameChecks";
import { loginChecks } from "./server/loginChecks";
import { neighbourChecks } from "./cluster/neighbourChecks";
import { networkChecks } from "./raft/networkChecks";
import { outsideCopyChecks } from "./backup/outsideCopyChecks";
import { policyChecks } from "./raft/policyChecks";
import { raftChecks } from "./raft/raftChecks";
import { raftStartChecks } from "./raft/raftStartChecks";
import { raftWriteChecks } from "./raft/raftWriteChecks";
import { rehearsalChecks } from "./backup/rehearsalChecks";
import { rollbackChecks } from "./rollback/rollbackChecks";
import { seLinuxChecks } from "./storage/seLinuxChecks";
import { shareChecks } from "./keys/shareChecks";
import { sourceChecks } from "./server/sourceChecks";
import { volumeChecks } from "./storage/volumeChecks";
import { storeLocationChecks } from "./storage/storeLocationChecks";
import { volumeUserChecks } from "./storage/volumeUserChecks";
import { successorChecks } from "./server/successorChecks";
import { targetChecks } from "./cluster/targetChecks";
import { tokenChecks } from "./keys/tokenChecks";
import { veleroChecks } from "./backup/veleroChecks";
import { versionChecks } from "./server/versionChecks";
import { applicationChecks } from "../deliveries/argocd/applicationChecks";
import { unsealerChecks } from "./workloads/unsealerChecks";
import { workloadChecks } from "./workloads/workloadChecks";
import { helmChecks } from "../deliveries/helm/helmChecks";
import { editChecks } from "./editChecks";
import { patchChecks } from "./git/patchChecks";
import { sharingChecks } from "./git/sharingChecks";

/** All checks. docs/checks.md is generated from this list. */
export const checks: readonly Check[] = [
  ...baseChecks,
  ...targetChecks,
  ...neighbourChecks,
  ...nameChecks,
  ...sourceChecks,
  ...methodChecks,
  ...versionChecks,
  ...configChecks,
  ...loginChecks,
  ...keyChecks,
  ...tokenChecks,
  ...gitKeyChecks,
  ...shareChecks,
  ...backupChecks,
  ...veleroChecks,
  ...outsideCopyChecks,
  ...volumeChecks,
  ...storeLocationChecks,
  ...volumeUserChecks,
  ...seLinuxChecks,
  ...networkChecks,
  ...policyChecks,
  ...raftStartChecks,
  ...clientChecks,
  ...memoryChecks,
  ...followerChecks,
  ...unsealerChecks,
  ...workloadChecks,
  ...deliveryChecks,
  ...editChecks,
  ...helmChecks,
  ...fluxChecks,
  ...fluxUpgradeChecks,
  ...budgetChecks,
  ...fieldChecks,
  ...argoChecks,
  ...applicationChecks,
  ...evictionChecks,
  ...raftChecks,
  ...alertChecks,
  ...hardenChecks,
  ...accessChecks,
  ...sharingChecks,
  ...patchChecks,
  ...admissionChecks,
  ...raftWriteChecks,
  ...successorChecks,
  ...rehearsalChecks,
  ...rollbackChecks,
];
