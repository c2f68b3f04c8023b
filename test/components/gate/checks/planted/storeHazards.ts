import { RESTORE } from "../../../../support/fixtures/carryFixtures.ts";
import { BATCH, NS } from "../../../../support/fixtures/gateFixture.ts";
import {
  cronJobOf,
  DATA_MOUNT,
  onDataVolume,
  standaloneOnRaft,
  storeAt,
} from "../../../../support/fixtures/storeFixtures.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const storeHazards: readonly PlantedHazard[] = [
  {
    check: "store-place",
    title: "a store in a subfolder of the data volume (F37)",
    plant: (fixture) => storeAt(fixture, "/openbao/data/file"),
    found: /^the store \/openbao\/data\/file is in the folder "file" of claim data-openbao-0$/,
  },
  {
    check: "store-place",
    title: "the init container move-store, which the user added as a remedy and has not removed",
    plant: (fixture) =>
      storeAt(fixture, "/openbao/data", [DATA_MOUNT], { initContainers: [{ name: "move-store" }] }),
    found: /move-store is still there/,
  },
  {
    check: "standalone-on-raft",
    title: "a server on Raft in mode standalone (I29)",
    config: RESTORE,
    fixture: standaloneOnRaft,
    plant: () => undefined,
    found: /^server\.standalone\.config has storage "raft"$/,
    beside: ["server-config", "values-match-store"],
  },
  {
    check: "volume-writers",
    title: "a pod that can write to the data volume (F22)",
    plant: ({ kube }) => kube.put(`${NS}/pods/browser`, { spec: onDataVolume(false) }),
    found: /^pod browser$/,
  },
  {
    check: "volume-users",
    config: { stage: "land" },
    title: "a CronJob that archives the files of the data volume (F30)",
    plant: ({ kube }) => kube.put(`${BATCH}/cronjobs/nightly-tar`, cronJobOf(onDataVolume(true))),
    found: /^CronJob nightly-tar accesses the files of volume data-openbao-0$/,
  },
];
