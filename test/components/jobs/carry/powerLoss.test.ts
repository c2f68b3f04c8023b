import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript } from "../../../support/jobScript";
import { filesOf } from "../../../support/killedJob";

/** The tools after which names may be on the disk and their bytes not; killedJobs.test.ts has the others. */
const TOOLS = ["mv", "sync"];

const why = whyNot();
const title = why === undefined ? "" : ` (SKIPPED: no disk image can be mounted here: ${why})`;
(why === undefined ? describe : describe.skip)(
  `a power loss in the middle of the carry (F18)${title}`,
  () => {
    let script: JobScript;
    beforeEach(() => (script = new JobScript("carry.sh")));
    afterEach(() => remove(script));

    it("leaves a volume on which the next run ends as if there had been none", () => {
      const disk = ownDisk(script);
      const { code, output, states } = keepDisks(script, disk);
      assert.equal(code, 0, output);
      const wanted = filesOf(script.data);
      const begun = new Set<string>();
      for (const state of states) {
        run("umount", "--lazy", script.data);
        run("mount", "-o", "loop", state, script.data);
        begun.add(JSON.stringify(filesOf(script.data)));
        const again = script.run(COPYING_BAO);
        assert.equal(again.code, 0, `${state}: ${again.output}`);
        assert.deepEqual(filesOf(script.data), wanted, state);
      }
      assert.ok(begun.size > 5, "the disk is as it was all the time");
    });
  },
);

/**
 * Runs the carry, and keeps the disk as a power loss after each of the tools would leave it. Just before, the file system
 * writes its journal, as it does every few seconds: all names are there then, and only those bytes that were flushed (more,
 * where another program of this machine syncs all disks meanwhile).
 */
function keepDisks(script: JobScript, disk: string) {
  const folder = join(script.dir, "states");
  mkdirSync(folder);
  const standIn = (tool: string) => `
PATH=/usr/bin:/bin
${tool} "$@" || exit
case "$*" in *"$DATA"*) ;; *) exit 0 ;; esac
: > "$DATA/lost+found/other"
sync "$DATA/lost+found/other"
cp --sparse=always ${disk} "${folder}/$(ls ${folder} | wc -l)"`;
  const fakes = Object.fromEntries(TOOLS.map((tool) => [tool, standIn(tool)]));
  const done = script.run(COPYING_BAO, {}, { fakes });
  return { ...done, states: readdirSync(folder).map((name) => join(folder, name)) };
}

/** Puts the volume on an ext4 of its own. @returns the image, on which is what has reached the disk */
function ownDisk(script: JobScript): string {
  const image = join(script.dir, "disk");
  run("truncate", "--size=16M", image);
  run("mkfs.ext4", "-q", "-d", script.data, image);
  run("mount", "-o", "loop", image, script.data);
  return image;
}

/** The loop device goes with its mount. */
function remove(script: JobScript): void {
  spawnSync("umount", ["--lazy", script.data]);
}

/** It takes root, a loop device, and a container that may mount. */
function whyNot(): string | undefined {
  const script = new JobScript("carry.sh");
  try {
    ownDisk(script);
    return undefined;
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: Buffer };
    return (stderr?.toString().trim() || message).split("\n")[0];
  } finally {
    remove(script);
  }
}

function run(tool: string, ...args: string[]): void {
  execFileSync(tool, args, { stdio: "pipe" });
}
