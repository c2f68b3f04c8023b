import { readdirSync, chownSync, statSync, chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import assert from "node:assert/strict";
import { JobScript } from "../../support/jobScripts/jobScript.ts";
import { breakAuditPath } from "../../faults/inject/volumes.ts";
import { needs } from "../../support/needs.ts";

/** File modes do not restrict root, so the script runs as another user if the tests run as root. */
const NOBODY = process.getuid?.() === 0 ? { uid: 65534 } : {};
const LOG = "audit.log";

const df = (freeKiB: number) => `echo Filesystem; echo "disk 9 9 ${freeKiB} 99% /audit"`;

needs("Linux").describe("the Job that checks an audit volume", () => {
  let script: JobScript;
  const run = (tools?: Parameters<JobScript["run"]>[2]) => script.run("exit 1", {}, tools);
  const listed = () => readdirSync(script.data, { recursive: true, encoding: "utf8" }).sort();
  const at = (path: string) => join(script.data, path);
  /**
   * Runs the script as the server's user, who owns the volume. `take` first removes the permissions under
   * test.
   */
  const asServer = (take: () => void) => {
    if (NOBODY.uid !== undefined)
      for (const path of [script.dir, script.data, ...listed().map((one) => at(one))])
        chownSync(path, NOBODY.uid, NOBODY.uid);
    take();
    return run(NOBODY);
  };
  beforeEach(() => {
    script = new JobScript("auditVolume.sh", { logs: `${LOG}\n` });
    script.put(LOG, "before\n");
  });

  it("leaves a healthy volume as it was, with or without a log (F36)", () => {
    const seen = () => [listed(), statSync(at(LOG)).mtimeMs, statSync(at(LOG)).mode];
    const before = seen();
    const { code, result, output } = run();
    assert.deepEqual([code, result["logs"]], [0, 1], output);
    assert.deepEqual(seen(), before);
    assert.equal(script.read(LOG), "before\n");
    script.removeEntry(LOG);
    assert.equal(asServer(() => undefined).code, 0);
    assert.equal(listed().includes(LOG), false);
  });

  it("fails on a full volume without writing a test file to it (F35)", () => {
    assert.equal(run({ fakes: { df: df(1024) } }).code, 0);
    const dd = `echo tried > "$DATA/tried"; exit 1`;
    const { code, result, output } = run({ fakes: { df: df(1023), dd } });
    assert.deepEqual([code, result], [24, { problem: "no-space", freeKiB: 1023, neededKiB: 1024 }], output);
    assert.equal(listed().includes("tried"), false);
  });

  it("fails if the data volume has too little space for Raft's files to grow, with or without an audit volume (F34)", () => {
    for (const files of [{ logs: "" }, {} as Record<string, string>]) {
      script = new JobScript("auditVolume.sh", files, { DATA: "/data" });
      const room = (kiB: number) =>
        run({ fakes: { df: `case "$*" in *" /data") ${df(kiB)} ;; *) ${df(9999)} ;; esac` } });
      assert.equal(room(32_768).code, 0);
      const { code, result, output } = room(32_767);
      const problem = "no-space-for-data";
      assert.deepEqual([code, result], [27, { problem, freeKiB: 32_767, neededKiB: 32_768 }], output);
    }
  });

  it("fails if a quota refuses the test write, and removes the partial file (F35)", () => {
    const before = listed();
    const dd = `echo half > "$DATA/.openbao-raft-migration-probe"; exit 1`;
    assert.equal(run({ fakes: { dd } }).code, 24);
    assert.deepEqual(listed(), before);
  });

  it("removes its test file if it is terminated during the write (F16)", () => {
    const before = listed();
    const { code, result } = run({ fakes: { dd: "kill -TERM $PPID" } });
    assert.deepEqual([code, result], [1, {}]);
    assert.deepEqual(listed(), before);
  });

  it("fails if the server's user cannot create a file on the volume (F36)", () => {
    const { code, result } = asServer(() => chmodSync(script.data, 0o555));
    chmodSync(script.data, 0o755);
    assert.deepEqual([code, result], [25, { problem: "no-file-can-be-made" }]);
  });

  it("fails if there is a folder at the path of the audit log (F36)", () => {
    breakAuditPath(script.data);
    const { code, result } = run();
    assert.deepEqual([code, result], [26, { problem: "folder-in-place-of-log" }]);
  });

  it("fails if the audit log cannot be opened for appending (F36)", () => {
    const { code, result } = asServer(() => chmodSync(at(LOG), 0o400));
    assert.deepEqual([code, result], [26, { problem: "log-not-writable" }]);
  });

  it("fails if the audit log belongs to another user, so that the server cannot set its mode (F36)", () => {
    const { code, result } = run({ fakes: { chmod: "exit 1" } });
    assert.deepEqual([code, result], [26, { problem: "log-of-another-user" }]);
  });

  it("creates the audit log's folders with mode 700, because OpenBao would create folders that nobody can enter (I52)", () => {
    script = new JobScript("auditVolume.sh", { logs: "logs/today/audit.log\n" });
    for (const made of [() => undefined, () => chmodSync(at("logs/today"), 0o600)]) {
      const { code, output } = asServer(made);
      assert.equal(code, 0, output);
      assert.equal(statSync(at("logs/today")).mode & 0o777, 0o700);
      assert.deepEqual(readdirSync(at("logs/today")), []);
    }
  });

  it("fails if the audit log's folder is not writable (F36)", () => {
    script = new JobScript("auditVolume.sh", { logs: "logs/audit.log\n" });
    mkdirSync(at("logs"));
    assert.equal(asServer(() => undefined).code, 0);
    assert.deepEqual(readdirSync(at("logs")), []);
    assert.equal(
      asServer(() => chmodSync(at("logs"), 0o555)).result["problem"],
      "folder-of-log-not-writable",
    );
  });

  it("ignores a rotated log that is not writable (F36)", () => {
    script.put("audit.log.1", "rotated, and of nobody's concern");
    assert.equal(asServer(() => chmodSync(at("audit.log.1"), 0o400)).code, 0);
  });
});
