import { accessChecks } from "./accessChecks";
import { admissionChecks } from "./admissionChecks";
import { alertChecks } from "./alertChecks";
import { argoChecks } from "./argoChecks";
import { backupChecks } from "./backupChecks";
import { baseChecks } from "./baseChecks";
import { budgetChecks } from "./budgetChecks";
import { carryChecks } from "./carryChecks";
import type { Check } from "./check";
import { configChecks } from "./configChecks";
import { deliveryChecks } from "./deliveryChecks";
import { evictionChecks } from "./evictionChecks";
import { fieldChecks } from "./fieldChecks";
import { fluxChecks } from "./fluxChecks";
import { fluxUpgradeChecks } from "./fluxUpgradeChecks";
import { followerChecks } from "./followerChecks";
import { gitKeyChecks } from "./gitKeyChecks";
import { hardenChecks } from "./hardenChecks";
import { keyChecks } from "./keyChecks";
import { networkChecks } from "./networkChecks";
import { outsideCopyChecks } from "./outsideCopyChecks";
import { raftChecks } from "./raftChecks";
import { raftStartChecks } from "./raftStartChecks";
import { raftWriteChecks } from "./raftWriteChecks";
import { rehearsalChecks } from "./rehearsalChecks";
import { rollbackChecks } from "./rollbackChecks";
import { seLinuxChecks } from "./seLinuxChecks";
import { shareChecks } from "./shareChecks";
import { sourceChecks } from "./sourceChecks";
import { storageChecks } from "./storageChecks";
import { storeChecks } from "./storeChecks";
import { targetChecks } from "./targetChecks";
import { tokenChecks } from "./tokenChecks";
import { versionChecks } from "./versionChecks";
import { applicationChecks } from "./applicationChecks";
import { unsealerChecks } from "./workloads/unsealerChecks";

/** All checks. docs/checks.md is generated from this list. */
export const checks: readonly Check[] = [
  ...baseChecks,
  ...targetChecks,
  ...sourceChecks,
  ...carryChecks,
  ...versionChecks,
  ...configChecks,
  ...keyChecks,
  ...tokenChecks,
  ...gitKeyChecks,
  ...shareChecks,
  ...backupChecks,
  ...outsideCopyChecks,
  ...storageChecks,
  ...storeChecks,
  ...seLinuxChecks,
  ...networkChecks,
  ...raftStartChecks,
  ...followerChecks,
  ...unsealerChecks,
  ...deliveryChecks,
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
  ...admissionChecks,
  ...raftWriteChecks,
  ...rehearsalChecks,
  ...rollbackChecks,
];
