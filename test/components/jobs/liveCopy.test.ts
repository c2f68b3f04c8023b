import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { throwUnlessSucceeded } from "../../../components/jobs/jobResult.ts";
import {
  BACKUP,
  CARRY,
  DISCARD_WRITES,
  entry,
  FakeVolume,
  GUARD,
  KEEP,
  KEEP_WRITES,
  STORING_BAO,
  type Job,
} from "../../support/jobScripts/fakeVolume.ts";
import { REAL } from "../../support/jobScripts/jobScript.ts";
import { refuses } from "../../support/refuses.ts";
import { needs } from "../../support/needs.ts";

const TRIAL: Job = {
  script: "trial.sh",
  files: { "serve.sh": "report_server_log() { :; }; serve() { :; }" },
};
const KEY_PROOF: Job = { script: "keyProof.sh", files: { offset: "0" } };

/** A date that fails once the trial's copy exists. */
const FAILS_AFTER_COPY = `[ ! -d $DATA/${KEEP}/trial ] || exit 3; ${REAL} exec date "$@"`;

/** A df that reports these total, used and free inodes. */
const withInodes = (counts: string) => ({
  df: `[ "$1" = -Pi ] || ${REAL} exec df "$@"\necho Filesystem; echo "disk ${counts} - /data"`,
});

needs("Linux").describe("work on the volume of a running server (F33)", () => {
  let volume: FakeVolume;
  beforeEach(() => (volume = new FakeVolume()));
  const run = (job: Job, fakes: Readonly<Record<string, string>>) => volume.job(job, STORING_BAO, { fakes });
  const ownFiles = (): string[] => (volume.has(KEEP) ? readdirSync(join(volume.data, KEEP)) : []);

  for (const job of [BACKUP, KEY_PROOF, TRIAL, GUARD]) {
    it(`${job.script} writes nothing if too few inodes are free`, () => {
      const { code, result } = run(job, withInodes("1000 900 100"));
      assert.deepEqual([code, result["freeInodes"], ownFiles()], [24, 100, []]);
    });

    for (const counts of ["0 0 0", "500 - -", "500 501 18446744073709551615"])
      it(`${job.script} works on a file system that does not count inodes, for which df reports "${counts}" as total, used and free`, () =>
        assert.equal(run(job, withInodes(counts)).code, 0));
  }

  it("the rollback and its trial fail if too few inodes are free for the new file storage", () => {
    volume.complete(CARRY);
    volume.serveFromRaft({});
    volume.putRollbackTables();
    for (const job of [{ ...TRIAL, script: "trialBack.sh", env: { COPY_OF: "store" } }, KEEP_WRITES] as const)
      assert.equal(run(job, withInodes("1000 740 260")).result["freeInodes"], 260);
  });

  it("the error for too few inodes says how many are free, how many are needed, and what to do", () => {
    const { result: facts } = run(BACKUP, withInodes("1000 740 260"));
    const refusal = Promise.resolve().then(() =>
      throwUnlessSucceeded({ exitCode: 24, facts }, { 24: ["no room", "F33"] }),
    );
    return refuses(
      refusal,
      "F33",
      /260 inodes are free, and 280 are needed/,
      /enlarge its PersistentVolumeClaim/,
    );
  });

  for (const job of [BACKUP, TRIAL]) {
    it(`${job.script} fails and removes its copy if the volume fills up meanwhile`, () => {
      const cp = `${REAL} cp "$@"; echo "cp: canary: No space left on device" >&2; exit 1`;
      const { code, output } = run(job, { cp });
      assert.deepEqual([code, ownFiles()], [24, []]);
      assert.doesNotMatch(output, /canary/);
    });

    it(`${job.script} removes its copy if it is terminated, without waiting for cp`, () => {
      const started = performance.now();
      const { code } = run(job, { cp: `${REAL} cp "$@"; kill $PPID; exec sleep 25` });
      assert.deepEqual([code, ownFiles()], [143, []]);
      assert.ok(performance.now() - started < 20_000);
    });

    it(`${job.script} removes its copy after an unexpected error`, () => {
      const { code } = run(job, {
        [job === TRIAL ? "date" : "sync"]: job === TRIAL ? FAILS_AFTER_COPY : "exit 3",
      });
      assert.deepEqual([code, ownFiles()], [3, []]);
    });
  }

  it("trial.sh copies every entry and no audit log on a volume without hard links", () => {
    volume.put("logical/audit.log", "text");
    const cp = `[ "$1" = -al ] || ${REAL} exec cp "$@"\necho "cp: Operation not supported" >&2; exit 1`;
    const bao = `[ -e $DATA/.seen ] || ${REAL} cp -R $DATA/${KEEP}/trial $DATA/.seen\n${STORING_BAO}`;
    assert.equal(volume.job(TRIAL, bao, { fakes: { cp } }).code, 0);
    assert.deepEqual(
      [volume.fileEntries(".seen"), volume.has(".seen/logical/audit.log")],
      [volume.fileEntries(), false],
    );
  });

  for (const job of [BACKUP, TRIAL, GUARD, DISCARD_WRITES])
    it(`${job.script} removes the copies that killed Jobs have left`, () => {
      for (const path of [
        "backup.partial/core/_a",
        "backup.partial.begun",
        "trial/core/_a",
        "tables.partial/core/_a",
      ])
        volume.put(`${KEEP}/${path}`, entry("a"));
      run(job, withInodes("1000 1000 0"));
      assert.doesNotMatch(ownFiles().join(), /partial|trial/);
    });

  it("keyProof.sh, which cannot remove the copy of a killed trial, counts it as free", () => {
    volume.put(`${KEEP}/trial/core/_a`, entry("a"));
    assert.equal(run(KEY_PROOF, withInodes("1000 747 253")).code, 0);
  });
});
