import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import assert from "node:assert/strict";
import type { Writable } from "node:stream";
import { finished } from "node:stream/promises";
import type { StreamingOpenBao } from "../../../../components/openbao/openBaoClient.ts";
import { saveSnapshot } from "../../../../components/openbao/snapshot/snapshotTransfer.ts";
import { SnapshotProblem } from "../../../../components/openbao/snapshot/readSnapshot.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { rejection } from "../../../support/refuses.ts";

describe("saveSnapshot (F65)", () => {
  const folder = tempFolder("snapshot-folder");

  it("names a missing folder before it asks the server, and leaves no file if the server answers with an error", async () => {
    let asked = 0;
    const slow = {
      where: "openbao-0",
      stream: async () => (asked++, await delay(50), 503),
    } as unknown as StreamingOpenBao;
    const error = await rejection(saveSnapshot(slow, "token", join(folder, "none", "a.snap"), 1000));
    assert.ok(error instanceof SnapshotProblem && error.hazard === "F65", String(error));
    assert.match(error.message, /folder ".*none" \(ENOENT\); create the folder/);
    assert.equal(asked, 0);
    await assert.rejects(saveSnapshot(slow, "token", join(folder, "a.snap"), 1000), /answered 503/);
    assert.deepEqual(readdirSync(folder), []);
  });

  it("fails, and leaves no partial file, if the disk fills up during the download", async () => {
    const full = Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
    const half = {
      where: "openbao-0",
      stream: async (_method: string, _path: string, { sink }: { sink: Writable }) => {
        sink.write("half a snapshot");
        sink.destroy(full);
        await finished(sink);
        return 200;
      },
    } as unknown as StreamingOpenBao;
    await assert.rejects(saveSnapshot(half, "token", join(folder, "a.snap"), 1000), /ENOSPC: no space left/);
    assert.deepEqual(readdirSync(folder), []);
  });
});
