import assert from "node:assert/strict";
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { DEFAULT_MAX_ENTRY_BYTES, maxEntryBytes } from "../../components/run/entrySize.ts";
import { migrateConfigs } from "../../components/jobs/migrateConfigs.ts";
import { JobScript } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, needsFileStorage } from "../support/realServer/baoBinary.ts";

const { describe } = needsFileStorage();

const ENTRIES = [
  "core/_keyring",
  "core/_seal-config",
  "audit/7c1e/_salt",
  "logical/m1/_one",
  "logical/m1/deep/_two",
  "sys/policy/_default",
];

/**
 * Runs carry.sh with the real `bao operator migrate`, to confirm what the fake in the other tests assumes.
 */
describe("carry.sh with the real OpenBao (hazards F18, F20)", () => {
  let script: JobScript;
  before(ensureBao);
  beforeEach(() => {
    script = new JobScript("carry.sh");
    // Each file ends with a line break, as those that the server writes do.
    for (const path of ENTRIES) script.put(path, '{"Value":"eA=="}\n');
    script.put("audit/audit.log", "{}");
    script.put("plugins/some-plugin", "binary");
  });

  /** @param bao the shell command that runs migrate */
  function carried(bao = `exec ${baoBinary()} "$@"`, maxEntry = DEFAULT_MAX_ENTRY_BYTES, more = {}) {
    const configs = Object.entries(migrateConfigs("openbao", maxEntry)).map(([name, text]) => [
      name,
      text.replaceAll("/scratch", join(script.dir, "work")),
    ]);
    return script.run(bao, { ...Object.fromEntries(configs), ...more } as Record<string, string>);
  }

  it("copies and verifies every entry, and skips files that do not belong to the file storage", () => {
    const { code, result, output } = carried();
    assert.equal(code, 0, output);
    assert.deepEqual([result["entries"], result["copied"]], [6, 6]);
    assert.equal(script.read("audit/audit.log"), "{}");
  });

  it("runs migrate with an election timeout of 40 ms instead of a second or more", () => {
    assert.equal(carried().code, 0);
    const log = readFileSync(join(script.dir, "work/forth.log"), "utf8");
    assert.match(log, /HeartbeatTimeout:40000000, ElectionTimeout:40000000,.*LeaderLeaseTimeout:20000000,/);
  });

  it("falls back to the ordinary election timeout if the build rejects the multiplier, as a 32-bit build does", () => {
    // The number is made too large for 64 bits, and the message gets the original number back.
    const { code, result, output } = carried(`sed -i -E 's/(multiplier = "[0-9]{10,})/\\1999999/' "\${3#*=}"
{ ${baoBinary()} "$@" 2>&1 >&3 | sed 's/999999"/"/' >&2; } 3>&1`);
    assert.deepEqual([code, result["entries"]], [0, 6], output);
    assert.match(readFileSync(join(script.dir, "work/forth.log"), "utf8"), /ElectionTimeout:1000000000,/);
  });

  /**
   * Sends the signal to migrate once it has copied this many entries to Raft. The read-back runs undisturbed.
   */
  const endedAt = (entries: number, signal: string) => `
case "$*" in *forth.hcl*) ;; *) exec ${baoBinary()} "$@" ;; esac
${baoBinary()} "$@" &
until [ "$(grep -c 'copied key' $WORK/forth.log)" -ge ${entries} ]; do kill -0 $! || exit 9; done
kill -${signal} $!
wait $!`;

  for (const [signal, row] of [
    ["TERM", "F16"],
    ["KILL", "F17"],
  ] as const)
    it(`discards the partial copy if migrate gets SIG${signal}, and copies everything on the next run (${row})`, () => {
      // Copying the second half takes a third of a second, which is long enough for the signal to arrive.
      for (let n = 0; n < 7994; n++) script.put(`logical/m1/_${n}`, '{"Value":"eA=="}\n');
      for (const entries of [100, 2000, 4000]) {
        const { code, result, output } = carried(endedAt(entries, signal));
        assert.equal(code, 30, output.slice(-2000));
        assert.ok(Number(result["copied"]) >= entries, output.slice(-2000));
        for (const path of ["vault.db", "raft/raft.db", "core/_migration"])
          assert.throws(() => script.read(path), { code: "ENOENT" });
      }
      const again = carried();
      assert.deepEqual([again.code, again.result["entries"]], [0, 8000], again.output.slice(-2000));
    });

  it("copies a secret of 1.5 MB with the planned max_entry_size, but fails with Raft's default (F21)", () => {
    const file = `{"Value":"${Buffer.alloc(1_500_000, "x").toString("base64")}"}\n`;
    script.put("logical/m1/_large", file);
    const refused = carried();
    assert.deepEqual([refused.code, refused.result["why"]], [30, "too large"], refused.output.slice(-2000));
    assert.throws(() => script.read("vault.db"), { code: "ENOENT" });
    const { code, result, output } = carried(undefined, maxEntryBytes(file.length));
    assert.deepEqual([code, result["entries"], result["copied"]], [0, 7, 7], output.slice(-2000));
  });

  it('reports "too large" for one oversized entry among many, although migrate then hides its error (F21)', () => {
    script.put("logical/m1/_large", `{"Value":"${Buffer.alloc(1_500_000, "x").toString("base64")}"}\n`);
    for (let n = 0; n < 3000; n++) script.put(`logical/m2/_${n}`, '{"Value":"eA=="}\n');
    const { code, result, output } = carried();
    assert.deepEqual([code, result["why"]], [30, "too large"], output.slice(-2000));
  });

  it("copies the entries although the user has dangling symbolic links beside and between them", () => {
    for (const link of ["audit/current", "sys/policy/link"]) symlinkSync("/nowhere", join(script.data, link));
    assert.equal(carried().code, 0);
  });
});
