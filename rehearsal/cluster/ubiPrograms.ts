// Lists the programs of the rehearsal's imitation of the openbao-ubi image. OpenBao's Dockerfile builds that image from
// ubi-minimal 9 or 10, and adds openssl, procps and util-linux, among others. None of these has tar, nc, wget or cmp.
// The imitation also lacks gzip, find and xargs, which the real image has only if another package depends on them.
import { executablesOnPath } from "../tools/locate.ts";

const COREUTILS: readonly string[] =
  `base64 basename cat chgrp chmod chown cp cut date dd df dirname du echo env expr false
  head id ln ls mkdir mkfifo mktemp mv od printenv printf readlink rm rmdir seq sha256sum sleep sort stat stty sync tail
  tee test timeout touch tr true uname uniq wc`.split(/\s+/);

/** The programs that the imitation takes from this machine, so that they behave as GNU's do, and not as BusyBox's. */
export const UBI_PROGRAMS: readonly string[] = [
  ...COREUTILS,
  "awk",
  "bash",
  "flock",
  "grep",
  "openssl",
  "sed",
  "sh",
];

/** The programs of procps and util-linux that BusyBox stands in for. */
export const UBI_APPLETS: readonly string[] = ["kill", "pidof", "ps", "su"];

/** Returns the file on this machine that an imitated image has under `name`. */
export function programPath(name: string): string {
  const program = { sh: "bash", awk: "gawk" }[name] ?? name;
  const [path] = executablesOnPath(program);
  if (path === undefined)
    throw new Error(
      `the imitation of OpenBao's image needs the program "${program}"; install it on your PATH`,
    );
  return path;
}
