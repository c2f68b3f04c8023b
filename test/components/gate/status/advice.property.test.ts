import assert from "node:assert/strict";
import childProcess from "node:child_process";
import { mock } from "node:test";
import * as fc from "fast-check";
import { parseConfig } from "../../../../components/config/readConfig.ts";
import { partsOf, type RemedyPart } from "../../../../components/config/remedy.ts";
import { runGate } from "../../../../components/gate/gate.ts";
import { blocks, formatReport } from "../../../../components/gate/report.ts";
import { placeOf, statusOf } from "../../../../components/gate/status/status.ts";
import { statusLines } from "../../../../components/gate/status/statusText.ts";
import {
  foreignWords,
  lostWrites,
  restarts,
  unsafeRestarts,
  unusableParts,
} from "../../../support/gate/adviceOracle.ts";
import { helmChild } from "../../../support/fakes/helmChild.ts";
import {
  hazardOf,
  hazardScenarios,
  scenarios,
  worldOf,
  type Scenario,
  type World,
} from "../../../support/fixtures/generatedWorld.ts";
import { previewError } from "../../../support/program/previewError.ts";
import { propertyRuns } from "../../../support/propertyRuns.ts";
import { syncBuiltinESMExports } from "node:module";

const RUNS = 400;
const TARGET = { stack: "prod", context: "eu" };

const UNTOUCHED: Scenario = {
  delivery: "flux",
  seal: "secret",
  replicas: 3,
  stage: "network",
  forward: 0,
  back: 0,
  diedInStep: false,
  asksForRollback: false,
  mode: undefined,
  pending: undefined,
  server: undefined,
  unreadable: undefined,
  configFault: undefined,
  hazard: undefined,
};

/** States for which the advice was once wrong. Every run tries them, however short it is. */
const KNOWN: readonly Scenario[] = [
  { ...UNTOUCHED, hazard: hazardOf("server-config") },
  { ...UNTOUCHED, delivery: "external", stage: "replicas", forward: 44, pending: "postgresql" },
  { ...UNTOUCHED, pending: "other values", server: "empty" },
  { ...UNTOUCHED, delivery: "helm", hazard: hazardOf("update-on-delete") },
  { ...UNTOUCHED, stage: "replicas", forward: 70, mode: "keep-writes", back: 40 },
  { ...UNTOUCHED, stage: "replicas", forward: 70, mode: "discard-writes", back: 25 },
  {
    ...UNTOUCHED,
    delivery: "helm",
    replicas: 1,
    stage: "verify",
    forward: 87,
    diedInStep: true,
    pending: "postgresql",
    server: "sealed",
  },
];

/** What a preview and the status command show in one generated world. */
interface Case {
  readonly scenario: Scenario;
  readonly world: World;
  readonly screen: string;
  /** Each printed remedy and piece of advice, by where it is printed. */
  readonly advice: readonly (readonly [source: string, parts: readonly RemedyPart[]])[];
  readonly isBlocked: boolean;
  /** The checks that would block, and that the gate lets pass because they guard a later stage. */
  readonly postponed: string;
}

async function caseOf(scenario: Scenario): Promise<Case> {
  const world = worldOf(scenario);
  const { config, state, report } = await runGate(parseConfig(world.config), world.fixture.access);
  // All worlds are kept, and the recorded dry runs are most of their size.
  world.fixture.kube.writes.length = 0;
  const status = statusOf(state, config, TARGET);
  const preview = formatReport({ ...report, status, place: placeOf(config, TARGET) });
  const isShown = (id: string, isUnread: boolean): boolean =>
    isUnread || new RegExp(`^- ${id}[: ]`, "m").test(preview);
  const rows = report.rows.filter(({ check, judgement }) =>
    isShown(check.id, judgement.unread !== undefined),
  );
  const ofStatus = Object.entries({ next: status.next, waitsFor: status.waitsFor, wayBack: status.wayBack });
  const advice = [
    ...rows.map(({ check, remedy }) => [check.id, partsOf(remedy)] as const),
    ...report.config.map(({ key, fix }) => [key, partsOf(fix)] as const),
    ...ofStatus.flatMap(([name, one]) =>
      one ? [[`status ${name}`, [one.text, ...one.commands]] as const] : [],
    ),
    [`diagnosis ${status.diagnosis.state}`, status.diagnosis.remedy] as const,
  ];
  return {
    scenario,
    world,
    screen: [preview, ...statusLines(status)].join("\n"),
    advice,
    isBlocked: blocks(report),
    postponed: report.rows
      .flatMap(({ check, outcome }) => (outcome === "LATER" && check.severity === "block" ? check.id : []))
      .join(),
  };
}

describe("the advice of the preview and the status, in generated clusters,", () => {
  const cases: Case[] = [];

  before(async function () {
    this.timeout(900_000);
    const { spawn } = childProcess;
    mock.method(childProcess, "spawn", (...args: Parameters<typeof spawn>) =>
      args[0] === "helm"
        ? helmChild((_, print) => print(args[1][0] === "version" ? "v3.19.5" : '{"manifest":""}'))
        : spawn(...args),
    );
    syncBuiltinESMExports();
    const { seed, numRuns } = propertyRuns(RUNS);
    const planted = hazardScenarios(UNTOUCHED).map((scenario, n): Scenario => ({
      ...scenario,
      delivery: n % 2 === 0 ? "helm" : "external",
    }));
    const some = (all: readonly Scenario[]): Scenario[] => all.slice(0, numRuns);
    const drawn = await fc.sample(scenarios, { seed, numRuns });
    for (const scenario of [...KNOWN, ...some(planted), ...drawn]) cases.push(await caseOf(scenario));
  });
  after(() => {
    mock.reset();
    syncBuiltinESMExports();
  });

  /** Lists each kind of violation once, with the first scenario that has it. */
  function assertNone(violations: readonly (readonly [string, Scenario])[]): void {
    const first = new Map([...violations].reverse());
    const lines = [...first].map(([violation, scenario]) => `${violation}\n  in ${JSON.stringify(scenario)}`);
    assert.equal(lines.length, 0, lines.join("\n"));
  }

  function holds(oracle: (parts: readonly RemedyPart[], world: World) => string[]): void {
    assertNone(
      cases.flatMap(({ scenario, world, advice }) =>
        advice.flatMap(([source, parts]) =>
          oracle(parts, world).map((one) => [`${source} ${one}`, scenario] as const),
        ),
      ),
    );
  }

  it("restarts no pod whose next start would not open the store", () => holds(unsafeRestarts));

  it("discards no write if a rollback that keeps the writes is possible", () => holds(lostWrites));

  it("contains only complete commands, of tools that the user has", () => holds(unusableParts));

  it("names no object of another delivery, and no placeholder", () =>
    assertNone(
      cases.flatMap(({ scenario, world, screen }) =>
        foreignWords(screen, world).map((one) => [one, scenario] as const),
      ),
    ));

  it("says that nothing stops a stage only if the program's preview ends without an error", async () => {
    const errors: [string, Scenario][] = [];
    // A preview is slow, so only one case is tried for each combination of goal and postponed checks.
    const kindOf = ({ world: { config }, postponed }: Case): string =>
      `${String(config["rollback"] || config["stage"])} ${postponed}`;
    const passed = cases.filter(({ isBlocked }) => !isBlocked);
    const firsts = passed.filter(
      (one, at) => passed.findIndex((other) => kindOf(other) === kindOf(one)) === at,
    );
    for (const { scenario, world } of firsts.slice(0, propertyRuns(RUNS).numRuns / 4)) {
      const error = await previewError(world.config, world.fixture.access);
      if (error !== undefined) errors.push([error, scenario]);
    }
    assertNone(errors);
  }).timeout(900_000);

  const KINDS: Readonly<Record<string, (one: Case) => boolean>> = {
    "a pod that must not restart": ({ world }) => world.startFaults.length > 0,
    "advice to restart a pod": ({ advice }) => advice.some(([, parts]) => restarts(parts)),
    "an interrupted rollback with writes to keep, and a config that goes forward": ({ world }) =>
      world.isRollingBack && world.canKeepWrites && world.config["rollback"] === false,
    "a preview that nothing stops, after the cutover": ({ isBlocked, world }) =>
      !isBlocked && world.canKeepWrites,
    "a preview that nothing stops, beside a planted hazard": ({ isBlocked, world }) =>
      !isBlocked && world.hazard !== undefined,
    ...Object.fromEntries(
      ["available", "unknown", "sealed", "crashing", "empty", "stopped", "breaks-on-restart"].map((state) => [
        `the diagnosis ${state}`,
        ({ advice }: Case) => advice.some(([source]) => source === `diagnosis ${state}`),
      ]),
    ),
  };
  it("was tested on at least three cases of each relevant kind of state", function () {
    if (propertyRuns(RUNS).numRuns < RUNS) this.skip();
    const counts = Object.entries(KINDS).map(([kind, isOne]) => [kind, cases.filter(isOne).length] as const);
    assert.deepEqual(
      counts.filter(([, count]) => count < 3),
      [],
    );
  });
});
