import type { Part, Plan } from "./schedule";

/** Each runs the parts of those before it, too. `.ci/run` takes `--long`, which has to end within 75 minutes. */
export const SCOPES = ["", "--long", "--all"] as const;
export type Scope = (typeof SCOPES)[number];

/** The minute at which `--long` stops every part. The rest is for counting skipped tests and removing the cluster. */
export const LONG_MINUTES = 71;

/** One part of `npm test`; mocha parts are counted by their own summary, the others as one each. */
export interface TestPart extends Part {
  readonly command: readonly string[];
  /** The narrowest scope that runs it; a narrower one counts its tests as skipped. @default "" */
  readonly from?: Scope;
  /** The part builds a cluster of its own with `test/e2e/secondCluster.sh`, and cannot download anything. */
  readonly onSecondCluster?: true;
}

function mocha(...words: string[]): readonly string[] {
  const load = ["--no-config", "--require", "./test/support/loadTypeScript.cjs"];
  return ["npx", "mocha", "--exit", ...load, "--timeout", "3600000", ...words];
}

const WITHOUT_TOOLS: readonly TestPart[] = [
  { name: "format", command: ["npm", "run", "-s", "format"], required: "check" },
  { name: "lint", command: ["npm", "run", "-s", "lint"], required: "check" },
  { name: "types", command: ["npm", "run", "-s", "typecheck"], required: "check" },
  { name: "tests that need no tools", command: ["npx", "mocha"], required: "check", usual: 4.5 },
];

/** It has no command, because it runs in the process of `npm test`, whose environment the later parts inherit. */
export const SET_UP: TestPart = { name: "the tools and the cluster", command: [], required: "check" };

const UPGRADES = "test/e2e/upgrade.test.ts";
const UPGRADES_IN_CI = "729c86a.*(end of stage backup|server was stopped)|193e37c.*data was carried over";

/** These need no cluster, or build their own, so they use the time in which a migration waits. */
const BESIDE_THE_MIGRATIONS: readonly TestPart[] = [
  {
    name: "other seals, methods and rollbacks",
    command: mocha("test/e2e/otherWays.test.ts"),
    onSecondCluster: true,
    from: "--all",
  },
  {
    name: "the other upgrades",
    command: mocha(UPGRADES, "--invert", "--grep", UPGRADES_IN_CI),
    onSecondCluster: true,
    from: "--all",
  },
  { name: "contracts of the tools", command: mocha("test/contract/*.test.ts"), from: "--long", usual: 18 },
  { name: "mutations", command: mocha("test/mutations/*.test.ts"), from: "--long", usual: 4 },
];

/**
 * These run one after the other. With a time limit, only the short tests of the unused cluster come before the required
 * migrations. The parts of `--all` come early, because they are the ones that CI has not checked.
 */
const ON_THE_CLUSTER: readonly TestPart[] = [
  { name: "the throw-away cluster", command: mocha("test/e2e/cluster.test.ts"), usual: 0.1 },
  {
    name: "contracts on the cluster",
    command: mocha("test/e2e/contract/*.test.ts"),
    from: "--long",
    usual: 3.5,
  },
  { name: "the walk of the manual", command: mocha("test/e2e/walk.test.ts"), from: "--all" },
  { name: "five failures of a server", command: mocha("test/e2e/failures.test.ts"), from: "--all" },
  { name: "servers from their backups", command: mocha("test/e2e/backups.test.ts"), from: "--all" },
  { name: "migrations with Argo CD", command: mocha("test/e2e/argoCd.test.ts"), from: "--all" },
  // These tests stop after a failure anywhere in their process, so they have a process of their own.
  { name: "a user of Argo CD", command: mocha("test/e2e/argoCdUser.test.ts"), from: "--all" },
  { name: "rehearsals like production", command: mocha("test/e2e/like.test.ts"), from: "--all" },
  {
    name: "a migration that is killed in each stage",
    command: mocha("test/e2e/rehearsal.test.ts"),
    required: "migration",
    usual: 12,
  },
  {
    name: "a plain Helm release, rolled back once",
    command: mocha("test/e2e/plainHelm.test.ts"),
    required: "migration",
    usual: 9,
  },
  {
    name: "the typical installation",
    command: mocha("test/e2e/typical.test.ts"),
    required: "migration",
    usual: 8,
  },
  { name: "three upgrades", command: mocha(UPGRADES, "--grep", UPGRADES_IN_CI), from: "--long", usual: 8.5 },
  { name: "a restore, then harden", command: mocha("test/e2e/restore.test.ts"), from: "--long", usual: 5.5 },
];

const isIn = (scope: Scope, { from = "" }: TestPart): boolean =>
  SCOPES.indexOf(from) <= SCOPES.indexOf(scope);

export function planOf(scope: Scope): Plan<TestPart> {
  return {
    first: WITHOUT_TOOLS,
    setUp: SET_UP,
    onCluster: ON_THE_CLUSTER.filter((part) => isIn(scope, part)),
    beside: BESIDE_THE_MIGRATIONS.filter((part) => isIn(scope, part)),
  };
}

export function partsOutside(scope: Scope): TestPart[] {
  return [...ON_THE_CLUSTER, ...BESIDE_THE_MIGRATIONS].filter((part) => !isIn(scope, part));
}
