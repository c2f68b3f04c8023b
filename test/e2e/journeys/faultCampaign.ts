import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import type { Stage } from "../../../components/config/configSchema.ts";

export function faultCampaign(options: string, until: Stage): void {
  it("continues after each fault, and neither loses nor leaks anything", () => {
    const args = ["test/faults/cli.ts", ...options.split(" "), "--until", until];
    assert.equal(spawnSync(process.execPath, args, { stdio: "inherit", timeout: 1_800_000 }).status, 0);
  });
}
