import { inProduction } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const rehearsalHazards: readonly PlantedHazard[] = [
  {
    check: "rehearsal-evidence",
    title: "a plan that nobody has rehearsed (F64)",
    plant: (fixture) => inProduction(fixture, { fault: "no rehearsal is named" }),
    found: /no rehearsal is named/,
  },
  {
    check: "rehearsal-evidence",
    title:
      "a stack that is configured as a rehearsal, in a namespace that is not labelled as disposable (F64)",
    plant: (fixture) =>
      fixture.patch("/api/v1/namespaces/openbao", {
        metadata: { labels: { "openbao-raft-migration/rehearsal": null } },
      }),
    found: /rehearsal\.throwAway is true, but namespace "openbao" is not labelled as disposable/,
  },
];
