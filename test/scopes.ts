/** The options of `npm test`. Each runs the tests of those before it, too. CI takes `--long`. */
export const SCOPES = ["", "--long", "--all"] as const;
export type Scope = (typeof SCOPES)[number];

/** The environment variables with which test/all.ts tells a mocha process what to run. */
export const [SCENARIO, SCOPE] = ["SCENARIO", "SCENARIO_SCOPE"];

/** Returns true if a run of this scope includes the tests that begin with scope `from`. */
export function runsIn(from: Scope, scope = process.env[SCOPE] ?? "--all"): boolean {
  return SCOPES.indexOf(from) <= SCOPES.findIndex((one) => one === scope);
}
