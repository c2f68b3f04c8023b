import assert from "node:assert/strict";
import { DELIVERIES } from "../components/config/deliveryConfig.ts";
import { METHOD_NAMES } from "../components/config/migrationMethod.ts";
import { WRITE_KEEPING_MODES } from "../components/config/rollbackMode.ts";
import { parseOptions } from "../rehearsal/options/parseOptions.ts";
import { argumentsOf, SCENARIOS } from "./e2e/scenarios.ts";

describe("the table of end-to-end test scenarios", () => {
  const rehearsals = SCENARIOS.flatMap((row) => ("options" in row ? [parseOptions(argumentsOf(row))] : []));
  const covers = (found: readonly unknown[], wanted: readonly string[]) =>
    assert.deepEqual(
      wanted.filter((one) => !found.includes(one)),
      [],
    );

  it("has a rehearsal for each delivery, migration method, rollback mode and seal", () => {
    covers(
      rehearsals.map(({ delivery }) => delivery),
      DELIVERIES,
    );
    covers(
      rehearsals.map(({ method }) => method),
      METHOD_NAMES,
    );
    covers(
      rehearsals.map(({ rollback, rollbackMode }) => rollback && (rollbackMode ?? "discard-writes")),
      [...WRITE_KEEPING_MODES, "discard-writes"],
    );
    covers(
      rehearsals.map(({ seal }) => seal.kind),
      ["shamir", "people", "file", "static", "transit"],
    );
  });
});
