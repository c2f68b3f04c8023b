import assert from "node:assert/strict";
import { computeLoss, describeLoss } from "../../../../components/cli/rollback/loss.ts";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";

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
    assert.match(
      text.replace(/\s+/g, " "),
      /INCOMPLETE.* 0 deleted items.* Not read 1 item, kv\/ \(LIST answered 500\)\. Any change/,
    );
  });

  const described = (atStop: Inventory, onRaft: Inventory): string =>
    describeLoss(computeLoss(atStop, onRaft), atStop, onRaft, []).join(" ").replace(/\s+/g, " ").trim();

  it("says that the count is incomplete if only a sample of the values is known from before the stop", () => {
    const all = inventory({ sampled: "a", other: "a" });
    const entries = all.entries.map((one) => (one.name === "other" ? { ...one, digests: [] } : one));
    assert.match(
      described({ ...all, entries }, inventory({ sampled: "a", other: "b" })),
      /^Counted INCOMPLETE: 0 new and 0 changed .* Not read 1 item\. Any change to these is lost, too, and is not in the count$/,
    );
  });

  it("says that the count is incomplete if a folder could not be listed before the stop", () =>
    assert.match(
      described(inventory({}, { notCompared: ["kv/ (LIST answered 500)"] }), inventory({})),
      /INCOMPLETE.* Not read kv\//,
    ));

  it("does not say that the count is incomplete if every item was compared", () =>
    assert.equal(
      described(inventory({ one: "a" }), inventory({ one: "b" })),
      "Counted 0 new and 1 changed items since shortly before the stop. 0 deleted items will reappear",
    ));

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
