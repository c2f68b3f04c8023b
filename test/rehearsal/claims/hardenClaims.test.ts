import assert from "node:assert/strict";
import { hardenRollbackClaims, type HardenRollbackView } from "../../../rehearsal/claims/hardenClaims.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { ONE_KEY } from "../../../rehearsal/options/seal.ts";

/**
 * Returns a log with two writes that are a second apart, a third write after `gap` ms, and a read that fails
 * if `why` is given.
 */
function load(gap: number, why?: string): HardenRollbackView["load"] {
  const writes = [1000, 2000, 2000 + gap].map((e, n) => ({ o: "W", n, t: 1, s: e - 1, e, ok: true, c: 200 }));
  const read = { ...writes[0], o: "R", ok: why === undefined, why };
  return parseLoadLog([...writes, read].map((line) => JSON.stringify(line)));
}

const OPEN = { type: "shamir", sealed: false, shares: 1, threshold: 1 };
const GOOD: HardenRollbackView = {
  former: ONE_KEY,
  seals: [OPEN, OPEN, OPEN],
  replaced: ["openbao-1"],
  isReverted: true,
  differences: [],
  acknowledged: { checked: 3, lost: [], wrong: [] },
  load: load(1000),
  up: { code: 0, output: "Resources:\n    - 8 deleted\n    70 unchanged\n" },
  isUntouched: true,
};

/** Returns the indexes of the claims that do not hold. */
function broken(more: Partial<HardenRollbackView>): number[] {
  return hardenRollbackClaims({ ...GOOD, ...more }).flatMap(({ holds }, at) => (holds ? [] : [at]));
}

describe("the rehearsal of a rollback of stage harden (I45)", () => {
  it("passes if the seal, the data and the pods are as they were before stage harden", () => {
    assert.deepEqual(broken({}), []);
    assert.match(hardenRollbackClaims(GOOD)[0]!.seen, /^openbao-1 restarted; shamir 1\/1; shamir 1\/1; /);
    assert.match(hardenRollbackClaims(GOOD).at(-1)!.seen, /^8 deleted, 70 unchanged; no pod was restarted$/);
  });

  it("fails if a server is sealed or does not have the former seal, or if no server was restarted to test the former key", () => {
    for (const seal of [
      { ...OPEN, sealed: true },
      { ...OPEN, type: "static" },
      { ...OPEN, migrating: true as const },
      { ...OPEN, shares: 5, threshold: 3 },
    ])
      assert.deepEqual(broken({ seals: [OPEN, seal, OPEN] }), [0]);
    assert.deepEqual(broken({ replaced: [] }), [0]);
  });

  it("fails if the config is not reverted, content or a write is lost, a read is stale, or clients waited more than 5 s", () => {
    assert.deepEqual(broken({ isReverted: false }), [1]);
    assert.deepEqual(broken({ differences: ["secret/a: gone"] }), [2]);
    assert.deepEqual(broken({ acknowledged: { checked: 3, lost: [2], wrong: [] } }), [3]);
    assert.deepEqual(broken({ load: load(5001) }), [5]);
    assert.deepEqual(broken({ load: load(1000, "lost") }), [4]);
  });

  it("fails if the following run at stage land fails, creates a resource or restarts a pod", () => {
    assert.deepEqual(broken({ up: { code: 255, output: "no" } }), [6]);
    assert.deepEqual(broken({ up: { code: 0, output: "    + 1 created\n" } }), [6]);
    assert.deepEqual(broken({ isUntouched: false }), [6]);
  });

  it("is enabled by --rollback harden, which needs --harden, and is refused for one replica or delivery helm", () => {
    const { hardenRollback, rollback } = parseOptions(["--rollback", "harden", "--harden", "transit"]);
    assert.deepEqual([hardenRollback, rollback], [true, undefined]);
    assert.equal(parseOptions(["--rollback", "harden", "--harden", "shares:5/3"]).hardenRollback, true);
    assert.equal(parseOptions(["--rollback", "verify"]).hardenRollback, undefined);
    const refused = (...args: string[]) => parseOptions(["--rollback", "harden", ...args]);
    assert.throws(() => refused(), /^Error: --rollback harden without --harden/);
    assert.throws(() => refused("--harden", "static", "--replicas", "1"), /with --replicas 1: a single node/);
    assert.throws(
      () => refused("--harden", "static", "--delivery", "helm"),
      /with --delivery helm: this rollback rev/,
    );
  });
});
