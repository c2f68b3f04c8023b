/** The options of `npm test`. Each runs the tests of those before it, too. CI takes `--long`. */
export const SCOPES = ["", "--cluster", "--long", "--all"] as const;
export type Scope = (typeof SCOPES)[number];

/** The environment variables with which test/all.ts tells a mocha process what to run. */
export const [SCENARIO, SCOPE, ALL_DEAD_ENDS] = ["SCENARIO", "SCENARIO_SCOPE", "ALL_DEAD_ENDS"];

/** Returns true if a run of this scope includes the tests that begin with scope `from`. */
export function runsIn(from: Scope, scope = process.env[SCOPE] ?? "--all"): boolean {
  return SCOPES.indexOf(from) <= SCOPES.findIndex((one) => one === scope);
}

const ADDED_BY: Readonly<Record<Exclude<Scope, "">, string>> = {
  "--cluster": "a whole migration on a real cluster",
  "--long": "also a rollback, the installed package, contract and mutation tests, and format, lint and types",
  "--all": "also every other scenario",
};

/** Returns the lines that tell what a run of this scope has left out, and which option runs that. */
export function leftOutLines(scope: Scope): string[] {
  const wider = Object.entries(ADDED_BY).filter(([option]) => !runsIn(option as Scope, scope));
  if (wider.length === 0) return [];
  return [
    `This run has left out the tests of these options${scope === "" ? ", which need root on Debian, and Go" : ""}:`,
    ...wider.map(([option, added]) => `  npm test -- ${option.padEnd(9)}  ${added}`),
  ];
}
