import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { migrateJob } from "../../../../components/steps/cutover/runMigrateJob";
import { carry } from "../../../../components/steps/cutover/carry";
import { fileCopy } from "../../../../components/steps/backup/fileCopy";
import { migrateConfigs } from "../../../../components/jobs/migrateConfigs";
import { refusesToAct, notDone } from "../../../support/refuses";
import { StepFixture, JOBS } from "../../../support/fixtures/stepContext";
import { jobsEnd } from "../../../support/jobsEnd";
import { prints } from "../../../support/printed";

const running = () => new StepFixture("file-copy");

const stopped = () => new StepFixture("carry").release({}, true).stopped();

describe("step carry refuses before it writes", () => {
  it("carry: the server runs and would write to the source (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true), "F22"));

  it("carry: the scale is 0 and the pod is still there (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true).statefulSet(0), "F22"));

  it("carry: the pod is gone and a replica is asked for, which may start at any moment (hazard F22)", () =>
    refusesToAct(carry, new StepFixture("carry").release({}, true).noPod(), "F22"));
});

describe("the checks before the stop", () => {
  it("miss an entry that was written in the seconds since: carry says what to do (hazard I13)", async () => {
    const fixture = new StepFixture("carry").release({}, true).stopped();
    jobsEnd(fixture, 30, { problem: "migrate-failed", why: "too large" });
    await assert.rejects(
      fixture.run(carry),
      prints(/too large for Raft.*\[I13\]\n.*npm run rollback -- prod$/s),
    );
  });
});

describe("a carry whose proof differs (hazard F18)", () => {
  it("is told with what to do", () => {
    const fixture = new StepFixture("carry").release({}, true).stopped();
    return assert.rejects(
      jobsEnd(fixture, 32, { source: 5, raft: 4 }).run(carry),
      prints(
        /is unchanged \(\{"source":5,"raft":4.*\}\) \[F18\]\nMake sure that nothing else writes.*rollback -- prod$/s,
      ),
    );
  });
});

describe("exit status 0 of a Job is no result (F16)", () => {
  it("carry: a Job that says nothing has carried nothing", () =>
    notDone(carry, jobsEnd(stopped(), 0), /exit status 0, but its script did not finish.*\[F16\]/));

  it("carry: a Job that has verified no entry has carried nothing", () =>
    notDone(carry, jobsEnd(stopped(), 0, { entries: 0 }), /no storage entry was found on Raft.*\[I18\]/));

  it("carry: what its Job says is journalled", async () => {
    const { observed } = await jobsEnd(stopped(), 0, { entries: 5 }).run(carry);
    assert.equal(observed["entries"], 5);
  });

  it("a Job that failed without a word is told with its exit status", () =>
    notDone(carry, jobsEnd(stopped(), 137), /exit code 137: .*none/));
});

describe("what a Job's script refuses", () => {
  for (const [step, exitCode, says] of [
    [fileCopy, 20, /a Raft store that this program did not create.*\[F19\]$/],
    [
      fileCopy,
      21,
      /migration lock.*the server cannot start again.*\[I14\]\n.*\n {2}bao operator migrate -reset$/,
    ],
    [carry, 20, /a Raft store that this program did not create.*\[F19\]$/],
    [carry, 21, /empty files, malformed files.*\.temp files.*\[F20\]\nFirst roll back/],
    [carry, 37, /damaged, most likely by a power failure.*\[F18\]\n.*Do not remove any file/],
    [carry, 23, /migration lock.*\[I14\]\n.*\n {2}bao operator migrate -reset$/],
  ] as const)
    it(`step ${step.id} names: exit code ${exitCode} (hazards F17, F19, F20)`, () =>
      notDone(step, jobsEnd(step === carry ? stopped() : running(), exitCode, { problem: "x" }), says));
});

describe("entries larger than a Raft entry may be (hazards I13, F21)", () => {
  it("raise the limit of the copy to what the journal's largest entry needs", async () => {
    const fixture = await stopped().done("file-copy", { largest: 2_000_000 });
    const { files } = await migrateJob(fixture.context);
    assert.match(files?.["forth.hcl"] ?? "", /max_entry_size = "4194304"/);
  });

  it("give migrate the limit that the server gets, forth and back", () => {
    for (const config of Object.values(migrateConfigs("openbao", 2_097_152)))
      assert.match(config, /storage_\w+ "raft" \{[^}]*max_entry_size = "2097152"/);
  });
});

describe("the work folder of step carry (hazard F33)", () => {
  const MIB = 1024 * 1024;
  const SMALL = { entries: 10_000, bytes: 10 * MIB };

  /** The work folder of each Job that was made. */
  const folders = (fixture: StepFixture) =>
    fixture.kube
      .writesTo(JOBS, "create")
      .map(({ body }) => (body as V1Job).spec?.template.spec?.volumes?.find(({ name }) => name === "work"))
      .map((work) => work?.emptyDir);
  const MEMORY = { medium: "Memory", sizeLimit: String(2048 * MIB) };

  for (const [what, copied, folder] of [
    ["a small store", SMALL, MEMORY],
    ["the 100,000 keys of the benchmark", { entries: 207_753, bytes: 80_294_961 }, MEMORY],
    ["a million small entries: each comes back as a file", { entries: 1_000_000, bytes: 400 * MIB }, {}],
    ["few large entries", { entries: 1000, bytes: 700 * MIB }, {}],
    // What an earlier version of step file-copy noted of 3 GiB, and a journal that says nothing of the size.
    ["a size below zero", { entries: 1000, bytes: -1_073_741_824 }, {}],
    ["an unknown size", { entries: 1000 }, {}],
    ["an unknown number of entries", { bytes: MIB }, {}],
  ] as const)
    it(`lies ${"medium" in folder ? "in memory" : "on disk"} for ${what}`, async () => {
      const fixture = await jobsEnd(stopped(), 0, { entries: 5 }).done("file-copy", copied);
      await fixture.run(carry);
      assert.deepEqual(folders(fixture), [folder]);
    });

  for (const [what, exitCode, facts] of [
    ["its Job was killed", 137, undefined],
    ["a process of it was killed", 30, { why: "killed" }],
    ["the folder was full", 31, { why: "no space left" }],
  ] as const)
    it(`lies on disk at once where memory ran out: ${what}`, async () => {
      const fixture = await jobsEnd(stopped(), exitCode, facts).done("file-copy", SMALL);
      await notDone(carry, fixture, new RegExp(`exit code ${exitCode}`));
      assert.deepEqual(folders(fixture), [MEMORY, {}]);
    });

  it("lets migrate take more memory at first, and not after the memory ran out", async () => {
    const fixture = await jobsEnd(stopped(), 137).done("file-copy", SMALL);
    await notDone(carry, fixture, /exit code 137/);
    const settings = fixture.kube
      .writesTo(JOBS, "create")
      .map(({ body }) => (body as V1Job).spec!.template.spec!.containers[0]!.env!)
      .map((env) => env.map(({ name }) => name).filter((name) => name.startsWith("GO")));
    assert.deepEqual(settings, [["GOGC", "GOMEMLIMIT"], []]);
  });

  it("is not made anew for another failure", async () => {
    const fixture = await jobsEnd(stopped(), 30, { why: "permission denied" }).done("file-copy", SMALL);
    await notDone(carry, fixture, /permission denied/);
    assert.deepEqual(folders(fixture), [MEMORY]);
  });
});
