import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HOMES } from "./keyHolders.ts";
import type { KeysOutside } from "../source/install.ts";

/**
 * Writes the file in which one administrator keeps all key shares and the token, in the format that
 * `bao operator init` prints.
 * @param folder a folder outside the run's folder, in which the leak scan allows no key
 * @returns the path of the file
 */
export function writeKeyFile({ shares, token }: KeysOutside, folder = HOMES()): string {
  const lines = [
    ...shares.map((share, at) => `Unseal Key ${at + 1}: ${share}`),
    ...(token === undefined ? [] : ["", `Initial Root Token: ${token}`]),
  ];
  const file = join(folder, "init-output.txt");
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeFileSync(file, `${lines.join("\n")}\n`, { mode: 0o600 });
  return file;
}
