// Reads OpenBao's rate limit quotas, and finds the one that applies to a request. The rules follow
// `queryQuota` in OpenBao's vault/quotas/quotas.go.
import { setTimeout as delay } from "node:timers/promises";
import { booleanAt, numberAt, textAt, textsAt } from "../../cluster/fields.ts";

export const QUOTAS_PATH = "sys/quotas/rate-limit";
/** Spreads out the reads of the quotas themselves, because the rate that they may use is not known yet. */
const READ_GAP_MS = 200;

export interface Quota {
  readonly name: string;
  /** "" for a global quota, a namespace or mount with a trailing slash, or an API path that may end in "*". */
  readonly path: string;
  /** The number of requests that one client address may send in each interval. */
  readonly rate: number;
  readonly intervalSeconds: number;
  readonly blockSeconds: number;
  /** Whether the quota applies to child namespaces. Undefined if the server does not have this setting. */
  readonly inheritable: boolean | undefined;
}

export interface QuotaRules {
  readonly quotas: readonly Quota[];
  /** Path prefixes to which no quota applies. One that begins with "!" is an exception from a shorter one. */
  readonly exemptPaths: readonly string[];
}

/** An unencoded API path without "/v1/", in a namespace that is "" or has a trailing slash. */
export interface RequestPath {
  readonly namespace: string;
  readonly path: string;
}

/**
 * Reads the quotas, except those of a login role, because this program never logs in.
 * @param request sends a request to the root namespace, and returns the `data` of its response
 */
export async function readQuotaRules(
  request: (method: string, path: string) => Promise<unknown>,
): Promise<QuotaRules> {
  const quotas: Quota[] = [];
  for (const [index, name] of textsAt(await request("LIST", QUOTAS_PATH), "keys").entries()) {
    if (index > 0) await delay(READ_GAP_MS);
    const data = await request("GET", `${QUOTAS_PATH}/${name}`);
    const rate = numberAt(data, "rate");
    if (rate === undefined || textAt(data, "role")) continue;
    quotas.push({
      name,
      path: textAt(data, "path") ?? "",
      rate: Math.max(1, Math.round(rate)),
      intervalSeconds: numberAt(data, "interval") || 1,
      blockSeconds: numberAt(data, "block_interval") ?? 0,
      inheritable: booleanAt(data, "inheritable"),
    });
  }
  const config = quotas.length > 0 ? await request("GET", "sys/quotas/config") : undefined;
  return { quotas, exemptPaths: textsAt(config, "rate_limit_exempt_paths") };
}

/** Returns the quota that counts a request. OpenBao applies only the most specific one. */
export function quotaFor(rules: QuotaRules, { namespace, path }: RequestPath): Quota | undefined {
  const whole = namespace + path;
  const prefixOf = (pattern: string): string => pattern.replace(/^!|\*$/g, "");
  const [exemption] = rules.exemptPaths
    .filter((pattern) => pattern !== "" && whole.startsWith(prefixOf(pattern)))
    .sort((a, b) => prefixOf(b).length - prefixOf(a).length);
  if (exemption !== undefined && !exemption.startsWith("!")) return undefined;
  const covers = (quota: Quota): boolean =>
    /(^|[/*])$/.test(quota.path) &&
    whole.startsWith(quota.path.replace(/\*$/, "")) &&
    (quota.path.length >= namespace.length || (quota.inheritable ?? quota.path === ""));
  return (
    rules.quotas.find((quota) => quota.path === whole.replace(/\/$/, "")) ??
    rules.quotas.filter(covers).sort((a, b) => b.path.length - a.path.length)[0]
  );
}
