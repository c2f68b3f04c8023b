import { amount } from "../../components/text/text.ts";
import type { UserFiles } from "../source/userFiles.ts";
import type { Claim } from "./claim.ts";

/**
 * Compares the user's files with what they were before the migration. It shows only top-level names, because the files
 * in the copy of the store are named after storage entries.
 * @param when begins the claim, as in "after the rollback"
 */
export function userFilesClaim(before: UserFiles, now: UserFiles, when: string): Claim {
  const differences = {
    missing: [...before.keys()].filter((path) => !now.has(path)),
    changed: [...before.keys()].filter((path) => now.has(path) && now.get(path) !== before.get(path)),
    added: [...now.keys()].filter((path) => !before.has(path)),
  };
  const counts = Object.entries(differences).map(
    ([kind, paths]) => `${paths.length} ${kind}${paths.length === 0 ? "" : ` (${topLevelNames(paths)})`}`,
  );
  return {
    claim: `${when}, the user's files on the data volume are in place and unchanged`,
    ofContent: true,
    holds: before.size > 0 && Object.values(differences).flat().length === 0,
    seen: `${amount(before.size, "file")} (${topLevelNames([...before.keys()])}); ${counts.join(", ")}`,
  };
}

function topLevelNames(paths: readonly string[]): string {
  return [...new Set(paths.map((path) => path.split("/")[0]))].join(", ");
}
