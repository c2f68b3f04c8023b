import { statSync } from "node:fs";
import { readKeyFile } from "./keyFile.ts";
import { combinedKey, NoKey } from "./keySecret.ts";

/** Describes the key file. It contains nothing that is derived from the value of a key. */
export type KeyFileView =
  | { /** Why the file has no usable key. The message does not quote the file. */ readonly fault: string }
  | {
      readonly fault?: undefined;
      /** The time of the file's last change. */
      readonly version: string;
      /** The number of key shares. */
      readonly count: number;
      /**
       * True if the shares give the same key without the last one. That is so exactly if they all belong to
       * one key, and there are more of them than its threshold.
       */
      readonly hasSpareShare: boolean;
    };

export function keyFileView(file: string): KeyFileView {
  try {
    const { unsealKey, shares, names = [] } = readKeyFile(file);
    return {
      version: `file-${statSync(file).mtimeMs}`,
      count: shares.length,
      hasSpareShare:
        shares.length > 2 && combinedKey(file, names.slice(0, -1), shares.slice(0, -1)).equals(unsealKey),
    };
  } catch (error) {
    if (error instanceof NoKey) return { fault: error.message };
    throw error;
  }
}
