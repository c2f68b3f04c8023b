import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { commandOf, descendants } from "../../../rehearsal/tools/processTable.ts";
import { needs } from "../../support/needs.ts";

for (const [how, proc] of [
  ["/proc", "/proc"],
  ["ps on a system without /proc", "/nowhere"],
])
  needs(proc === "/proc" ? "Linux" : "ps").describe(`the process table, as read with ${how},`, () => {
    it("shows a process's command and its descendants, and neither after the process has ended", async () => {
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
