// The OpenBao that the contract tests run. The variable BAO selects another one, in the same way as `rehearse --openbao`.
import { symlinkSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { isAtLeast } from "../../../components/text/version.ts";
import { findOpenBao, toolOf } from "../../../rehearsal/cluster/openBaoBuild.ts";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names.ts";
import { ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { needs } from "../needs.ts";
import { tempFolder } from "../tempFolder.ts";

const build = findOpenBao("BAO", process.env["BAO"] ?? OPENBAO_VERSION, false);

/** Returns true if the OpenBao under test has this version or a later one. */
export function isBaoSince(version: string): boolean {
  return isAtLeast(build.version, version);
}

export const HAS_FILE_STORAGE = !isBaoSince("2.7");

/** Returns mocha's `describe` and `it`, or their forms that skip if the OpenBao under test has no file storage. */
export function needsFileStorage(): ReturnType<typeof needs> {
  return needs(["file storage, which OpenBao 2.7 has removed", HAS_FILE_STORAGE]);
}

/** Compiles the OpenBao under test, unless its binary is there. */
export async function ensureBao(): Promise<void> {
  if (build.binary === undefined) await ensureTools(() => undefined, [toolOf(build)]);
}

export function baoBinary(): string {
  return build.binary ?? toolPath(toolOf(build));
}

/** Returns a link to the OpenBao under test that is called `bao`, whatever its file is called. */
export function linkToBao(): string {
  const link = join(tempFolder("bao"), "bao");
  symlinkSync(baoBinary(), link);
  return link;
}

/** Returns a PATH on which the command `bao` is the OpenBao under test. */
export function pathWithBao(): string {
  return [dirname(linkToBao()), process.env["PATH"]].join(delimiter);
}
