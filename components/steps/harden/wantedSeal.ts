import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { parse } from "yaml";
import { isPlainMap } from "../../openbao/config/configBlocks.ts";
import type { HardenedValues } from "../../openbao/config/hardenedValues.ts";
import { ServerConfigError } from "../../openbao/config/hclTokens.ts";
import { sealStanza } from "../../openbao/config/sealStanza.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { GO_YAML } from "../../release/values/goYaml.ts";

/**
 * Returns the changes to the Helm values that stage harden makes for the configured seal or key shares.
 * @throws Refused if a file of `harden.seal` cannot be read or is invalid
 */
export function wantedSeal({ input }: StepContext<"harden">): HardenedValues {
  return asRefusal(() => {
    const wanted = readSeal(input);
    if (wanted === undefined)
      throw new Error("the step has neither harden.seal nor harden.shares; this is a bug");
    return wanted;
  });
}

/**
 * Returns the changes to the Helm values for the seal or the key shares that the config names, or undefined
 * if it names neither.
 * @throws ServerConfigError if a file of `harden.seal` cannot be read or is invalid
 */
export function readSeal({
  harden,
  keySecret,
}: Pick<MigrationConfig, "harden" | "keySecret">): HardenedValues | undefined {
  if (harden?.shares !== undefined) return { extra: {}, keySecret: keySecret.name };
  if (harden?.seal === undefined) return undefined;
  const { stanza, values } = harden.seal;
  const text = stanza.includes("{") ? stanza : read("stanza", stanza);
  const extra = values === undefined ? {} : valuesIn(values);
  return { seal: sealStanza(text), extra, keySecret: keySecret.name };
}

function valuesIn(file: string): Record<string, unknown> {
  const text = read("values", file);
  let values: unknown;
  try {
    values = parse(text, GO_YAML);
  } catch {
    // The parser's error is discarded, because its message quotes the file's text.
  }
  if (isPlainMap(values)) return values;
  throw new ServerConfigError(`harden.seal.values: "${file}" is not a YAML map of Helm values`);
}

/** Runs `work`, and converts a `ServerConfigError` into a `Refused`. */
export function asRefusal<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof ServerConfigError)) throw error;
    throw new Refused(error.message, "F92");
  }
}

function read(key: string, file: string): string {
  try {
    return readFileSync(resolve(file), "utf8");
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? "unknown";
    throw new ServerConfigError(`harden.seal.${key}: "${file}" cannot be read (${code})`);
  }
}
