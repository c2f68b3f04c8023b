import { git } from "../../checkout/git.ts";

/** Returns the YAML files of the clone's current commit that contain all of these texts. */
export async function filesContaining(checkout: string, ...texts: readonly string[]): Promise<string[]> {
  const search = [
    "-lzF",
    "--all-match",
    ...texts.flatMap((text) => ["-e", text]),
    "HEAD",
    "--",
    "*.yaml",
    "*.yml",
  ];
  // Git exits with 1 if nothing matches.
  const matches = await git(checkout, "grep", "--no-color", ...search).catch(() => "");
  return matches
    .split("\0")
    .filter(Boolean)
    .map((match) => match.slice("HEAD:".length));
}
