import { isPlainMap, type ServerConfig } from "./configBlocks.ts";
import { hclTokens } from "./hclTokens.ts";
import { enablesRaft } from "../../chart/modes.ts";
import { valueIn, VALUES } from "../../chart/values.ts";

/** Matches the name of a setting that contains a credential in a seal or storage stanza. */
const SECRET_KEY =
  /\b(?:\w+_)?(?:token|password|secret_key|secret_id|client_secret|access_key|pin|(?:current|previous)_key)\b"?\s*[=:]/;
/**
 * Excludes values that start with env:// or file://, which the server reads from an environment variable or a
 * file.
 */
const NOT_A_REFERENCE = /(?!\s*"(?:env|file):\/\/)/;

/** Patterns for a credential that is written directly in the config, in HCL or JSON. */
const CREDENTIALS: readonly RegExp[] = [
  new RegExp(SECRET_KEY.source + NOT_A_REFERENCE.source),
  // An HTTP audit device can have credentials in its headers, and often in its URL.
  /\baudit"?[\s:[{]+"?http\b/,
  /\bheaders"?\s*[=:]/,
  /\bauthorization\b/i,
];
/**
 * Patterns that are also applied to comments. There, a name such as "token" counts as a credential only if a
 * quoted value follows it.
 */
const IN_COMMENTS: readonly RegExp[] = [
  new RegExp(`${SECRET_KEY.source}${NOT_A_REFERENCE.source}\\s*"[^"]`),
  /:\/\/[^/\s"]*@/,
];

/** Returns true if a credential is written directly in the server config. */
export function containsCredential(config: ServerConfig): boolean {
  const text = typeof config === "string" ? config : JSON.stringify(config);
  return (
    CREDENTIALS.some((one) => one.test(withoutComments(text))) || IN_COMMENTS.some((one) => one.test(text))
  );
}

function withoutComments(config: string): string {
  try {
    return hclTokens(config)
      .map(({ start, end }) => config.slice(start, end))
      .join(" ");
  } catch {
    // The text is not HCL. JSON has no comments to remove.
    return config;
  }
}

/** Returns the server config for standalone mode from the Helm values, or undefined if it is absent or empty. */
export function standaloneConfig(values: unknown): ServerConfig | undefined {
  return configAt(values, VALUES.standaloneConfig);
}

/** Returns the server config for Raft from the Helm values, or undefined if it is absent or empty. */
export function haRaftConfig(values: unknown): ServerConfig | undefined {
  return configAt(values, VALUES.raftConfig);
}

/**
 * Returns the config of the server before the migration, or undefined if it is the chart's default.
 * @param isRaftNode true if the server was on Raft already, which it can be in either mode of the chart
 */
export function singleServerConfig(values: unknown, isRaftNode: boolean): ServerConfig | undefined {
  return isRaftNode && enablesRaft(values) ? haRaftConfig(values) : standaloneConfig(values);
}

function configAt(values: unknown, name: string): ServerConfig | undefined {
  const config = valueIn(values, name);
  if (typeof config === "string") return config.trim() === "" ? undefined : config;
  return isPlainMap(config) ? config : undefined;
}
