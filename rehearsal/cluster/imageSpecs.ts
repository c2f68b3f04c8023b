import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { NODE_IMAGE, OPENBAO_VERSION, openBaoImage } from "../objects/names.ts";
import { toolOf, type OpenBaoBuild } from "./openBaoBuild.ts";
import { toolPath } from "../tools/tools.ts";
import type { TarEntry } from "./tar.ts";
import { UBI_APPLETS, UBI_PROGRAMS, programPath } from "./ubiPrograms.ts";

/**
 * Describes a container image that the rehearsal assembles itself: the files of its single layer, and how to
 * run it.
 */
export interface ImageSpec {
  /** The full image name with its tag, as pods refer to it. */
  readonly name: string;
  readonly entries: readonly TarEntry[];
  readonly entrypoint: readonly string[];
  readonly command?: readonly string[];
  readonly user?: string;
  readonly workingDir?: string;
}

export const PAUSE_IMAGE = "rehearsal.local/pause:1";
export const COREDNS_IMAGE = "rehearsal.local/coredns:1.13.1";

/** Files that Debian's build of Node.js loads from disk at every start. */
const DEBIAN_BUILTINS = [
  "cjs-module-lexer/lexer.js",
  "cjs-module-lexer/dist/lexer.js",
  "undici/undici-fetch.js",
  "acorn/dist/acorn.js",
  "acorn-walk/dist/walk.js",
  "minimatch/dist/cjs/index.bundle.js",
].map((file) => `/usr/share/nodejs/${file}`);

/** The OpenBao builds that the cluster gets unless the caller requests others. */
export const DEFAULT_BUILDS: readonly OpenBaoBuild[] = [{ version: OPENBAO_VERSION }];

/**
 * Lists every image of the cluster. Kubernetes' pause image and the CoreDNS image come first, because other
 * pods depend on them.
 */
export function imageSpecs(builds: readonly OpenBaoBuild[]): ImageSpec[] {
  return [pauseImage(), corednsImage(), ...workloadImages(builds)];
}

/** Lists the images for the pods that a rehearsal starts: OpenBao and Node.js. */
export function workloadImages(builds: readonly OpenBaoBuild[]): ImageSpec[] {
  return [...serverImages(builds), nodeImage()];
}

/** Returns the entries for the shared libraries that these programs of this machine load, and for their loader. */
function sharedLibraries(programs: readonly string[]): TarEntry[] {
  const listed = execFileSync("ldd", programs, { encoding: "utf8" });
  const loaded = [...new Set([...listed.matchAll(/(\/\S+) \(0x/g)].map(([, path = ""]) => path))];
  const loader = loaded.filter((path) => basename(path).startsWith("ld-"));
  const libc = dirname(loaded.find((path) => basename(path).startsWith("libc.")) ?? "/");
  // Before glibc 2.34, these libraries are loaded only when a host name is resolved, so ldd does not list
  // them.
  const resolvers = ["libnss_files.so.2", "libnss_dns.so.2", "libresolv.so.2"].map((name) =>
    join(libc, name),
  );
  const libraries = new Map(
    [...resolvers.filter(existsSync), ...loaded].map((path) => [basename(path), path]),
  );
  return [
    ...[...libraries].map(([name, path]) => copy(`usr/lib/${name}`, path)),
    ...loader.map((path) => copy(path.slice(1), path)),
  ];
}

/**
 * Describes a substitute for the official Node.js image. It contains this machine's Node.js binary and the
 * shared libraries that the binary loads.
 */
function nodeImage(): ImageSpec {
  const entries = [
    ...["etc", "usr", "usr/bin", "usr/lib"].map((name) => directory(name)),
    text("etc/nsswitch.conf", "hosts: files dns\n"),
    copy("usr/bin/node", process.execPath),
    ...sharedLibraries([process.execPath]),
    ...DEBIAN_BUILTINS.filter(existsSync).map((path) => copy(path.slice(1), path)),
  ];
  return { name: NODE_IMAGE, entries, entrypoint: ["node"] };
}

function pauseImage(): ImageSpec {
  const entries = [copy("bin/busybox", toolPath("busybox"))];
  return {
    name: PAUSE_IMAGE,
    entries: [directory("bin"), ...entries],
    entrypoint: ["/bin/busybox", "sleep", "2147483647"],
  };
}

function corednsImage(): ImageSpec {
  return { name: COREDNS_IMAGE, entries: [copy("coredns", toolPath("coredns"))], entrypoint: ["/coredns"] };
}

/**
 * Describes a substitute for the official OpenBao image of each build, and for the openbao-ubi image if the
 * build requests it.
 */
function serverImages(builds: readonly OpenBaoBuild[]): ImageSpec[] {
  return builds.flatMap((build) => {
    const image = serverImage(build, alpinePrograms());
    if (build.ubi !== true) return [image];
    return [image, { ...serverImage(build, ubiPrograms()), name: image.name.replace(":", "-ubi:") }];
  });
}

/** Returns the entries for these programs of this machine, with the libraries that they load. */
function machinePrograms(names: readonly string[]): TarEntry[] {
  return [
    directory("usr/lib"),
    ...names.map((name) => copy(`bin/${name}`, programPath(name))),
    ...sharedLibraries(names.map(programPath)),
  ];
}

/** The official image's BusyBox has flock, with which the Jobs detect a running server. Debian's does not. */
function alpinePrograms(): TarEntry[] {
  const busybox = toolPath("busybox");
  const applets = appletLinks(busybox).filter(({ path }) => basename(path) !== "flock");
  return [copy("bin/busybox", busybox), ...applets, ...machinePrograms(["flock"])];
}

function ubiPrograms(): TarEntry[] {
  const applets = UBI_APPLETS.map((name) => copy(`bin/${name}`, toolPath("busybox")));
  return [...machinePrograms(UBI_PROGRAMS), ...applets];
}

/** Imitates an official OpenBao image: the user openbao (100:1000), the entry point script, and bao on PATH. */
function serverImage(build: OpenBaoBuild, programs: TarEntry[]): ImageSpec {
  const { version, binary = toolPath(toolOf(build)) } = build;
  const owned = { uid: 100, gid: 1000 };
  const dataFolders = ["config", "data", "file", "logs", "audit"].map((name) =>
    directory(`openbao/${name}`, 0o755, owned),
  );
  const entries: TarEntry[] = [
    ...[
      "bin",
      "dev",
      "etc",
      "etc/ssl",
      "etc/ssl/certs",
      "home",
      "proc",
      "run",
      "sbin",
      "sys",
      "usr",
      "usr/bin",
    ].map((name) => directory(name)),
    ...["usr/sbin", "usr/local", "usr/local/bin", "var"].map((name) => directory(name)),
    directory("tmp", 0o1777),
    directory("home/openbao", 0o755, owned),
    directory("openbao", 0o755, owned),
    ...dataFolders,
    text(
      "etc/passwd",
      "root:x:0:0:root:/root:/bin/sh\nopenbao:x:100:1000:openbao:/home/openbao:/sbin/nologin\n",
    ),
    text("etc/group", "root:x:0:\nopenbao:x:1000:openbao\n"),
    text("etc/nsswitch.conf", "hosts: files dns\n"),
    text("usr/local/bin/docker-entrypoint.sh", ENTRYPOINT, 0o755),
    ...programs,
    copy("bin/bao", binary),
    { kind: "link", path: "usr/local/bin/bao", target: "/bin/bao", mode: 0o777 },
  ];
  return {
    name: openBaoImage(version),
    entries,
    entrypoint: ["docker-entrypoint.sh"],
    command: ["bao", "server"],
    user: "100:1000",
  };
}

/**
 * The entry point script of the OpenBao image. As in the official image, an argument that is not a program is
 * treated as a subcommand of bao, and bao drops root privileges unless BAO_SKIP_DROP_ROOT is set.
 * The official script also reaps zombies, reads a configuration from BAO_LOCAL_CONFIG, and changes file
 * ownership when it runs as a user other than root. No pod of a rehearsal needs those features.
 */
export const ENTRYPOINT = `#!/bin/sh
set -e
case "\${1:-}" in
  -*) set -- bao "$@" ;;
  server|agent|proxy|operator|status|version|login|read|write|kv|secrets|policy|audit|auth|token) set -- bao "$@" ;;
esac
if [ "\${1:-}" = bao ] && [ "$(id -u)" = 0 ]; then
  # The chart sets SKIP_CHOWN. A ConfigMap in the first folder cannot be changed.
  [ -n "\${SKIP_CHOWN:-}" ] || for folder in config logs file; do
    [ "$(stat -c %u "/openbao/$folder")" = 100 ] || chown -R openbao:openbao "/openbao/$folder" || [ "$folder" = config ]
  done
  [ -n "\${BAO_SKIP_DROP_ROOT:-}" ] || set -- su -p -s /bin/sh -c 'exec "$@"' -- openbao sh "$@"
fi
exec "$@"
`;

function appletLinks(busybox: string): TarEntry[] {
  const listed = execFileSync(busybox, ["--list-full"], { encoding: "utf8" }).trim().split("\n");
  return listed
    .filter((path) => path !== "bin/busybox")
    .map((path): TarEntry => ({
      kind: "link",
      path: path === "linuxrc" ? "bin/linuxrc" : path,
      target: "/bin/busybox",
      mode: 0o777,
    }));
}

function directory(path: string, mode = 0o755, owner: { uid?: number; gid?: number } = {}): TarEntry {
  return { kind: "directory", path, mode, ...owner };
}

function text(path: string, content: string, mode = 0o644): TarEntry {
  return { kind: "text", path, text: content, mode };
}

function copy(path: string, source: string): TarEntry {
  return { kind: "copy", path, source, mode: 0o755 };
}
