// Recognises keys and tokens that are written directly into Helm values or a seal stanza, by their names and
// by their formats.
import { parse } from "yaml";
import { formatConfigPath } from "../../config/configPath.ts";
import { isPlainMap, type ServerConfig } from "./configBlocks.ts";
import type { HardenedValues } from "./hardenedValues.ts";
import { containsCredential } from "./targetValues.ts";
import { pathOf, VALUES } from "../../chart/values.ts";

type Path = readonly (string | number)[];

interface Found {
  readonly path: Path;
  readonly text: string;
}

/** Returns the source of a pattern that matches any of these. */
const anyOf = (...patterns: readonly RegExp[]): string =>
  `(?:${patterns.map(({ source }) => source).join("|")})`;

/** The end of a credential's name. A bare "key" or "secretKey" is none, because in Helm values it names a key of a Secret. */
const NAME = anyOf(
  /token|password|passphrase/,
  /client_?secret|secret_key|secret_id/,
  /(?:access|api|private|seal|current|previous)_?key/,
  /(?<![a-z])pin/,
);
/** The start of a value that something replaces with the credential. */
const REFERENCE = anyOf(
  /env:\/\/|file:\/\//, // the server
  /\$[({A-Z]/, // a shell or Kubernetes
  /\{\{/, // a template
  /<path:|ref\+|vault:|bao:/, // a secret injector
);
const CREDENTIAL_NAME = new RegExp(`${NAME}$`, "i");
const STARTS_WITH_REFERENCE = new RegExp(`^${REFERENCE}`);
/** Matches `token = "env://SEAL_TOKEN"` in a seal stanza, and captures the variable. */
const CREDENTIAL_FROM_VARIABLE = new RegExp(`${NAME}"?\\s*=\\s*"env://(\\w+)`, "gi");

/** Matches `hvs.…`, and the shorter form `s.…` if it has a capital letter. */
const OPENBAO_TOKEN = /(?<![-\w.])(?:hv[sbr]\.[-\w]{20,}|[sbr]\.(?=[-\w]*[A-Z])[-\w]{24,})/g;
/** Matches the manifest of a Secret up to its first value, unless that value is a placeholder. */
const SECRET_MANIFEST = /^kind: Secret$.*?^(?:data|stringData):\s+[-\w.]+: (?!["']?[{$<])\S+/gms;
const PRIVATE_KEY = /PRIVATE KEY-----[^-]+/g;
/** Matches `://user:password@`. */
const PASSWORD_IN_URL = new RegExp(`://[^/\\s":]*:(?!${REFERENCE})[^/\\s"]+@`, "g");

/** What is between a name and its value: `= "` in HCL, `": "` in JSON, or `=` in a command. */
const ASSIGNS = anyOf(/"?\s*[=:]\s*["']/, /=/);
const LITERAL_VALUE = `(?!${REFERENCE}|true\\b|false\\b)[^\\s"'\`]+`;
const CREDENTIAL_ASSIGNMENT = new RegExp(NAME + ASSIGNS + LITERAL_VALUE, "gi");

/** The credentials that can be recognised within any text. */
const FORMATS = [OPENBAO_TOKEN, SECRET_MANIFEST, PRIVATE_KEY, PASSWORD_IN_URL, CREDENTIAL_ASSIGNMENT];

/** An unseal key or the key of a static seal, in hex or base64. */
const KEY = /^(?:[0-9a-fA-F]{64}|[A-Za-z0-9+/]{43}=)$/;
/** The name of a value that looks like such a key, but is none. */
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
  const configKeys = [VALUES.standaloneConfig, VALUES.raftConfig].map((name) => pathOf(name).at(-1)!);
  // A file that is one text, and no map of values, is a seal stanza.
  const isServerConfig = ({ path }: Found): boolean =>
    path.length === 0 || configKeys.some((key) => path.includes(key));
  const serverConfigs = leavesOf(values, []).filter(isServerConfig);
  return (
    credentialsIn([text, values], stanza).length > 0 ||
    serverConfigs.some((one) => containsCredential(one.text))
  );
}

/** Returns true if the Helm value for this path has a literal credential. */
export function valueHasCredential(path: Path, value: unknown): boolean {
  const isConfig = path.join(".") === VALUES.raftConfig;
  return isConfig ? containsCredential(value as ServerConfig) : credentialsIn(value).length > 0;
}

function credentialsIn(values: unknown, stanza = ""): Found[] {
  const credentialVariables = [...stanza.matchAll(CREDENTIAL_FROM_VARIABLE)].map(([, variable]) => variable);
  return leavesOf(values, []).flatMap(({ path, text, name, isSecretData }) => {
    const isPlaceOfCredential =
      isSecretData || CREDENTIAL_NAME.test(name) || credentialVariables.includes(name);
    const isLiteral = !["", "true", "false"].includes(text) && !STARTS_WITH_REFERENCE.test(text);
    const looksLikeKey = KEY.test(text.trim()) && !DIGEST_NAME.test(name);
    if ((isPlaceOfCredential && isLiteral) || looksLikeKey) return [{ path, text }];
    return FORMATS.flatMap((format) => text.match(format) ?? []).map((match) => ({ path, text: match }));
  });
}

interface Leaf extends Found {
  /** The value's key, or the name of the variable in a list of names and values. */
  readonly name: string;
  readonly isSecretData: boolean;
}

/** Returns every text and number in a tree of values. */
function leavesOf(value: unknown, path: Path, name = "", isSecretData = false): Leaf[] {
  if (Array.isArray(value)) return value.flatMap((item, at) => leavesOf(item, [...path, at]));
  if (typeof value === "string" || typeof value === "number")
    return [{ path, text: String(value), name, isSecretData }];
  if (!isPlainMap(value)) return [];
  return Object.entries(value).flatMap(([key, child]) => {
    const childName = key === "value" ? String(value["name"] ?? name) : key;
    const beginsSecretData = value["kind"] === "Secret" && ["data", "stringData"].includes(key);
    return leavesOf(child, [...path, key], childName, isSecretData || beginsSecretData);
  });
}
