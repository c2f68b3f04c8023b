// Moves the temporary files of the tests that need no tools to /dev/shm. Git and the Jobs' scripts sync what they
// write, and would otherwise wait for the disk. Set TMPDIR to choose another folder.
const { existsSync, readFileSync, statfsSync } = require("node:fs");

const FOLDER = "/dev/shm";
const NEEDED_BYTES = 2 * 1024 ** 3;

/** In a container, the folder is often small, or does not let the tests run their fake programs. */
function isUsable() {
  if (process.platform !== "linux" || !existsSync(FOLDER)) return false;
  const mounts = readFileSync("/proc/mounts", "utf8").split("\n");
  const options = mounts.map((line) => line.split(" ")).findLast(([, path]) => path === FOLDER)?.[3];
  const { bavail, bsize } = statfsSync(FOLDER);
  return options?.startsWith("rw") === true && !options.includes("noexec") && bavail * bsize >= NEEDED_BYTES;
}

if (process.env.TMPDIR === undefined && isUsable()) process.env.TMPDIR = FOLDER;
