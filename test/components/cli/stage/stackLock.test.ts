import assert from "node:assert/strict";
import { hostname } from "node:os";
import { isDeadLock, lockAdvice, parseLocks } from "../../../../components/cli/stage/stackLock.ts";
import { runIdentity } from "../../../../components/cluster/lease.ts";

const at = (seconds: number): string => new Date(Date.now() + seconds * 1000).toISOString();
const LOCK = { url: "file:///state/a.json", host: hostname(), pid: 99999999, time: at(-10) };
const ALIVE = { holder: runIdentity(process.pid), time: at(-5) };
const DEAD = { ...ALIVE, holder: ALIVE.holder.replace(/\/\d+-/, `/${LOCK.pid}-`) };

describe("Pulumi's lock on the stack", () => {
  it("is parsed from Pulumi's error, but only if the error lists every lock", () => {
    const error = (count: number) =>
      `error: the stack is currently locked by ${count} lock(s). Either wait for the other process(es) to end\n` +
      "  s3://b/a.json: created by ann@corp@laptop (pid 7) at 2026-01-02T03:04:05+01:00";
    assert.deepEqual(parseLocks(error(1)), [
      { url: "s3://b/a.json", host: "laptop", pid: 7, time: "2026-01-02T03:04:05+01:00" },
    ]);
    assert.deepEqual(parseLocks(error(2)), []);
    assert.equal(parseLocks("error: update failed"), undefined);
  });

  it("counts as stale if its ended process is recorded as a run on this machine, or if it is older than the last boot", () => {
    assert.ok(isDeadLock(LOCK, [DEAD], []));
    assert.ok(isDeadLock(LOCK, [], [DEAD]));
    assert.ok(isDeadLock({ ...LOCK, time: "2001-01-01T00:00:00Z" }, [], []));
  });

  it("does not count as stale if its process may still be alive", () => {
    const container = { ...DEAD, holder: DEAD.holder.replace(/#\w+/, "#other") };
    const earlier = { ...DEAD, time: at(-600) };
    assert.ok(!isDeadLock({ ...LOCK, host: "another" }, [DEAD], [DEAD]));
    assert.ok(!isDeadLock({ ...LOCK, pid: process.pid }, [ALIVE], [DEAD]));
    assert.ok(!isDeadLock(LOCK, [container], [container]));
    assert.ok(!isDeadLock(LOCK, [earlier], [earlier]));
  });

  it("is explained with its owner, and with the command that removes it", () => {
    assert.match(lockAdvice([LOCK], "prod").join(" "), /process 99999999 on .* pulumi cancel .*prod$/);
  });
});
