import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { executablesOnPath, isExecutable } from "../tools/locate";
import { isStaticBinary } from "../tools/staticBinary";
import { OPENBAO_VERSION } from "../objects/names";

/** An OpenBao that a rehearsal runs. */
export interface OpenBaoBuild {
  readonly version: string;
  /**
   * Its binary, of which the throw-away cluster's image is made. Absent for the version that `npm run tools` brings, and
   * on a cluster of the user's own, which pulls the official image.
   */
  readonly binary?: string;
  /** The source's values name the image openbao-ubi, which the throw-away cluster then has, too. */
  readonly ubi?: boolean;
}

const VERSION = /\d+\.\d+\.\d+(?:-[-.\w]+)?/;
const RELEASES = "https://github.com/openbao/openbao/releases";

/**
 * Finds what `--openbao` or `--made-by` names: a version, or the path of a binary.
 * @param pulled whether the nodes pull the official image
 * @throws Error that says what was found and what to do
 */
export function findOpenBao(flag: string, wanted: string, pulled: boolean): OpenBaoBuild {
  const refused = (why: string) => new Error(`${flag} ${wanted}: ${why}`);
  const whole = new RegExp(`^v?(${VERSION.source})$`).exec(wanted)?.[1];
  if (whole !== undefined && (pulled || whole === OPENBAO_VERSION)) return { version: whole };
  if (pulled)
    throw refused("your own cluster pulls the official image; expected its whole version, such as 2.6.2");
  if (whole === undefined) {
    const seen = buildAt(resolve(wanted));
    if (typeof seen === "object") return seen;
    throw refused(
      `found ${seen}; expected a static Linux binary of OpenBao, or a whole version such as 2.6.2`,
    );
  }
  const seen = executablesOnPath("bao").map((path) => ({ path, build: buildAt(path) }));
  const builds = seen.flatMap(({ build }) => (typeof build === "object" ? [build] : []));
  const fitting = builds.find(({ version }) => version === whole);
  if (fitting !== undefined) return fitting;
  const found = seen.map(
    ({ path, build }) => `${path}, which is ${typeof build === "object" ? build.version : build}`,
  );
  throw refused(
    `found on PATH ${found.join("; ") || 'no "bao"'}; expected a static "bao" ${whole}. Get the release from ${RELEASES} and ` +
      `give its path (${flag} FOLDER/bao), or let a cluster of your own pull its image (--context NAME)`,
  );
}

/** @returns the build, or in words what else is there */
function buildAt(path: string): OpenBaoBuild | string {
  if (!isExecutable(path)) return "no executable file";
  if (!isStaticBinary(path)) return "no static binary";
  const { stdout } = spawnSync(path, ["version"], { encoding: "utf8", timeout: 20_000 });
  const version = /^OpenBao v(\S+)/.exec(stdout)?.[1];
  const known = VERSION.exec(version ?? "")?.[0];
  return known === undefined
    ? "a program that does not say its version as OpenBao does"
    : { version: known, binary: path };
}
