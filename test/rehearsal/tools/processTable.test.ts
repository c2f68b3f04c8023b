import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { commandOf, descendants } from "../../../rehearsal/tools/processTable";

for (const [how, proc] of [
  ["/proc", "/proc"],
  ["ps, where there is no /proc", "/nowhere"],
])
  describe(`the processes of this machine by ${how}`, () => {
    it("has a child's command and its children, and neither once it has ended", async function () {
      if (proc !== "/proc" && spawnSync("ps").error !== undefined) return this.skip();
      const child = spawn("/bin/sh", ["-c", "exec 3<&0; cat <&3 & echo $!; wait", "marked-child"]);
      const [printed] = (await once(child.stdout, "data")) as [Buffer];
      try {
        assert.match(commandOf(child.pid!, proc), /marked-child/);
        assert.deepEqual(descendants(child.pid!, proc), [Number(printed.toString())]);
      } finally {
        child.stdin.end();
        await once(child, "close");
      }
      assert.equal(commandOf(child.pid!, proc), "");
      assert.deepEqual(descendants(child.pid!, proc), []);
    });
  });
