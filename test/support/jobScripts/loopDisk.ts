// A data volume on an ext4 image. The image file has what the file system has written and nothing of its page cache, so a
// copy of the file is the disk as a power failure would leave it.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterTests } from "../cleanUp.ts";
import { tempFolder } from "../tempFolder.ts";

/** Without noauto_da_alloc, ext4 writes a file that replaces another early. XFS and others do not, so neither may the tests. */
const OPTIONS = "loop,noauto_da_alloc";

/** The tools after which a file may have its new name on the disk, but not yet its content. */
const TOOLS = ["mv", "rm", "sync"];

export class LoopDisk {
  private readonly folder = tempFolder("loop-disk");
  private readonly image = join(this.folder, "disk");
  private readonly copies = join(this.folder, "copies");
  private readonly reading = join(this.folder, "reading");
  private readonly data: string;

  /** Mounts a new disk over the folder. The disk starts with the files that the folder has. */
  constructor(data: string, megabytes = 96) {
    this.data = data;
    for (const folder of [this.copies, this.reading]) mkdirSync(folder);
    afterTests(() => this.unmount());
    run("truncate", `--size=${megabytes}M`, this.image);
    run("mkfs.ext4", "-q", "-N", "1024", "-d", data, this.image);
    run("mount", "-o", OPTIONS, this.image, data);
  }

  /** The kernel frees a loop device together with its mount. */
  unmount(): void {
    for (const folder of [this.data, this.reading]) spawnSync("umount", ["--lazy", folder]);
  }

  /** Puts everything that was written so far on the disk. */
  sync(): void {
    run("sync", "-f", this.data);
  }

  /**
   * Stand-ins for a script's tools, which record a power failure after each call on the volume. The file system commits its
   * journal first, as it does every few seconds: every name is on the disk then, but only the content that was synced.
   */
  recordingTools(): Record<string, string> {
    const standIn = (tool: string): string => `
PATH=/usr/bin:/bin
case "${tool} $#" in "sync 0") set -- -f "$DATA" ;; esac
case "$PWD $*" in *"$DATA"*) ;; *) exec ${tool} "$@" ;; esac
exec 9> ${this.folder}/lock
flock 9
${tool} "$@" || exit
: > "$DATA/lost+found/commit"
sync "$DATA/lost+found/commit"
cp --sparse=always ${this.image} "${this.copies}/$(printf %03d "$(ls ${this.copies} | wc -l)")"`;
    return Object.fromEntries(TOOLS.map((tool) => [tool, standIn(tool)]));
  }

  /**
   * Cuts the power now, and unmounts the disk. Another program that syncs all disks can only make the result less damaged.
   * @returns a plain folder with the volume's files for each recorded power failure, and for this one last
   */
  cutPower(): string[] {
    run("cp", "--sparse=always", this.image, join(this.copies, "end"));
    this.unmount();
    return readdirSync(this.copies)
      .sort()
      .map((name) => {
        const [copy, files] = [join(this.copies, name), join(this.folder, `state-${name}`)];
        run("mount", "-o", "loop", copy, this.reading);
        try {
          run("cp", "-a", this.reading, files);
        } finally {
          run("umount", "--lazy", this.reading);
        }
        for (const path of [copy, join(files, "lost+found")]) rmSync(path, { recursive: true });
        return files;
      });
  }
}

/** Like `describe`, but skipped, with the reason in its title, without root, a loop device or the permission to mount. */
export function describeOnLoopDisk(title: string, tests: (this: Mocha.Suite) => void): void {
  try {
    new LoopDisk(tempFolder("loop-probe")).unmount();
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: Buffer };
    const [reason] = (stderr?.toString().trim() || message).split("\n");
    describe.skip(`${title} (SKIPPED: no disk image can be mounted here: ${reason})`, tests);
    return;
  }
  describe(title, tests);
}

function run(tool: string, ...args: string[]): void {
  execFileSync(tool, args, { stdio: "pipe" });
}
