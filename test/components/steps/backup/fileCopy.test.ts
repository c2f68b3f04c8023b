import assert from "node:assert/strict";
import { fileCopy } from "../../../../components/steps/backup/fileCopy";
import { jobsEnd } from "../../../support/jobsEnd";
import { StepFixture } from "../../../support/fixtures/stepContext";
import { notDone } from "../../../support/refuses";

const running = () => new StepFixture("file-copy");

describe("an entry that cannot be read (hazards I18, F20)", () => {
  it("is told by step file-copy with what to do", () =>
    assert.rejects(
      jobsEnd(new StepFixture("file-copy"), 25, { unreadable: 1 }).run(fileCopy),
      /cannot read.*Check their owner and the disk.*"unreadable":1.*\[F20\]$/,
    ));
});

describe("entries that migrate would drop (hazard F20)", () => {
  const copied = { entries: 5, bytes: 100, largest: 50, zeroByte: 0, temp: 0 };

  for (const damaged of [{ zeroByte: 1 }, { malformed: 1 }, { temp: 2 }])
    it(`stop step file-copy while the server serves: ${JSON.stringify(damaged)}`, () =>
      notDone(fileCopy, jobsEnd(running(), 0, { ...copied, ...damaged }), /silently drop.*\[F20\]/));

  it("are none in a whole file storage", async () => {
    const { result } = await jobsEnd(running(), 0, copied).run(fileCopy);
    assert.equal(result, "done");
  });
});

describe("exit status 0 of a Job is no result (F16)", () => {
  it("file-copy: an empty copy is no backup", () =>
    notDone(fileCopy, jobsEnd(running(), 0, { entries: 0 }), /the backup copy is empty.*\[F83\]/));

  it("file-copy: a Job that says nothing has copied nothing", () =>
    notDone(fileCopy, jobsEnd(running(), 0), /exit status 0, but its script did not finish.*\[F16\]/));
});
