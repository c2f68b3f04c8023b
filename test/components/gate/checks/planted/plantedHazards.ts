import { accessHazards } from "./accessHazards";
import { admissionHazards } from "./admissionHazards";
import { alertHazards } from "./alertHazards";
import { applicationHazards } from "./applicationHazards";
import { argoHazards } from "./argoHazards";
import { loginHazards } from "./loginHazards";
import { backupHazards } from "./backupHazards";
import { baseHazards } from "./baseHazards";
import { budgetHazards } from "./budgetHazards";
import { methodHazards } from "./methodHazards";
import { clientHazards } from "./clientHazards";
import { configHazards } from "./configHazards";
import { deliveryHazards } from "./deliveryHazards";
import { evictionHazards } from "./evictionHazards";
import { fieldHazards } from "./fieldHazards";
import { fluxHazards } from "./fluxHazards";
import { fluxUpgradeHazards } from "./fluxUpgradeHazards";
import { followerHazards } from "./followerHazards";
import { hardenHazards } from "./hardenHazards";
import { helmHazards } from "./helmHazards";
import { keyHazards } from "./keyHazards";
import { nameHazards } from "./nameHazards";
import { networkHazards } from "./networkHazards";
import { outsideCopyHazards } from "./outsideCopyHazards";
import { policyHazards } from "./policyHazards";
import { raftHazards } from "./raftHazards";
import { raftStartHazards } from "./raftStartHazards";
import { raftWriteHazards } from "./raftWriteHazards";
import { rehearsalHazards } from "./rehearsalHazards";
import { rollbackHazards } from "./rollbackHazards";
import { seLinuxHazards } from "./seLinuxHazards";
import { shareHazards } from "./shareHazards";
import { sourceHazards } from "./sourceHazards";
import { storageHazards } from "./storageHazards";
import { storeHazards } from "./storeHazards";
import { targetHazards } from "./targetHazards";
import { tokenHazards } from "./tokenHazards";
import { unsealerHazards } from "./unsealerHazards";
import { versionHazards } from "./versionHazards";
import { workloadHazards } from "./workloadHazards";
import type { PlantedHazard } from "./plantedHazard";
import { editHazards } from "./editHazards";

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
