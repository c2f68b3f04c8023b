import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { ignoreRecordedBackups } from "../../../components/run/sensitiveFiles.ts";
import { GitFolder } from "../local/gitFolder.ts";

describe("a backup that only the journal names", () => {
  it("is added to Git's ignore rules if the file exists on this machine", () => {
    const folder = new GitFolder();
    const files = [folder.put("backups/daily"), folder.at("elsewhere")];
    ignoreRecordedBackups(
      files.map(
        (file) => ({ step: "snapshot-command", beat: "done", observed: { file } }) as unknown as JournalEntry,
      ),
    );
    folder.put("elsewhere");
    assert.deepEqual(folder.added(), ["elsewhere"]);
  });
});
