// The schedule runs the real list of parts on a simulated machine, whose clock jumps from one event to the next.
import assert from "node:assert/strict";
import { setImmediate as settled } from "node:timers/promises";
import fc from "fast-check";
import { countOf } from "./mochaCount";
import { LONG_MINUTES, planOf, SCOPES, SET_UP, type Scope, type TestPart } from "./parts";
import { Schedule, type Outcome } from "./schedule";

const KILLED = "a migration that is killed in each stage";
const HELM = "a plain Helm release, rolled back once";
const TYPICAL = "the typical installation";
const MIGRATIONS = [KILLED, HELM, TYPICAL];
const CONTRACTS = "contracts of the tools";
const UPGRADES = "three upgrades";
const BUILD_MINUTES = 16;

interface Simulated {
  readonly scope?: Scope;
  /** The minutes that the tools and the cluster take. */
  readonly setUp?: number;
  /** How many times their usual minutes the other parts take. */
  readonly slowness?: number;
  readonly minutes?: Readonly<Record<string, number>>;
  readonly outputs?: Readonly<Record<string, string | Error>>;
}

async function simulate({ scope = "--long", setUp = 1, slowness = 1, minutes, outputs }: Simulated) {
  let now = 0;
  const events = new Map<() => void, number>();
  const began = new Map<string, number>();
  const run = (part: TestPart, stop: AbortSignal) =>
    new Promise<Outcome>((resolve, reject) => {
      const output = outputs?.[part.name] ?? "  2 passing (1s)\n";
      const end = () => {
        events.delete(end);
        if (output instanceof Error) reject(output);
        else resolve({ output, count: countOf(output, stop.aborted ? 1 : 0) });
      };
      began.set(part.name, now);
      events.set(
        end,
        now + (minutes?.[part.name] ?? (part === SET_UP ? setUp : (part.usual ?? 0.6) * slowness)),
      );
      stop.addEventListener("abort", end);
    });
  const skip = () => Promise.resolve({ output: "", count: { passed: 0, failed: 0, skipped: 2 } });
  const limit = scope === "--long" ? LONG_MINUTES : Infinity;
  const schedule = new Schedule(planOf(scope), { now: () => now, run, skip }, limit);
  events.set(() => schedule.timeIsUp(), limit);

  const ended = schedule.run();
  while ((await Promise.race([ended, settled()])) === undefined) {
    const [next, minute] = [...events].sort(([, one], [, other]) => one - other)[0]!;
    events.delete(next);
    now = minute;
    next();
  }
  const results = await ended;
  const named = (key: "passed" | "failed" | "skipped") =>
    results.filter(({ count }) => count[key] > 0).map(({ name }) => name);
  return {
    results,
    began,
    took: now,
    passed: named("passed"),
    failed: named("failed"),
    skipped: named("skipped"),
    summaryOf: (part: string) => results.find(({ name }) => name === part)?.summary ?? "",
  };
}

describe("the schedule of npm test", () => {
  it("requires both main migrations and the typical installation in every scope", () => {
    for (const scope of SCOPES)
      assert.deepEqual(
        planOf(scope).onCluster.flatMap(({ required, command }) =>
          required === "migration" ? command.at(-1) : [],
        ),
        ["test/e2e/rehearsal.test.ts", "test/e2e/plainHelm.test.ts", "test/e2e/typical.test.ts"],
      );
  });

  it("runs every part of CI at the usual speed, also if the tools have to be built", async () => {
    const { failed, skipped } = await simulate({ setUp: BUILD_MINUTES + 1 });
    assert.deepEqual({ failed, skipped }, { failed: [], skipped: [] });
  });

  it("runs every part on a slow machine if there is no time limit", async () => {
    for (const scope of ["", "--all"] as const) {
      const { failed, skipped } = await simulate({ scope, slowness: 10 });
      assert.deepEqual({ failed, skipped }, { failed: [], skipped: [] });
    }
  });

  it("gives a slow machine to the migrations alone, and says why the other parts were left out", async () => {
    const { began, failed, skipped, summaryOf } = await simulate({ slowness: 2 });
    assert.deepEqual(failed, []);
    assert.deepEqual([...began.keys()].slice([...began.keys()].indexOf(SET_UP.name) + 1), MIGRATIONS);
    assert.ok(skipped.includes(CONTRACTS));
    assert.equal(summaryOf(UPGRADES), "left out, because it needs about 17 minutes, and 1 were spare");
  });

  it("begins a part that had to wait as soon as the migrations have time to spare", async () => {
    const { began, passed } = await simulate({ setUp: 32, minutes: { [KILLED]: 5 } });
    assert.equal(began.get(CONTRACTS), began.get(HELM));
    assert.ok(passed.includes(CONTRACTS));
  });

  it("stops a part beside the migrations when these have become too slow", async () => {
    const { failed, skipped, summaryOf } = await simulate({
      setUp: 17,
      minutes: { [KILLED]: 21, [CONTRACTS]: 30 },
    });
    assert.deepEqual(failed, []);
    assert.ok(skipped.includes(CONTRACTS));
    assert.match(summaryOf(CONTRACTS), /^stopped after .*, because a required part needed the machine$/);
  });

  it("fails at the time limit if the machine is too slow for the migrations", async () => {
    const { failed, took, summaryOf } = await simulate({ slowness: 3 });
    assert.deepEqual({ failed, took }, { failed: [HELM, TYPICAL], took: LONG_MINUTES });
    assert.match(summaryOf(HELM), /^stopped after .*, because the time was up$/);
    assert.equal(summaryOf(TYPICAL), "it is required, but did not run, because the time was up");
  });

  it("fails each migration if there is no cluster", async () => {
    for (const broken of [{ outputs: { [SET_UP.name]: new Error("no Go") } }, { setUp: 500 }])
      assert.deepEqual((await simulate(broken)).failed, [SET_UP.name, ...MIGRATIONS]);
  });

  for (const [what, output] of [
    ["has a failed test", "  1 passing\n  1 failing\n"],
    ["has a skipped test", "  4 passing\n  1 pending\n"],
    ["has no test", "  0 passing\n"],
    ["exits with code 0 before mocha's summary", "  ✔ one\n"],
    ["cannot be started", new Error("spawn npx ENOENT")],
  ] as const)
    it(`fails a migration that ${what}, and still runs the others`, async () => {
      const { failed, passed } = await simulate({ outputs: { [KILLED]: output } });
      assert.deepEqual(failed, [KILLED]);
      assert.ok(passed.includes(HELM) && passed.includes(TYPICAL));
    });

  it("skips an optional part that the time limit stops, unless it hangs or has shown a failure", async () => {
    const late = { setUp: 22, minutes: { [UPGRADES]: 500 } };
    const stopped = await simulate(late);
    assert.deepEqual(stopped.failed, []);
    assert.match(stopped.summaryOf(UPGRADES), /^stopped after/);
    assert.deepEqual((await simulate({ ...late, setUp: 1 })).failed, [UPGRADES]);
    const outputs = { [UPGRADES]: "  a suite\n    1) a test\n" };
    assert.deepEqual((await simulate({ ...late, outputs })).failed, [UPGRADES]);
  });

  it("ends in time, reports each part once, and is green only with all migrations, however long the parts take", async () => {
    const { first, onCluster, beside } = planOf("--long");
    const parts = [...first, SET_UP, ...onCluster, ...beside];
    const durations = parts.map(({ name, usual = 1 }) => [
      name,
      fc.integer({ min: 1, max: 40 }).map((tenths) => (usual * tenths) / 10),
    ]);
    const anyMinutes = fc.record(Object.fromEntries(durations) as Record<string, fc.Arbitrary<number>>);
    await fc.assert(
      fc.asyncProperty(anyMinutes, async (minutes) => {
        const { results, took, passed, failed } = await simulate({ minutes });
        assert.ok(took <= LONG_MINUTES);
        assert.deepEqual(results.map(({ name }) => name).sort(), parts.map(({ name }) => name).sort());
        assert.ok(failed.length > 0 || MIGRATIONS.every((name) => passed.includes(name)));
      }),
    );
  });
});
