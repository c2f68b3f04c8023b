// The ways in which a mount behaves differently on Raft than on file storage. docs/raft-differences.md explains them.
import type { MountSample } from "../../cluster/stepFacts.ts";
import { clean } from "../../text/text.ts";
import { docsPath } from "../../config/commands.ts";
import { ISSUER_PATH } from "../issuer.ts";
import { DISABLE_CACHE_LINE, type CacheSetting } from "../config/cacheSetting.ts";

export const DIFFERENCES_PAGE = "raft-differences.md";

export const DIFFERENCES_TITLE = "What Raft means for your mounts";

/** The effect and the cure of each difference, the most harmful one first. The journal stores the ids. */
const TEXTS = {
  "transit-cache": `With the cache on, one failed request can lose a key, and all that it encrypts afterwards. The cure is ${DISABLE_CACHE_LINE} in the server config.`,
  "forbidden-issuer": `The program's token may not write the issuer of identity tokens, so you would have to write it after the outage. To avoid that, give the token the rules for ${ISSUER_PATH} in ${docsPath("openbao-policy.hcl")} before the cutover.`,
  "stored-issuer":
    "The copy to Raft cannot keep the issuer of identity tokens, so the cutover writes it again directly after the unseal. Until then, normally for less than a second, identity tokens have the default issuer.",
  "empty-kv":
    "The cutover writes one secret and deletes it again, because on Raft a mount loses its secrets if its very first write fails.",
  "static-roles":
    "Two rotations of a static role at once leave a wrong password. If that happens, rotate it once more.",
  "rotate-root":
    "An interrupted rotate-root can lose the password. Keep a second administrator in the database.",
  "counted-uses": "Concurrent logins with one secret ID of limited uses fail. Set secret_id_num_uses=0.",
  "jwt-config":
    "A change of the config during logins may not apply. Write each change twice, and read it back.",
  "oidc-issuer": `The default issuer of identity tokens is the leader's address, and changes with the leader. Set issuer in ${ISSUER_PATH}, and make your services trust it.`,
  deadlock:
    "A great many concurrent requests can hang all KV v2 and transit mounts. If that happens, delete the leader's pod.",
} as const;

const CURED_TRANSIT = {
  added: `The Raft config gets ${DISABLE_CACHE_LINE}, because with the cache one failed request can lose a key. Requests then take about two to seven times the CPU. The config key keepCache leaves the line out.`,
  disabled: `Keep ${DISABLE_CACHE_LINE} in the server config, because with the cache one failed request can lose a key.`,
} as const;

/** The last two have no text here, because a check of the gate reports each. */
export type DifferenceId = keyof typeof TEXTS | "reviewer-token" | "forbidden-kv";

/** The mounts that each difference concerns. A difference that concerns none is absent. */
export type AffectedMounts = Readonly<Partial<Record<DifferenceId, MountSample>>>;

export interface Difference extends MountSample {
  readonly id: DifferenceId;
  readonly text: string;
}

const MAX_NAMED_MOUNTS = 3;

export function sampleOf(paths: readonly string[]): MountSample {
  const mounts = paths.toSorted().slice(0, MAX_NAMED_MOUNTS);
  return { count: paths.length, mounts: mounts.map((path) => clean(path)) };
}

export function describeMounts({ count, mounts }: MountSample): string {
  const more = count > mounts.length ? ` and ${count - mounts.length} more` : "";
  return `${mounts.map((path) => clean(path)).join(", ")}${more}`;
}

/** These differences are caused by the copy from file storage, and so concern only the migration method migrate. */
const OF_THE_COPY: readonly DifferenceId[] = ["forbidden-issuer", "stored-issuer"];

/** @param cache what the server config says about the cache, or "added" if the cutover is going to disable it */
export function listDifferences(
  affected: AffectedMounts,
  cache: CacheSetting | "added",
  copiesFiles = true,
): Difference[] {
  return (Object.keys(TEXTS) as (keyof typeof TEXTS)[]).flatMap((id) => {
    const sample = copiesFiles || !OF_THE_COPY.includes(id) ? affected[id] : undefined;
    const isCured = id === "transit-cache" && (cache === "added" || cache === "disabled");
    return sample === undefined ? [] : { id, ...sample, text: isCured ? CURED_TRANSIT[cache] : TEXTS[id] };
  });
}
