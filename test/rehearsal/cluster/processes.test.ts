import assert from "node:assert/strict";
import {
  commandDigest,
  isAlive,
  parseStartTime,
  processStartTime,
} from "../../../rehearsal/cluster/processes.ts";
import { needs } from "../../support/needs.ts";

const stat = (name: string, status: string) =>
  `42 (${name}) ${status} ${Array.from({ length: 18 }, (_, i) => i + 4).join(" ")} 12345 0 0`;

needs("Linux").describe("the process tracking of the throw-away cluster", () => {
  it("reads a process's start time from /proc, even if its name has spaces and parentheses", async () => {
    assert.equal(parseStartTime(stat("a) b (c", "S")), "12345");
  });

  it("treats a zombie process as ended", async () => {
    assert.equal(parseStartTime(stat("kubelet", "Z")), undefined);
  });

  it("does not mistake a process that reuses a pid for the recorded process", async () => {
    const startTime = processStartTime(process.pid);
    assert.ok(startTime);
    assert.equal(isAlive({ pid: process.pid, startTime, command: "" }), true);
    assert.equal(isAlive({ pid: process.pid, startTime: "1", command: "" }), false);
    assert.equal(isAlive(undefined), false);
  });

  it("gives a command another digest, which causes a restart, if its arguments, network namespace, environment or input files change", async () => {
    const base = { name: "a", argv: ["x"], inputs: ["config"] };
    const changed = [{ argv: ["y"] }, { netns: "n" }, { environment: { A: "1" } }, { inputs: ["other"] }];
    const digests = changed.map((change) => commandDigest({ ...base, ...change }));
    assert.equal(new Set([commandDigest(base), ...digests]).size, changed.length + 1);
    assert.equal(commandDigest({ ...base }), commandDigest(base));
  });
});
