import { accessChecks } from "./cluster/accessChecks.ts";
import { admissionChecks } from "./cluster/admissionChecks.ts";
import { alertChecks } from "./cluster/alertChecks.ts";
import { argoChecks } from "../deliveries/argocd/argoChecks.ts";
import { backupChecks } from "./backup/backupChecks.ts";
import { baseChecks } from "./cluster/baseChecks.ts";
import { budgetChecks } from "./raft/budgetChecks.ts";
import { methodChecks } from "./server/methodChecks.ts";
import type { Check } from "./check.ts";
import { clientChecks } from "./raft/clientChecks.ts";
import { configChecks } from "./server/configChecks.ts";
import { deliveryChecks } from "./deliveryChecks.ts";
import { memoryChecks } from "./raft/memoryChecks.ts";
import { evictionChecks } from "./raft/evictionChecks.ts";
import { fieldChecks } from "../deliveries/flux/fieldChecks.ts";
import { fluxChecks } from "../deliveries/flux/fluxChecks.ts";
import { fluxUpgradeChecks } from "../deliveries/flux/fluxUpgradeChecks.ts";
import { followerChecks } from "./raft/followerChecks.ts";
import { gitKeyChecks } from "./keys/gitKeyChecks.ts";
import { hardenChecks } from "./keys/hardenChecks.ts";
import { keyChecks } from "./keys/keyChecks.ts";
import { nameChecks } from "./cluster/nameChecks.ts";
import { loginChecks } from "./server/loginChecks.ts";
import { neighbourChecks } from "./cluster/neighbourChecks.ts";
import { networkChecks } from "./raft/networkChecks.ts";
import { outsideCopyChecks } from "./backup/outsideCopyChecks.ts";
import { policyChecks } from "./raft/policyChecks.ts";
import { raftChecks } from "./raft/raftChecks.ts";
import { raftStartChecks } from "./raft/raftStartChecks.ts";
import { raftWriteChecks } from "./raft/raftWriteChecks.ts";
import { rehearsalChecks } from "./backup/rehearsalChecks.ts";
import { rollbackChecks } from "./rollback/rollbackChecks.ts";
import { roomChecks } from "./storage/roomChecks.ts";
import { seLinuxChecks } from "./storage/seLinuxChecks.ts";
import { shareChecks } from "./keys/shareChecks.ts";
import { sourceChecks } from "./server/sourceChecks.ts";
import { volumeChecks } from "./storage/volumeChecks.ts";
import { storeLocationChecks } from "./storage/storeLocationChecks.ts";
import { volumeUserChecks } from "./storage/volumeUserChecks.ts";
import { successorChecks } from "./server/successorChecks.ts";
import { targetChecks } from "./cluster/targetChecks.ts";
import { tokenChecks } from "./keys/tokenChecks.ts";
import { veleroChecks } from "./backup/veleroChecks.ts";
import { versionChecks } from "./server/versionChecks.ts";
import { applicationChecks } from "../deliveries/argocd/applicationChecks.ts";
import { unsealerChecks } from "./workloads/unsealerChecks.ts";
import { workloadChecks } from "./workloads/workloadChecks.ts";
import { helmChecks } from "../deliveries/helm/helmChecks.ts";
import { editChecks } from "./editChecks.ts";
import { patchChecks } from "./git/patchChecks.ts";
import { sharingChecks } from "./git/sharingChecks.ts";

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
  ...roomChecks,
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
