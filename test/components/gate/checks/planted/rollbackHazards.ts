import { JOURNAL, journalOf } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const rollbackHazards: readonly PlantedHazard[] = [
  {
    check: "rollback-finished",
    title: "an unfinished rollback (F67)",
    plant: ({ kube }) => kube.put(JOURNAL, journalOf(["rollback-begin", "act"], ["rollback-swap", "act"])),
    found: /a rollback has begun/,
  },
];
