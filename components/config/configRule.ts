import type { MigrationConfig } from "./configSchema.ts";
import type { Remedy } from "./remedy.ts";

/**
 * A rule about a combination of config keys. It is checked whenever the keys that it reads are valid, even if
 * other keys are not.
 */
export interface ConfigRule {
  readonly reads: readonly (keyof MigrationConfig)[];
  /**
   * Returns the violations of the rule. They name config keys without the prefix "openbao-migration:".
   * `config` contains at least the keys in `reads`.
   */
  readonly faults: (config: Readonly<Partial<MigrationConfig>>) => readonly ConfigFinding[];
}

/** Creates a rule. The types ensure that its function reads only the keys that it declares. */
export function rule<K extends keyof MigrationConfig>(
  reads: readonly K[],
  faults: (config: Readonly<Pick<MigrationConfig, K>>) => readonly ConfigFinding[],
): ConfigRule {
  return { reads, faults: (config) => faults(config as Pick<MigrationConfig, K>) };
}

/** One error in the config, with the texts that the report of the preflight checks shows for it. */
export interface ConfigFinding {
  readonly key: string;
  readonly found: string;
  readonly expected: string;
  readonly fix: Remedy;
}
