// The fixed list of what `npm test` and `npm run check` run. Each part is a process, whose tests are counted by mocha's summary.
import { TEST_BUILD_VERSION } from "../components/run/evidence/testBuild.ts";
import { TEST_BUILD_BINARY } from "../rehearsal/tools/toolList.ts";
import { SCENARIOS } from "./e2e/scenarios.ts";
import type { Timed } from "./timeBudget.ts";
import { ALL_DEAD_ENDS, SCENARIO, type Scope } from "./scopes.ts";

export interface Part extends Timed {
  readonly name: string;
  /** The narrowest scope that runs the part. */
  readonly from: Scope;
  readonly command: readonly string[];
  /** The part can run on a second cluster. */
  readonly isMovable?: boolean;
  /** The optional tools that are compiled for the part, before the cluster starts. */
  readonly builds?: readonly string[] | undefined;
}

/** If this variable is 1, as in CI, a unit test that would be skipped fails. */
const NO_SKIPS = "NO_SKIPS";

/** The Jobs' scripts sync their whole file system, which takes long on a disk that a cluster is writing to. */
const IN_MEMORY = ["--require", "./test/support/tempInMemory.cjs"];

/** A unit test that runs as a part of its own must not see the developer's Pulumi login either. */
const ISOLATED = ["--require", "./test/support/noPulumiLogin.cjs"];

function mocha(files: string | readonly string[], ...options: string[]): readonly string[] {
  const load = ["--no-config", "--require", "./test/support/rootHooks.ts"];
  return [
    "node_modules/.bin/mocha",
    "--exit",
    ...options,
    ...load,
    "--timeout",
    "3600000",
    ...[files].flat(),
  ];
}

export const UNIT_TESTS: Part = {
  name: "unit",
  from: "",
  command: ["node_modules/.bin/mocha", ...(process.env[NO_SKIPS] === "1" ? ["--forbid-pending"] : [])],
};

const CACHE = "node_modules/.cache/check";

/** The npm scripts that check the sources, each with the options that make it skip unchanged files. Prettier always does. */
const SKIP_UNCHANGED = {
  typecheck: ["--incremental", "--tsBuildInfoFile", `${CACHE}/tsc`],
  lint: ["--cache", "--cache-strategy", "content", "--cache-location", `${CACHE}/eslint`],
  format: [],
};

/** Returns the checks of `npm run check`. CI runs them with the tests, so that its last line counts them. */
export function staticChecks(files: "all" | "changed"): Part[] {
  return Object.entries(SKIP_UNCHANGED).map(([name, options]) => ({
    name,
    from: "--long",
    command: ["npm", "run", "-s", name, "--", ...(files === "changed" ? options : [])],
  }));
}

/** The contract tests that a source on Raft or PebbleDB relies on. Some of them have further tests that need file storage. */
const RAFT_CONTRACTS = [
  "documentedToken",
  "drill",
  "hardenShares",
  "irreplaceable",
  "pebbleDb",
  "raftVotes",
  "rateLimit",
  "rawEndpoint",
  "rehearsalSeal",
  "restore",
  "revokeRootToken",
  "sealMigration",
  "seals",
  "serverConfig",
  "serverInUse",
  "sourceContent",
  "transitProbe",
  "fileOrRaft/differences",
  "fileOrRaft/survey",
].map((name) => `test/contract/${name}.test.ts`);

/** The contract tests that run whole Pulumi programs. */
const PULUMI_CONTRACTS = "commandPlugin|package|stage";

/** These parts need no cluster, so they run while the migrations on the cluster are waiting. */
export const WITHOUT_CLUSTER: readonly Part[] = [
  {
    name: "tool-contracts",
    from: "--long",
    minutes: 23,
    command: mocha(`test/contract/!(${PULUMI_CONTRACTS}).test.ts`, ...IN_MEMORY),
  },
  {
    name: "pulumi-contracts",
    from: "--long",
    minutes: 15,
    command: mocha(`test/contract/@(${PULUMI_CONTRACTS}).test.ts`, ...IN_MEMORY),
  },
  {
    name: "file-or-raft",
    from: "--long",
    minutes: 4,
    command: mocha("test/contract/fileOrRaft/@(differences|memory|survey).test.ts", ...IN_MEMORY),
  },
  { name: "mutations", from: "--long", minutes: 8, command: mocha("test/mutations/*.test.ts", ...IN_MEMORY) },
  {
    name: "contracts-2.7",
    from: "--all",
    builds: [TEST_BUILD_BINARY],
    command: ["env", `BAO=${TEST_BUILD_VERSION}`, ...mocha(RAFT_CONTRACTS, ...IN_MEMORY)],
  },
  { name: "file-or-raft-races", from: "--all", command: mocha("test/contract/fileOrRaft/races.test.ts") },
  {
    name: "dead-ends",
    from: "--all",
    command: [
      "env",
      `${ALL_DEAD_ENDS}=1`,
      ...mocha("test/invariants/@(deadEnds|raftSourceDeadEnds).test.ts", ...ISOLATED, ...IN_MEMORY),
    ],
  },
];

export const ON_A_CLUSTER: readonly Part[] = [
  { name: "cluster", from: "--cluster", command: mocha("test/e2e/cluster.test.ts") },
  { name: "cluster-contracts", from: "--long", minutes: 7, command: mocha("test/e2e/contract/*.test.ts") },
  ...SCENARIOS.map(({ name, from, downloads, builds, minutes, isEssential }) => ({
    name,
    from,
    minutes,
    isEssential,
    builds,
    command: ["env", `${SCENARIO}=${name}`, ...mocha("test/e2e/harness.ts")],
    isMovable: downloads !== true,
  })),
];
