import assert from "node:assert/strict";
import { computeLoss, describeLoss } from "../../../../components/cli/rollback/loss";
import type { Inventory } from "../../../../components/openbao/inventory/entries";

const inventory = (values: Record<string, string>, more: object = {}) =>
  ({
    notCompared: [],
    counts: { leases: {} },
    ...more,
    entries: Object.entries(values).map(([name, value]) => ({
      id: name,
      name,
      kind: "kv1",
      mount: "",
      digests: [`c:${value}`],
    })),
  }) as unknown as Inventory;

describe("the list of what a rollback with --discard-writes would lose", () => {
  it("has the items that were created, changed or deleted on Raft", () => {
    const loss = computeLoss(
      inventory({ same: "a", rotated: "a", gone: "a" }),
      inventory({ same: "a", rotated: "b", made: "a" }),
    );
    assert.deepEqual(loss, { new: ["made"], changed: ["rotated"], deleted: ["gone"], "not compared": [] });
  });

  it("reports an item that cannot be listed as not read, and not as deleted", () => {
    const [atStop, onRaft] = [
      inventory({ "kv/a": "a" }),
      inventory({}, { unlisted: ["kv/"], notCompared: ["kv/ (LIST answered 500)"] }),
    ];
    const text = describeLoss(computeLoss(atStop, onRaft), atStop, onRaft, []).join(" ");
    assert.match(text.replace(/\s+/g, " "), /0 deleted items.* Not read 1 item, kv\/ \(LIST answered 500\)$/);
  });

  it("warns that database logins may break if a database mount has new leases, although no item differs", () => {
    const [atStop, onRaft] = [inventory({}), inventory({}, { counts: { leases: { "db/": 1 } } })];
    const mounts = [{ path: "db/", namespace: "", type: "database", storage: "", isQuiet: false }];
    const text = describeLoss(computeLoss(atStop, onRaft), atStop, onRaft, mounts).join(" ");
    assert.match(
      text.replace(/\s+/g, " "),
      /LOGINS MAY BREAK.*db\/ \(database; 1 lease now, 0 before the cutover\).*without --discard-writes/,
    );
  });
});
