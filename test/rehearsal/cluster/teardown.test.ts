import assert from "node:assert/strict";
import { mountsBelow } from "../../../rehearsal/cluster/teardown.ts";

const line = (point: string) => `41 26 0:20 / ${point} rw,relatime - tmpfs tmpfs rw`;

describe("the mounts that the teardown of the throw-away cluster finds", () => {
  it("are listed innermost first", async () => {
    const info = [line("/c/cluster/a"), line("/c/cluster/a/b")].join("\n");
    assert.deepEqual(mountsBelow("/c/cluster", info), ["/c/cluster/a/b", "/c/cluster/a"]);
  });

  it("do not include a parent folder, or a folder whose name only has the same prefix", async () => {
    assert.deepEqual(
      mountsBelow("/c/cluster", [line("/c/cluster2/a"), line("/c"), line("/")].join("\n")),
      [],
    );
  });

  it("include a mount whose path contains a space", async () => {
    assert.deepEqual(mountsBelow("/my home/cluster", line("/my\\040home/cluster/x")), ["/my home/cluster/x"]);
  });
});
