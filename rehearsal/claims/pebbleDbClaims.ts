// Reads the old PebbleDB store on a volume of this machine, independently of the program's scripts.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PEBBLEDB_FOLDER } from "../objects/names.ts";
import type { Claim } from "./claim.ts";
import { amount } from "../../components/text/text.ts";

const STORE_FILE = /^(?:CURRENT|(?:MANIFEST|OPTIONS)-\d+|\d+\.(?:sst|log))$/;
const FENCE = "marker.format-version.999999.this-store-was-migrated-to-raft";

/** Lists the names of the store's files, without the fence. */
export function listPebbleDbFiles(volume: string): string[] {
  return readdirSync(join(volume, PEBBLEDB_FOLDER)).filter((name) => STORE_FILE.test(name));
}

export function pebbleDbFenceClaim(volume: string): Claim {
  const holds = readdirSync(join(volume, PEBBLEDB_FOLDER)).includes(FENCE);
  return {
    claim: "the old PebbleDB store is fenced",
    holds,
    seen: `${FENCE} ${holds ? "is there" : "is absent"}`,
  };
}

/** Compares the store's files with the checksums that step carry took before it read the store. */
export function samePebbleDbFilesClaim(volume: string): Claim {
  const carried = readFileSync(join(volume, ".openbao-raft-migration", "carried.manifest"), "utf8")
    .trim()
    .split("\n");
  const now = listPebbleDbFiles(volume).map((name) => {
    const hash = createHash("sha256").update(readFileSync(join(volume, PEBBLEDB_FOLDER, name)));
    return `${hash.digest("hex")}  ${name}`;
  });
  const changed = new Set(now).symmetricDifference(new Set(carried)).size;
  return {
    claim:
      "the old PebbleDB store is as it was before its copy to Raft, file by file (hashed by the rehearsal itself)",
    ofContent: true,
    holds: now.length > 0 && changed === 0,
    seen: `${amount(now.length, "file")}, ${amount(changed, "difference")}`,
  };
}
