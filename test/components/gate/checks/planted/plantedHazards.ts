import { accessHazards } from "./accessHazards.ts";
import { admissionHazards } from "./admissionHazards.ts";
import { alertHazards } from "./alertHazards.ts";
import { applicationHazards } from "./applicationHazards.ts";
import { argoHazards } from "./argoHazards.ts";
import { loginHazards } from "./loginHazards.ts";
import { backupHazards } from "./backupHazards.ts";
import { baseHazards } from "./baseHazards.ts";
import { budgetHazards } from "./budgetHazards.ts";
import { methodHazards } from "./methodHazards.ts";
import { clientHazards } from "./clientHazards.ts";
import { configHazards } from "./configHazards.ts";
import { deliveryHazards } from "./deliveryHazards.ts";
import { evictionHazards } from "./evictionHazards.ts";
import { fieldHazards } from "./fieldHazards.ts";
import { fluxHazards } from "./fluxHazards.ts";
import { fluxUpgradeHazards } from "./fluxUpgradeHazards.ts";
import { followerHazards } from "./followerHazards.ts";
import { hardenHazards } from "./hardenHazards.ts";
import { helmHazards } from "./helmHazards.ts";
import { keyHazards } from "./keyHazards.ts";
import { nameHazards } from "./nameHazards.ts";
import { networkHazards } from "./networkHazards.ts";
import { outsideCopyHazards } from "./outsideCopyHazards.ts";
import { policyHazards } from "./policyHazards.ts";
import { raftHazards } from "./raftHazards.ts";
import { raftStartHazards } from "./raftStartHazards.ts";
import { raftWriteHazards } from "./raftWriteHazards.ts";
import { rehearsalHazards } from "./rehearsalHazards.ts";
import { rollbackHazards } from "./rollbackHazards.ts";
import { seLinuxHazards } from "./seLinuxHazards.ts";
import { shareHazards } from "./shareHazards.ts";
import { sourceHazards } from "./sourceHazards.ts";
import { storageHazards } from "./storageHazards.ts";
import { storeHazards } from "./storeHazards.ts";
import { targetHazards } from "./targetHazards.ts";
import { tokenHazards } from "./tokenHazards.ts";
import { unsealerHazards } from "./unsealerHazards.ts";
import { versionHazards } from "./versionHazards.ts";
import { workloadHazards } from "./workloadHazards.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { editHazards } from "./editHazards.ts";

/** Every check has at least one hazard. Those for `xChecks.ts` are in `xHazards.ts`. */
export const plantedHazards: readonly PlantedHazard[] = [
  ...baseHazards,
  ...sourceHazards,
  ...methodHazards,
  ...versionHazards,
  ...configHazards,
  ...keyHazards,
  ...tokenHazards,
  ...shareHazards,
  ...backupHazards,
  ...outsideCopyHazards,
  ...storageHazards,
  ...storeHazards,
  ...seLinuxHazards,
  ...networkHazards,
  ...policyHazards,
  ...raftStartHazards,
  ...loginHazards,
  ...clientHazards,
  ...followerHazards,
  ...unsealerHazards,
  ...workloadHazards,
  ...deliveryHazards,
  ...editHazards,
  ...helmHazards,
  ...fluxHazards,
  ...fluxUpgradeHazards,
  ...budgetHazards,
  ...fieldHazards,
  ...argoHazards,
  ...applicationHazards,
  ...evictionHazards,
  ...raftHazards,
  ...alertHazards,
  ...hardenHazards,
  ...accessHazards,
  ...admissionHazards,
  ...raftWriteHazards,
  ...targetHazards,
  ...nameHazards,
  ...rehearsalHazards,
  ...rollbackHazards,
];
