import type { V1Job } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { runBeats } from "../../components/steps/runStep";
import type { Step } from "../../components/run/step";
import { migrateConfigs } from "../../components/jobs/migrateConfigs";
import { carry } from "../../components/steps/cutover/carry";
import { fileCopy } from "../../components/steps/backup/fileCopy";
import { JOBS, jobsEnd } from "../support/jobsEnd";
import { StepWorld } from "../support/stepContext";

/** The step ends with that error, and its work is not in the journal. */
async function notDone(step: Step, world: StepWorld, why: RegExp): Promise<void> {
  await assert.rejects(runBeats(step, world.context), why);
  assert.equal(await world.context.journal.done(step.id), undefined);
}

const running = () => new StepWorld("file-copy");
const stopped = () => new StepWorld("carry").release({}, true).statefulSet(0).noPod();

describe("exit status 0 of a Job is no result (F16)", () => {
  it("file-copy: a Job that says nothing has copied nothing", () =>
    notDone(
      fileCopy,
      jobsEnd(running(), 0),
      /exit status 0, but its script did not get to its end.*\[F16\]/,
    ));

  it("carry: a Job that says nothing has carried nothing", () =>
    notDone(carry, jobsEnd(stopped(), 0), /exit status 0, but its script did not get to its end.*\[F16\]/));

  it("carry: what its Job says is journalled", async () => {
    const { observed } = await runBeats(carry, jobsEnd(stopped(), 0, { entries: 5 }).context);
    assert.equal(observed["entries"], 5);
  });

  it("a Job that failed without a word is told with its exit status", () =>
    notDone(carry, jobsEnd(stopped(), 137), /exit code 137: .*none/));
});

describe("entries that migrate would drop (hazard F20)", () => {
  const copied = { entries: 5, bytes: 100, largest: 50, zeroByte: 0, temp: 0 };

  for (const damaged of [{ zeroByte: 1 }, { temp: 2 }])
    it(`stop step file-copy while the server serves: ${JSON.stringify(damaged)}`, () =>
      notDone(fileCopy, jobsEnd(running(), 0, { ...copied, ...damaged }), /drop silently.*\[F20\]/));

  it("are none in a whole file storage", async () => {
    const { result } = await runBeats(fileCopy, jobsEnd(running(), 0, copied).context);
    assert.equal(result, "done");
  });
});

describe("what a Job's script refuses", () => {
  for (const [step, exitCode, says] of [
    [fileCopy, 20, /a Raft store that this program did not make.*\[F19\]$/],
    [fileCopy, 21, /migration lock.*the server cannot start again.*\[F17\]$/],
    [carry, 20, /a Raft store that this program did not make.*\[F19\]$/],
    [carry, 21, /empty or \.temp files.*\[F20\]$/],
    [carry, 23, /migration lock.*Clear it with `bao operator migrate -reset`.*\[F17\]$/],
  ] as const)
    it(`step ${step.id} names: exit code ${exitCode} (hazards F17, F19, F20)`, () =>
      notDone(step, jobsEnd(step === carry ? stopped() : running(), exitCode, { problem: "x" }), says));
});

describe("entries larger than a Raft entry may be (hazards I13, F21)", () => {
  it("stop step carry before its Job when the planned server config has a smaller limit", async () => {
    const world = await jobsEnd(stopped(), 0, { entries: 5 }).done("file-copy", { largest: 2_000_000 });
    await notDone(
      carry,
      world,
      /needs max_entry_size 2097152, the planned server config has 1048576.*\[I13\]/,
    );
    assert.deepEqual(
      world.kube.writes.filter(({ path }) => path === JOBS),
      [],
    );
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
  const folders = (world: StepWorld) =>
    world.kube.writes
      .filter(({ verb, path }) => verb === "create" && path === JOBS)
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
      const world = await jobsEnd(stopped(), 0, { entries: 5 }).done("file-copy", copied);
      await runBeats(carry, world.context);
      assert.deepEqual(folders(world), [folder]);
    });

  for (const [what, exitCode, facts] of [
    ["its Job was killed", 137, undefined],
    ["a process of it was killed", 30, { why: "killed" }],
    ["the folder was full", 31, { why: "no space left" }],
  ] as const)
    it(`lies on disk at once where memory ran out: ${what}`, async () => {
      const world = await jobsEnd(stopped(), exitCode, facts).done("file-copy", SMALL);
      await notDone(carry, world, new RegExp(`exit code ${exitCode}`));
      assert.deepEqual(folders(world), [MEMORY, {}]);
    });

  it("lets migrate take more memory at first, and not after the memory ran out", async () => {
    const world = await jobsEnd(stopped(), 137).done("file-copy", SMALL);
    await notDone(carry, world, /exit code 137/);
    const settings = world.kube.writes
      .filter(({ verb, path }) => verb === "create" && path === JOBS)
      .map(({ body }) => (body as V1Job).spec!.template.spec!.containers[0]!.env!)
      .map((env) => env.map(({ name }) => name).filter((name) => name.startsWith("GO")));
    assert.deepEqual(settings, [["GOGC", "GOMEMLIMIT"], []]);
  });

  it("is not made anew for another failure", async () => {
    const world = await jobsEnd(stopped(), 30, { why: "permission denied" }).done("file-copy", SMALL);
    await notDone(carry, world, /permission denied/);
    assert.deepEqual(folders(world), [MEMORY]);
  });
});
