import { readFileSync } from "node:fs";

export function readTextFile(file: string): string {
  return decodeText(readFileSync(file));
}

/**
 * Decodes text as UTF-16 if it starts with a UTF-16 byte-order mark, and otherwise as UTF-8. PowerShell's `>`
 * writes UTF-16.
 */
export function decodeText(bytes: Buffer): string {
  const mark = bytes.toString("hex", 0, 2);
  const encoding = mark === "fffe" ? "utf-16le" : mark === "feff" ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}
