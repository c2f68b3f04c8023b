import type { MigrationConfig } from "./configSchema";
import type { Remedy } from "./remedy";

/** A rule between config keys. It is checked if the keys that it reads are valid, whatever else is wrong. */
export interface ConfigRule {
  readonly reads: readonly (keyof MigrationConfig)[];
  /** Findings, with keys without the project's prefix; `config` has at least the keys of `reads`. */
  readonly faults: (config: Readonly<Partial<MigrationConfig>>) => readonly ConfigFinding[];
}

/** Makes a rule whose function can read no key but the ones it declares. */
export function rule<K extends keyof MigrationConfig>(
  reads: readonly K[],
  faults: (config: Readonly<Pick<MigrationConfig, K>>) => readonly ConfigFinding[],
): ConfigRule {
  return { reads, faults: (config) => faults(config as Pick<MigrationConfig, K>) };
}

/** One thing wrong with the config, in the words of the report. */
export interface ConfigFinding {
  readonly key: string;
  readonly found: string;
  readonly expected: string;
  readonly fix: Remedy;
}
