// Recognises keys and tokens that are written directly into Helm values or a seal stanza, by their names and
// by their formats.
import { parse } from "yaml";
import { formatConfigPath } from "../../config/configPath.ts";
import { isMap, type ServerConfig } from "./configBlocks.ts";
import type { HardenedValues } from "./hardenedValues.ts";
import { containsCredential } from "./targetValues.ts";
import { pathOf, VALUES } from "../../chart/values.ts";

type Path = readonly (string | number)[];

interface Found {
  readonly path: Path;
  readonly text: string;
}

/** A bare "key" or "secretKey" is not included, because in Helm values it names a key of a Secret. */
const NAME =
  /(?:token|password|passphrase|client_?secret|secret_(?:key|id)|(?:access|api|private|seal|current|previous)_?key|(?<![a-z])pin)/
    .source;
const CREDENTIAL_NAME = new RegExp(`${NAME}$`, "i");
/** A value that the server, a shell, a template or a secret injector replaces with the credential. */
const REFERENCE = /(?:(?:env|file):\/\/|\$[({A-Z]|\{\{|<path:|ref\+|vault:|bao:)/.source;
const IS_REFERENCE = new RegExp(`^${REFERENCE}`);

/** An OpenBao token, a private key, the manifest of a Secret, a password in a URL, and an assignment in HCL, JSON or a command. */
const FORMATS: readonly RegExp[] = [
  /(?<![-\w.])(?:hv[sbr]\.[-\w]{20,}|[sbr]\.(?=[-\w]*[A-Z])[-\w]{24,})/g,
  /^kind: Secret$.*?^(?:data|stringData):\s+[-\w.]+: (?!["']?[{$<])\S+/gms,
  /PRIVATE KEY-----[^-]+/g,
  new RegExp(`://[^/\\s":]*:(?!${REFERENCE})[^/\\s"]+@`, "g"),
  new RegExp(`${NAME}(?:"?\\s*[=:]\\s*["']|=)(?!${REFERENCE}|true\\b|false\\b)[^\\s"'\`]+`, "gi"),
];
/** An unseal key or the key of a static seal, in hex or base64. */
const KEY = /^(?:[0-9a-fA-F]{64}|[A-Za-z0-9+/]{43}=)$/;
const DIGEST_NAME = /checksum|digest|hash|sha|(?:\b|_)id$/i;

export const USE_A_SECRET = `Put the credential into a Secret, and refer to that Secret in harden.seal.values, with ${VALUES.extraSecretEnvironmentVars} or a volume`;

/**
 * Says where `harden.seal` has a literal credential, without quoting it. Returns undefined if it has none.
 * @param present Helm values whose credentials do not count, because they are already in that place
 */
export function sealCredentialProblem(
  { seal, extra }: HardenedValues,
  present: object = {},
): string | undefined {
  const stanza = [seal, ...(seal?.plugin ?? [])].map((part) => part?.text ?? "").join("");
  const known = leavesOf(present, []).map(({ text }) => text);
  const isNew = ({ text }: Found): boolean => !known.some((one) => one.includes(text));
  if (credentialsIn(stanza).some(isNew)) return "harden.seal.stanza contains a credential";
  const found = credentialsIn(extra, stanza).find(isNew);
  return found && `harden.seal.values contains a credential at ${formatConfigPath(found.path)}`;
}

/**
 * Returns true if the text of a file with Helm values or a seal stanza has a literal credential.
 * @param stanza the seal stanza that these values are for
 */
export function fileHasCredential(text: string, stanza = ""): boolean {
  let values: unknown = text;
  try {
    values = JSON.parse(JSON.stringify(parse(text, { logLevel: "error" })));
  } catch {
    // The text is not YAML, or its aliases form a circle, so it is searched as it is.
  }
  const keys = [VALUES.standaloneConfig, VALUES.raftConfig].map((name) => pathOf(name).at(-1)!);
  const configs = leavesOf(values, []).filter(
    ({ path }) => path.length === 0 || keys.some((key) => path.includes(key)),
  );
  return (
    credentialsIn([text, values], stanza).length > 0 || configs.some((one) => containsCredential(one.text))
  );
}

/** Returns true if the Helm value for this path has a literal credential. */
export function valueHasCredential(path: Path, value: unknown): boolean {
  const isConfig = path.join(".") === VALUES.raftConfig;
  return isConfig ? containsCredential(value as ServerConfig) : credentialsIn(value).length > 0;
}

function credentialsIn(values: unknown, stanza = ""): Found[] {
  const references = stanza.matchAll(new RegExp(`${NAME}"?\\s*=\\s*"env://(\\w+)`, "gi"));
  const variables = [...references].map(([, variable]) => variable);
  return leavesOf(values, []).flatMap(({ path, text, name, isSecretData }) => {
    const isNamed = isSecretData || CREDENTIAL_NAME.test(name) || variables.includes(name);
    const isLiteral = !["", "true", "false"].includes(text) && !IS_REFERENCE.test(text);
    if ((isNamed && isLiteral) || (KEY.test(text.trim()) && !DIGEST_NAME.test(name))) return [{ path, text }];
    return FORMATS.flatMap((format) => text.match(format) ?? []).map((match) => ({ path, text: match }));
  });
}

interface Leaf extends Found {
  /** The value's key, or the name of the variable in a list of names and values. */
  readonly name: string;
  readonly isSecretData: boolean;
}

function leavesOf(value: unknown, path: Path, name = "", isSecretData = false): Leaf[] {
  if (Array.isArray(value)) return value.flatMap((item, at) => leavesOf(item, [...path, at]));
  if (typeof value === "string" || typeof value === "number")
    return [{ path, text: String(value), name, isSecretData }];
  if (!isMap(value)) return [];
  return Object.entries(value).flatMap(([key, child]) =>
    leavesOf(
      child,
      [...path, key],
      key === "value" ? String(value["name"] ?? name) : key,
      isSecretData || (value["kind"] === "Secret" && ["data", "stringData"].includes(key)),
    ),
  );
}
