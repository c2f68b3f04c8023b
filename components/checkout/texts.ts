import { noFile } from "../run/landRefusal.ts";

/** File contents by path inside the checkout. A file that does not exist has no entry. */
export type Texts = ReadonlyMap<string, string>;

/** @throws LandRefusal if the file is missing */
export function requireText(texts: Texts, file: string): string {
  const text = texts.get(file);
  if (text === undefined) throw noFile(file);
  return text;
}
