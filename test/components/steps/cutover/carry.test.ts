import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { migrateJob } from "../../../../components/steps/cutover/runMigrateJob.ts";
import { carry } from "../../../../components/steps/cutover/carry.ts";
import { fileCopy } from "../../../../components/steps/backup/fileCopy.ts";
import { migrateConfigs } from "../../../../components/jobs/migrateConfigs.ts";
import { refusesToAct, notDone } from "../../../support/refuses.ts";
import { StepFixture, JOBS } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { prints } from "../../../support/printed.ts";

const running = () => new StepFixture("file-copy");

const stopped = () => new StepFixture("carry").release({}, true).stopped();

describe("step carry refuses before it writes anything", () => {
  it("if the server is running and could still write to the file storage (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true), "F22"));

  it("if the StatefulSet is scaled to 0 but the pod still exists (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true).statefulSet(0), "F22"));

  it("if the pod is gone but the StatefulSet has one replica, so that a pod may start at any moment (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true).noPod(), "F22"));
});

describe("step carry, if an entry that is too large for Raft was written after the last check,", () => {
  it("fails with that cause and the command for the rollback (hazard I13)", async () => {
    const fixture = new StepFixture("carry").release({}, true).stopped();
    jobsEnd(fixture, 30, { problem: "migrate-failed", why: "too large" });
    await assert.rejects(
      fixture.run(carry),
      prints(/too large for Raft.*\[I13\]\n.*npm run rollback -- prod$/s),
    );
  });
});

describe("step carry, if the Raft store differs from the file storage after the copy (hazard F18),", () => {
  it("fails with the entry counts of both stores, and says what to do", () => {
    const fixture = new StepFixture("carry").release({}, true).stopped();
    return assert.rejects(
      jobsEnd(fixture, 32, { source: 5, raft: 4 }).run(carry),
      prints(
        /is unchanged \(\{"source":5,"raft":4.*\}\) \[F18\]\nMake sure that nothing else writes.*rollback -- prod$/s,
      ),
    );
  });
});

describe("the result of the Job of step carry (F16)", () => {
  it("is a failure if the Job exits with 0 but reports nothing", () =>
    notDone(carry, jobsEnd(stopped(), 0), /exit status 0, but its script did not finish.*\[F16\]/));

  it("is a failure if the Job exits with 0 but found no entries on Raft", () =>
    notDone(carry, jobsEnd(stopped(), 0, { entries: 0 }), /no storage entry was found on Raft.*\[I18\]/));

  it("includes the number of entries that the Job reported", async () => {
    const { observed } = await jobsEnd(stopped(), 0, { entries: 5 }).run(carry);
    assert.equal(observed["entries"], 5);
  });

  it("is a failure that names the exit code if the Job was killed without any output", () =>
    notDone(carry, jobsEnd(stopped(), 137), /exit code 137: .*none/));
});

describe("when the script of a Job refuses to work,", () => {
  for (const [step, exitCode, meaning, says] of [
    [
      fileCopy,
      20,
      "a Raft store that this program did not create",
      /a Raft store that this program did not create.*\[F19\]$/,
    ],
    [
      fileCopy,
      21,
      "a migration lock",
      /migration lock.*the server cannot start again.*\[I14\]\n.*\n {2}bao operator migrate -reset$/,
    ],
    [
      carry,
      20,
      "a Raft store that this program did not create",
      /a Raft store that this program did not create.*\[F19\]$/,
    ],
    [
      carry,
      21,
      "empty, malformed or temporary files",
      /empty files, malformed files.*\.temp files.*\[F20\]\nFirst roll back/,
    ],
    [
      carry,
      37,
      "damage from a power failure",
      /damaged, most likely by a power failure.*\[F18\]\n.*Do not remove any file/,
    ],
    [carry, 23, "a migration lock", /migration lock.*\[I14\]\n.*\n {2}bao operator migrate -reset$/],
  ] as const)
    it(`step ${step.id} explains that the script's exit code ${exitCode} means ${meaning} (hazards F17, F19, F20)`, () =>
      notDone(step, jobsEnd(step === carry ? stopped() : running(), exitCode, { problem: "x" }), says));
});

describe("with storage entries above Raft's default size limit (hazards I13, F21),", () => {
  it("the copy gets a max_entry_size that fits the largest entry recorded in the journal", async () => {
    const fixture = await stopped().done("file-copy", { largest: 2_000_000 });
    const { files } = await migrateJob(fixture.context);
    assert.match(files?.["forth.hcl"] ?? "", /max_entry_size = "4194304"/);
  });

  it("the configs of `bao operator migrate` set the given max_entry_size, both for the copy to Raft and for the copy back", () => {
    for (const config of Object.values(migrateConfigs("openbao", 2_097_152)))
      assert.match(config, /storage_\w+ "raft" \{[^}]*max_entry_size = "2097152"/);
  });
});

describe("the work folder of step carry (hazard F33)", () => {
  const MIB = 1024 * 1024;
  const SMALL = { entries: 10_000, bytes: 10 * MIB };

  /** Returns the work folder of each Job that was created. */
  const folders = (fixture: StepFixture) =>
    fixture.kube
      .writesTo(JOBS, "create")
      .map(({ body }) => (body as V1Job).spec?.template.spec?.volumes?.find(({ name }) => name === "work"))
      .map((work) => work?.emptyDir);
  const MEMORY = { medium: "Memory", sizeLimit: String(2048 * MIB) };

  for (const [what, copied, folder] of [
    ["a small store", SMALL, MEMORY],
    ["the 100,000 keys of the benchmark", { entries: 207_753, bytes: 80_294_961 }, MEMORY],
    [
      "a million small entries, because each is written back as a file",
      { entries: 1_000_000, bytes: 400 * MIB },
      {},
    ],
    ["a thousand entries with 700 MiB in total", { entries: 1000, bytes: 700 * MIB }, {}],
    // An earlier version of step file-copy recorded this size for 3 GiB.
    ["a store whose recorded size is negative", { entries: 1000, bytes: -1_073_741_824 }, {}],
    ["a store of unknown size", { entries: 1000 }, {}],
    ["a store with an unknown number of entries", { bytes: MIB }, {}],
  ] as const)
    it(`is ${"medium" in folder ? "in memory" : "on disk"} for ${what}`, async () => {
      const fixture = await jobsEnd(stopped(), 0, { entries: 5 }).done("file-copy", copied);
      await fixture.run(carry);
      assert.deepEqual(folders(fixture), [folder]);
    });

  for (const [what, exitCode, facts] of [
    ["the first Job was killed", 137, undefined],
    ["a process of the first Job was killed", 30, { why: "killed" }],
    ["the first Job filled the folder", 31, { why: "no space left" }],
  ] as const)
    it(`moves from memory to disk for a second attempt if ${what}`, async () => {
      const fixture = await jobsEnd(stopped(), exitCode, facts).done("file-copy", SMALL);
      await notDone(carry, fixture, new RegExp(`exit code ${exitCode}`));
      assert.deepEqual(folders(fixture), [MEMORY, {}]);
    });

  it("is in memory with GOGC and GOMEMLIMIT set at first, and the second attempt after an out-of-memory kill sets neither", async () => {
    const fixture = await jobsEnd(stopped(), 137).done("file-copy", SMALL);
    await notDone(carry, fixture, /exit code 137/);
    const settings = fixture.kube
      .writesTo(JOBS, "create")
      .map(({ body }) => (body as V1Job).spec!.template.spec!.containers[0]!.env!)
      .map((env) => env.map(({ name }) => name).filter((name) => name.startsWith("GO")));
    assert.deepEqual(settings, [["GOGC", "GOMEMLIMIT"], []]);
  });

  it("is not moved to disk for a second attempt if the Job failed for another reason than memory", async () => {
    const fixture = await jobsEnd(stopped(), 30, { why: "permission denied" }).done("file-copy", SMALL);
    await notDone(carry, fixture, /permission denied/);
    assert.deepEqual(folders(fixture), [MEMORY]);
  });
});
