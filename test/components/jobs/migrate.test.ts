import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { CARRY, entry, FakeVolume } from "../../support/jobScripts/fakeVolume.ts";
import { needs } from "../../support/needs.ts";

needs("Linux").describe("rate limit quotas", () => {
  const QUOTAS = {
    "sys/quotas/rate-limit/_global": entry("quota"),
    "namespaces/n1/sys/quotas/rate-limit/_team": entry("quota"),
  };

  it("are left out of the trial's copy, but are included in the real copy to Raft", () => {
    const volume = new FakeVolume();
    volume.write(QUOTAS);
    volume.complete({
      script: "trial.sh",
      files: { "serve.sh": "report_server_log() { :; }; serve() { :; }" },
    });
    const isolated = readFileSync(join(volume.dir, "work/forth.log"), "utf8");
    assert.match(isolated, /sys\/policy/);
    assert.doesNotMatch(isolated, /quotas/);
    volume.complete(CARRY);
    assert.deepEqual(volume.raftEntries(), { ...volume.fileEntries(), ...QUOTAS });
  });
});
