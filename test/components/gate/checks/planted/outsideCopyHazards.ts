import { raftFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const outsideCopyHazards: readonly PlantedHazard[] = [
  {
    check: "backup-off-volume",
    title: "that the only backup is on the server's own volume (F38)",
    plant: () => undefined,
    found: /stored only on the server's own volume$/,
  },
  {
    check: "backup-names-free",
    title: "that backup.file names an existing file which is not a backup of this server (F87)",
    config: { backup: { file: import.meta.filename, snapshotFile: "openbao-backup.free.snap" } },
    plant: () => undefined,
    found: /not backups of this server: \S+outsideCopyHazards\.ts$/,
  },
  {
    check: "snapshot-proved",
    title: "that stage land would run without a tested snapshot (F38)",
    fixture: raftFixture,
    config: { stage: "land" },
    plant: () => undefined,
    found: /^no snapshot has been tested$/,
  },
];
