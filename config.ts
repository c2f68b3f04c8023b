// Exports the functions that read the stack's config. The keys are defined in
// components/config/configSchema.ts, and the rules between keys in components/config/configRules.ts.
export { parseConfig, plainConfig, readConfig, type ConfigResult } from "./components/config/readConfig.ts";
