import assert from "node:assert/strict";
import { logDamage } from "../../../components/jobs/fileDamage.ts";

function logged(facts: Parameters<typeof logDamage>[1]): string {
  const lines: string[] = [];
  logDamage({ log: (line) => void lines.push(line) }, facts);
  return lines.join("\n");
}

describe("what a step logs about a damaged file storage (F18)", () => {
  it("is nothing if there was no damage", () => assert.equal(logged({ moved: 2 }), ""));

  it("says how many entries were restored, and that the Raft store is verified if some are still damaged", () =>
    assert.match(
      logged({ restoredEntries: 2, damagedEntries: 1 }),
      /had 2 damaged storage entries.*\n.*1 damaged storage entry.*Raft store is verified/,
    ));

  it("says where the superseded Raft store is kept", () =>
    assert.match(logged({ superseded: true }), /kept in \.openbao-raft-migration\/superseded/));

  it("does not mention Raft if some entries were already empty before any copy", () => {
    const text = logged({ emptyEntries: 3, damagedEntries: 1 });
    assert.match(text, /3 empty storage entries/);
    assert.doesNotMatch(text, /Raft/);
  });
});
