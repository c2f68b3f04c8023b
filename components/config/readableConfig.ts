import type { z } from "zod";
import { configSchema, PROJECT, type MigrationConfig } from "./configSchema.ts";
import { configValues, type ConfigResult } from "./readConfig.ts";

/**
 * A placeholder for an invalid entry of the config key `waivers` (checks whose failure the user accepts), so
 * that the later entries keep their index. It waives no check.
 */
export const UNREADABLE_WAIVER: MigrationConfig["waivers"][number] = { check: "", reason: "", expires: "" };

/**
 * Returns a usable config even if the stack's config has errors, so that the cluster can still be read and
 * checked. Only the invalid values are dropped, and their defaults apply. A whole object is dropped only if
 * it is incomplete without such a value.
 */
export function readableConfig(result: ConfigResult): MigrationConfig {
  if (result.ok) return result.config;
  const { waivers, ...values } = configValues(result.raw);
  const readable = Object.entries(configSchema.shape).flatMap(([key, schema]) => {
    const value = withoutFaults(schema, values[key]);
    return value === undefined ? [] : [[key, value] as const];
  });
  const config = configSchema.parse({ stage: "network", ...Object.fromEntries(readable) });
  const waiver = configSchema.shape.waivers.unwrap().element;
  const list: unknown[] = Array.isArray(waivers) ? waivers.slice(0, 100) : [];
  return { ...config, waivers: list.map((one) => waiver.safeParse(one).data ?? UNREADABLE_WAIVER) };
}

/** Matches the config keys that identify the server, or determine how it is read. */
const CLUSTER_ACCESS_KEYS =
  /^(?:context|namespace|namespaceUid|release|helmRelease|delivery|carry|snapshot|keySecret|keyFile|tls|unseal|tokenFile|rehearsal)$/;

/**
 * Returns true if `readableConfig` had to drop a value that determines how the cluster is read. The findings
 * about the cluster may then be wrong.
 */
export function isGuessed(result: ConfigResult): boolean {
  if (result.ok) return false;
  const issues = configSchema.safeParse(configValues(result.raw)).error?.issues ?? [];
  return issues.some(({ path: [key] }) => CLUSTER_ACCESS_KEYS.test(String(key)));
}

/** Removes the invalid members from a value, one at a time. Returns undefined if nothing valid remains. */
function withoutFaults(schema: z.ZodType, value: unknown): unknown {
  for (let removed = 0; removed < MAX_FAULTS; removed++) {
    const issue = schema.safeParse(value).error?.issues[0];
    if (issue === undefined) return value;
    const path = issue.code === "unrecognized_keys" ? [...issue.path, ...issue.keys.slice(0, 1)] : issue.path;
    if (!removeMember(value, path)) break;
  }
  return undefined;
}

const MAX_FAULTS = 100;

/**
 * Removes the deepest existing member on the path. If the path ends at a missing required member, this
 * removes the incomplete object that lacks it.
 */
function removeMember(parent: unknown, [key, ...rest]: readonly PropertyKey[]): boolean {
  if (key === undefined || typeof parent !== "object" || parent === null || !Object.hasOwn(parent, key))
    return false;
  if (removeMember(Reflect.get(parent, key), rest)) return true;
  if (!Array.isArray(parent)) return Reflect.deleteProperty(parent, key);
  parent.splice(Number(key), 1);
  return true;
}

/** The config keys that identify the server. */
export const PLACE_KEYS: readonly string[] = ["context", "namespace", "namespaceUid", "release"];

export function topKey(key: string): string {
  return key.slice(PROJECT.length + 1).split(/[.[]/)[0] ?? "";
}
