import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { hasTestBuild, TEST_BUILD_VERSION } from "../../components/run/evidence/testBuild.ts";
import { executablesOnPath, isExecutable } from "../tools/locate.ts";
import { isStaticBinary } from "../tools/staticBinary.ts";
import { TEST_BUILD_BINARY } from "../tools/toolList.ts";
import { OPENBAO_VERSION } from "../objects/names.ts";

/** A build of OpenBao that a rehearsal runs. */
export interface OpenBaoBuild {
  readonly version: string;
  /**
   * The path of the binary from which the rehearsal cluster's image is built. It is absent for the versions
   * that the rehearsal compiles itself, and on the user's own cluster, which pulls the official image.
   */
  readonly binary?: string;
  /**
   * Whether the source server's Helm values select the openbao-ubi image. If so, the rehearsal cluster gets
   * that image too.
   */
  readonly ubi?: boolean;
}

/** Returns the name of the tool that provides this version, for a build without a binary of its own. */
export function toolOf({ version }: OpenBaoBuild): string {
  return version === TEST_BUILD_VERSION ? TEST_BUILD_BINARY : "bao";
}

const VERSION = /\d+\.\d+\.\d+(?:-[-.\w]+)?/;
const RELEASES = "https://github.com/openbao/openbao/releases";

/**
 * Resolves the value of `--openbao` or `--made-by`, which is a version or the path of a binary. A release of 2.7 that
 * is neither pulled nor on PATH is replaced by the test build.
 * @param pulled whether the nodes pull the official image
 * @throws Error if there is no matching build. The message explains what was found and what to do.
 */
export function findOpenBao(flag: string, wanted: string, pulled: boolean): OpenBaoBuild {
  const refusal = (why: string) => new Error(`${flag} ${wanted}: ${why}`);
  const fullVersion = new RegExp(`^v?(${VERSION.source})$`).exec(wanted)?.[1];
  if (fullVersion !== undefined && (pulled || fullVersion === OPENBAO_VERSION))
    return { version: fullVersion };
  if (pulled)
    throw refusal(
      "your own cluster pulls the official image; expected its full version number, such as 2.6.2",
    );
  if (fullVersion === undefined) {
    const seen = inspectBinary(resolve(wanted));
    if (typeof seen === "object") return seen;
    throw refusal(
      `found ${seen}; expected a static Linux binary of OpenBao, or a full version number such as 2.6.2`,
    );
  }
  const seen = executablesOnPath("bao").map((path) => ({ path, build: inspectBinary(path) }));
  const builds = seen.flatMap(({ build }) => (typeof build === "object" ? [build] : []));
  const fitting = builds.find(({ version }) => version === fullVersion);
  if (fitting !== undefined) return fitting;
  if (hasTestBuild(fullVersion)) return { version: TEST_BUILD_VERSION };
  const found = seen.map(
    ({ path, build }) => `${path}, which is ${typeof build === "object" ? build.version : build}`,
  );
  // With --like, the version is production's, so the message does not begin with a flag that the user never typed.
  throw new Error(
    `The rehearsal needs a static "bao" ${fullVersion}, but found on PATH ${found.join("; ") || 'no "bao"'}. Get the release from ${RELEASES} and ` +
      `give its path (${flag} FOLDER/bao), or let a cluster of your own pull its image (--context NAME)`,
  );
}

/** Returns the OpenBao build at `path`, or a description of what was found there instead. */
function inspectBinary(path: string): OpenBaoBuild | string {
  if (!isExecutable(path)) return "a path that is not an executable file";
  if (!isStaticBinary(path)) return "a file that is not a static binary";
  const { stdout } = spawnSync(path, ["version"], { encoding: "utf8", timeout: 20_000 });
  const version = /^OpenBao v(\S+)/.exec(stdout)?.[1];
  const known = VERSION.exec(version ?? "")?.[0];
  return known === undefined
    ? "a program that does not report an OpenBao version"
    : { version: known, binary: path };
}
