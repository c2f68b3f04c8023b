import assert from "node:assert/strict";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { judgeCleanup } from "../../../rehearsal/claims/cleanupClaims.ts";
import { runStages } from "../../../rehearsal/pulumi/runStages.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import type { PulumiRun, PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { namesOf } from "../../../rehearsal/objects/names.ts";
import { evidence } from "../../support/fixtures/evidenceBuilder.ts";

const GOOD: PulumiRun = { code: 0, seconds: 1, output: "    + 1 created\n" };

function holding(names: readonly string[], facts: Readonly<Record<string, unknown>>): boolean[] {
  return judgeCleanup(names, facts).map(({ holds }) => holds);
}

describe("the rehearsal of stage cleanup (hazard F38)", () => {
  it("runs last, after stage land, and names the data volume in its config", async () => {
    const asked: unknown[] = [];
    const stack = {
      select: (stage: string, more = {}) => Promise.resolve(void asked.push([stage, more])),
      stage: () => Promise.resolve([GOOD, GOOD]),
      outputs: () => Promise.resolve({ evidence: evidence("2026-11-24T10:00:00Z") }),
    } as unknown as PulumiStack;
    const how = { kill: false, method: "migrate", cleanup: true, names: namesOf("bao") } as const;
    const runs = await runStages(stack, new FakeKube(), how, () => undefined);
    assert.deepEqual(asked.slice(-2), [
      ["land", {}],
      ["land", { cleanup: { fileData: "data-bao-openbao-0" } }],
    ]);
    assert.equal(runs.at(-1)?.name, "cleanup");
  });

  it("passes only if the file storage's folders are gone and Raft's files are still there", () => {
    const done = { removed: 3, kept: 0 };
    assert.deepEqual(holding(["raft", "vault.db", ".openbao-raft-migration"], done), [true, true]);
    assert.deepEqual(holding(["raft", "vault.db", "core"], done), [false, true]);
    assert.deepEqual(holding(["vault.db"], done), [false, true]);
  });

  it("fails if the cleanup step removed nothing, or kept a part of the file storage", () => {
    const names = ["raft", "vault.db"];
    assert.deepEqual(holding(names, {}), [true, false]);
    assert.deepEqual(holding(names, { removed: 0, kept: 0 }), [true, false]);
    assert.deepEqual(holding(names, { removed: 3, kept: 1 }), [true, false]);
  });

  it("accepts that a run after a killed run removes nothing, as long as it keeps no file storage either (F1)", () => {
    const again = (facts: object) =>
      judgeCleanup(["raft", "vault.db"], { ...facts }, 2).map(({ holds }) => holds);
    assert.deepEqual(again({ removed: 0, kept: 0 }), [true, true]);
    assert.deepEqual(again({ removed: 0, kept: 1 }), [true, false]);
    assert.deepEqual(again({}), [true, false]);
  });

  it("is enabled by --cleanup, which is refused together with --carry none or --context", () => {
    assert.equal(parseOptions(["--cleanup"]).cleanup, true);
    assert.throws(() => parseOptions(["--cleanup", "--carry", "none"]), /--cleanup with --carry none/);
    assert.throws(() => parseOptions(["--cleanup", "--context", "kind"]), /--cleanup .* and --context/);
  });
});
