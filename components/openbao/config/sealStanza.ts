import { isDeepStrictEqual } from "node:util";
import { parsedConfig, type ServerConfig } from "./configBlocks.ts";
import { hclItems, type HclItem } from "./hclBlocks.ts";
import { keyName } from "./hclLiteral.ts";
import { ServerConfigError } from "./hclTokens.ts";
import { isSameConfig } from "./sameConfig.ts";
import { containsCredential } from "./targetValues.ts";
import { docsPath } from "../../config/commands.ts";

/** The type and the HCL text of one `seal "TYPE" {...}` block. */
export interface SealStanza {
  readonly type: string;
  readonly text: string;
  /**
   * For a seal that is provided by a plugin: its `plugin` block, and top-level settings such as
   * plugin_directory.
   */
  readonly plugin?: readonly Setting[];
}

/** A top-level block or setting of a server config. */
interface Setting {
  /** Its key and labels, such as "plugin kms awskms". */
  readonly name: string;
  readonly text: string;
}

const EXPECTED = 'one block seal "TYPE" { ... }';
const FOR_PLUGINS = /^plugin_(?:directory|auto_download|download_behavior|file_uid|file_permissions)$/;

/**
 * Parses and validates the text of the config key `harden.seal.stanza`.
 * @throws ServerConfigError if the text is anything but one auto-unseal stanza with its optional plugin
 * settings, or if it contains a credential, which would be written to the Helm values and therefore to Git
 */
export function sealStanza(text: string): SealStanza {
  const [seal, second] = sealsIn(text);
  if (seal === undefined || second !== undefined || seal.type === "" || seal.type === "shamir")
    throw new ServerConfigError(`harden.seal.stanza: expected ${EXPECTED}, with a type other than shamir`);
  const plugin = settingsIn(text).filter((one) => one.text !== seal.text);
  const names = plugin
    .map(({ name }) => name)
    .filter((name) => name === "plugin_directory" || !FOR_PLUGINS.test(name));
  if (
    plugin.length > 0 &&
    !isDeepStrictEqual(names.sort(), [`plugin kms ${seal.type}`, "plugin_directory"])
  ) {
    throw new ServerConfigError(
      `harden.seal.stanza: expected ${EXPECTED}, and nothing else. A seal that is provided by a plugin also needs plugin_directory and one block plugin "kms" "TYPE" { ... } with the same TYPE`,
    );
  }
  const only = plugin.length === 0 ? seal : { ...seal, plugin };
  // Also search the plugin settings in lower case, because the variable names in a plugin's `env` are in
  // upper case.
  if (![text, ...plugin.map((one) => one.text.toLowerCase())].some(containsCredential)) return only;
  throw new ServerConfigError(
    'harden.seal.stanza contains a credential, which would be written into the Helm values. Move it to a Secret, and refer to it as "env://NAME" or "file:///PATH". In harden.seal.values, define that variable or mount with a reference to the Secret. Do not write the credential into that file, because its content becomes Helm values too',
  );
}

/**
 * Returns the reason why this OpenBao version cannot load a seal that is provided by a plugin, or undefined
 * if it can.
 */
export function pluginSealProblem(version: string): string | undefined {
  return /^v?2\.[0-5]\./.test(version)
    ? `harden.seal.stanza has a seal that is provided by a plugin, which needs OpenBao 2.6; the servers run ${version}. Upgrade first, as ${docsPath("day-after.md")} describes`
    : undefined;
}

function settingsIn(text: string): Setting[] {
  return hclItems(text).map(({ keys, start, end }) => ({
    name: keys.map((key, at) => (at === 0 ? keyName(text, key).toLowerCase() : keyName(text, key))).join(" "),
    text: `${text.slice(start, end)}\n`,
  }));
}

/** Returns the seal stanzas in HCL text. JSON configs are not supported. */
function sealsIn(text: string): SealStanza[] {
  return hclItems(text)
    .filter(({ keys }) => keyName(text, keys[0]!).toLowerCase() === "seal")
    .map((item) => ({ type: labelOf(text, item), text: `${text.slice(item.start, item.end)}\n` }));
}

function labelOf(text: string, { keys }: HclItem): string {
  return keys[1] === undefined ? "" : keyName(text, keys[1]);
}

/**
 * Returns true if the server config already contains this seal, and its plugin settings if it has any.
 * @throws ServerConfigError if the config has a different seal
 */
export function hasSeal(config: ServerConfig, seal: SealStanza): boolean {
  return missingParts(requireHclText(config), seal).length === 0;
}

/** Returns the server config with this seal appended, unless the config already contains it. */
export function withSealStanza(config: ServerConfig, seal: SealStanza): string {
  const text = requireHclText(config);
  const missing = missingParts(text, seal);
  return missing.length === 0 ? text : `${text.replace(/\n*$/, "\n")}\n${missing.join("")}`;
}

function missingParts(config: string, { type, text, plugin = [] }: SealStanza): string[] {
  const seals = sealsIn(config);
  if (seals.length > 1 || seals.some((one) => !isSameConfig(one.text, text))) {
    const found = seals.map((one) => one.type).join(", ");
    throw new ServerConfigError(
      `the server config has a seal stanza (type ${found}) that differs from harden.seal.stanza (type ${type}). Make the two equal, or remove the old stanza`,
    );
  }
  const settings = settingsIn(config);
  const missing = plugin.filter((wanted) => {
    const own = settings.find(({ name }) => name === wanted.name);
    if (own === undefined || isSameConfig(own.text, wanted.text)) return own === undefined;
    throw new ServerConfigError(
      `"${wanted.name}" in the server config differs from the same setting in harden.seal.stanza. Make the two equal`,
    );
  });
  return [...missing.map((one) => one.text), ...(seals.length === 0 ? [text] : [])];
}

function requireHclText(config: ServerConfig): string {
  const parsed = parsedConfig(config);
  if (typeof parsed === "string") return parsed;
  throw new ServerConfigError(
    "the server config is JSON or a map, and this program can add a seal stanza only to HCL text. Add the stanza by hand, and apply the chart",
  );
}
