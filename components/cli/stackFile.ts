// Reads a stack's config directly from its YAML file, which needs neither a Pulumi run nor the passphrase.
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { parse, YAMLParseError } from "yaml";
import { at, isMap } from "../cluster/fields.ts";
import { clean } from "../text/text.ts";
import { readSmallFile } from "../local/textFile.ts";
import { MAX_CONFIG_BYTES } from "../config/configValue.ts";
import { configKey, configSchema, type MigrationConfig } from "../config/configSchema.ts";
import { configValues, parseConfig, plainConfig } from "../config/readConfig.ts";
import { PLACE_KEYS, readableConfig, topKey } from "../config/readableConfig.ts";
import { own, pulumi, stackCommandLine } from "../config/commands.ts";

/**
 * Returns the stack name from a command's positional arguments. The name is validated, because it becomes
 * part of a file name and an argument of `pulumi`.
 * @throws Error with the usage text if the name is missing or invalid, or if more arguments follow
 */
export function stackName([name, ...more]: readonly (string | undefined)[], usage: string): string {
  if (more.length > 0) throw new Error(`Unknown argument "${clean(more[0] ?? "")}".\n${usage}`);
  if (name !== undefined && /^\w[-\w.]*(?:\/\w[-\w.]*){0,2}$/.test(name)) return name;
  throw new Error(
    `${name === undefined ? "The name of the stack is missing" : `"${clean(name)}" is not a valid stack name`}.\n${usage}`,
  );
}

export function stackFile(folder: string, stack: string): string {
  return join(folder, `Pulumi.${stack.split("/").at(-1)}.yaml`);
}

/** @throws Error that names the file */
export function readStackFile(folder: string, stack: string): string {
  const file = stackFile(folder, stack);
  try {
    return readSmallFile(file, MAX_CONFIG_BYTES);
  } catch (cause) {
    throw new Error(`${file} ${(cause as Error).message}. Correct or restore it.`, { cause });
  }
}

/**
 * Returns the config keys that a stack's file sets, in the form in which Pulumi passes them to the program.
 * @throws Error if the file does not exist, or is not valid YAML
 */
export function stackValues(folder: string, stack: string): Record<string, unknown> {
  const file = stackFile(folder, stack);
  if (!existsSync(file)) {
    const init = stackCommandLine(own("init"), stack.split("/").at(-1) ?? stack);
    throw new Error(
      `There is no ${basename(file)} in ${folder}. Change to your project's folder, or create a project:\n  ${init}`,
    );
  }
  // Pulumi also takes a single CR for the end of a line, and resolves merge keys.
  const text = readStackFile(folder, stack).replace(/\r\n?/g, "\n");
  let document: unknown;
  try {
    // The parser's warnings would quote the file.
    document = parse(text, { merge: true, logLevel: "error" });
    // This throws for an alias inside its own anchor.
    JSON.stringify(document);
  } catch (cause) {
    // The parser's message is not shown, because it quotes the file's content.
    const line = cause instanceof YAMLParseError ? cause.linePos?.[0].line : undefined;
    throw new Error(
      `${file} cannot be read as YAML${line === undefined ? "" : ` at line ${line}`}. Correct or restore it. This command says more:\n  ${stackCommandLine(pulumi("config"), stack)}`,
      {
        cause,
      },
    );
  }
  const outside = Object.keys(isMap(document) ? document : {}).find((key) => key.includes(configKey("")));
  if (outside !== undefined)
    throw new Error(
      `${basename(file)} has the key ${clean(outside)} outside of "config:". Indent it with spaces.`,
    );
  const config = at(document, "config");
  const texts = Object.entries(isMap(config) ? config : {}).map(([key, value]): [string, string] => [
    // Pulumi takes a key without a prefix for one of the project.
    key.includes(":") ? key : configKey(key),
    typeof value === "object" ? JSON.stringify(value ?? {}) : String(value),
  ]);
  return plainConfig(Object.fromEntries(texts));
}

/** @throws Error if the defaults would name the server only because the file is empty, or a key is misspelt */
function requireNamedServer(values: Readonly<Record<string, unknown>>, file: string, stack: string): void {
  const keys = Object.keys(values);
  if (keys.length === 0)
    throw new Error(
      `${file} names no server, because it sets no key such as ${configKey("namespace")} under "config:". Restore the file, or run this in an empty folder:\n  ${stackCommandLine(own("init"), stack.split("/").at(-1) ?? stack)}`,
    );
  const unknown = keys.find((key) => !Object.hasOwn(configSchema.shape, topKey(configKey(key))));
  const unset = ["namespace", "release"].find((key) => !keys.includes(key));
  if (unknown !== undefined && unset !== undefined)
    throw new Error(
      `${file} has the unknown key ${clean(configKey(unknown))}, and does not set ${configKey(unset)}. Correct or remove the unknown key.`,
    );
}

/**
 * Returns the config that the CLI commands use to read the cluster. An invalid key falls back to its default,
 * because the preflight gate reports it later.
 * @param needed further keys that must not fall back to their defaults
 * @throws Error if context, namespace, release or a needed key is invalid or encrypted, because a default could select the
 * wrong server
 */
export function stackConfig(
  folder: string,
  stack: string,
  needed: readonly (keyof MigrationConfig)[] = [],
): MigrationConfig {
  const values = stackValues(folder, stack);
  const result = parseConfig(values);
  const encrypted = [...PLACE_KEYS, ...needed].find((key) => String(values[key]).includes('{"secure":'));
  // A needed key only has to be valid by itself. The rules between keys are for the migration.
  const malformed = needed.filter(
    (key) => !configSchema.shape[key].safeParse(configValues(values)[key]).success,
  );
  const invalid = result.ok
    ? undefined
    : result.findings.find(({ key }) => [...PLACE_KEYS, ...malformed].includes(topKey(key)));
  const file = basename(stackFile(folder, stack));
  requireNamedServer(values, file, stack);
  if (encrypted !== undefined)
    throw new Error(
      `${file} stores the key ${encrypted} as an encrypted secret, which only Pulumi can read. Set it again without --secret.`,
    );
  if (invalid !== undefined)
    throw new Error(`${file}: ${invalid.key} is ${invalid.found}; expected ${invalid.expected}.`);
  return readableConfig(result);
}
