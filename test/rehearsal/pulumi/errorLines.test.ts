import assert from "node:assert/strict";
import { errorLines } from "../../../rehearsal/pulumi/errorLines.ts";
import { errorsClaim } from "../../../rehearsal/claims/runClaims.ts";

describe("the search for errors in the output of a Pulumi run that passed", () => {
  for (const line of [
    "error: update failed",
    "    error: preview failed",
    "  warning: step stop: Error: connect ECONNREFUSED",
    "TypeError: Cannot read properties of undefined (reading 'id')",
    " +  command:local:Command dev-stop **creating failed** exit status 1",
    "     pulumi:pulumi:Stack openbao-migration-dev  1 error; 12 messages",
    "    2 errored",
  ])
    it(`finds the line: ${line.trim()}`, () =>
      assert.deepEqual(errorLines(`fine\n${line}\nfine`), [line.trim()]));

  it("ignores lines that only mention errors or count zero errors", () => {
    const fine = [
      "     pulumi:pulumi:Stack openbao-migration-dev  12 messages",
      "0 errors, 3 warnings",
      '{"error":null,"errors":[]}',
      "errors: 0",
      "the failed writes were repeated; 12 errors of the client, all during the cutover",
      "PASS  audit-room  an audit device that is full makes every request an error",
      "Resources: 12 created",
    ];
    assert.deepEqual(errorLines(fine.join("\n")), []);
  });

  it("fails the rehearsal's claim if it finds any, and shows each distinct line once", () => {
    assert.equal(errorsClaim([]).holds, true);
    const { holds, seen } = errorsClaim(["error: a", "error: a", "error: b"]);
    assert.deepEqual([holds, seen], [false, "error: a | error: b"]);
  });
});
