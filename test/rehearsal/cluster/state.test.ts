import assert from "node:assert/strict";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { emptyState, nodesOf, readState, writeState } from "../../../rehearsal/cluster/state.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the state file of the throw-away cluster", () => {
  let folder: string;
  let file: string;
  beforeEach(async () => {
    folder = tempFolder("state");
    file = join(folder, "state.json");
  });

  it("is read back as it was written, and only its owner can read it", async () => {
    const state = { ...emptyState("boot"), processes: { etcd: { pid: 7, startTime: "99", command: "abc" } } };
    writeState(state, file);
    assert.deepEqual(readState(file), state);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(folder), ["state.json"]);
  });

  it("is ignored if it is absent, truncated or in another format", async () => {
    assert.equal(readState(file), undefined);
    for (const text of ["{", "{}", JSON.stringify({ ...emptyState("b"), version: 2 })]) {
      writeFileSync(file, text);
      assert.equal(readState(file), undefined, text);
    }
  });

  it("describes three nodes, unless it says that there is one", () => {
    const names = (nodes: { readonly nodes?: 1 }) => nodesOf(nodes).map(({ name }) => name);
    assert.deepEqual(names({}), ["node-1", "node-2", "node-3"]);
    assert.deepEqual(names({ nodes: 1 }), ["node-1"]);
  });

  it("refuses to record a process without a pid", async () => {
    const state = { ...emptyState("b"), processes: { etcd: { pid: 0, startTime: "1", command: "c" } } };
    assert.throws(() => writeState(state, file));
  });
});
