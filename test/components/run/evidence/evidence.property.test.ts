import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot.ts";
import { parseConfig } from "../../../../config.ts";
import type { Stage } from "../../../../components/config/configSchema.ts";
import { parseEvidence, type Evidence } from "../../../../components/run/evidence/evidence.ts";
import { previewedState } from "../../../../components/gate/approval/previewedState.ts";
import { runGate } from "../../../../components/gate/gate.ts";
import { formatReport } from "../../../../components/gate/report.ts";
import { parseStageArguments } from "../../../../components/cli/stage/stageArguments.ts";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod.ts";
import { storedInput } from "../../../support/fixtures/stepInputs.ts";
import { readStepInput, STEP_INPUT } from "../../../../components/run/stepInput.ts";
import { propertyRuns } from "../../../support/propertyRuns.ts";
import { evidence } from "../../../support/fixtures/evidenceBuilder.ts";
import { codePoint, HOSTILE_TEXTS, hostileValue, mutated } from "../../../support/fixtures/hostileValues.ts";
import { configOf, SECRET, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";

const AT = "2026-11-24T08:30:00.000Z";

describe("manipulated rehearsal evidence", () => {
  it("is refused with a short message, and never causes a crash, whatever form it has (F63)", async () => {
    await fc.assert(
      fc.property(hostileValue, (value) => {
        const parsed = parseEvidence(value);
        assert.ok("fault" in parsed && parsed.fault.length < 500);
      }),
      propertyRuns(10_000),
    );
  }).timeout(60_000);

  it("never proves a stage with altered data, whichever single part of it is changed (F64)", async () => {
    const whole = evidence(AT);
    const text = JSON.stringify(whole);
    let changed = 0;
    await fc.assert(
      fc.property(
        fc.nat({ max: 110 }),
        fc.constantFrom(...HOSTILE_TEXTS, null, 1, {}, []),
        (place, value) => {
          let turn = 0;
          const other = mutated(whole, () => (turn++ === place + 1 ? { value } : undefined));
          if (JSON.stringify(other) === text) return;
          changed++;
          const parsed = parseEvidence(other);
          // Evidence may lose a stage, which then proves nothing. Every stage that remains must be unchanged.
          const claimed = "evidence" in parsed ? Object.entries(parsed.evidence.stages) : [];
          for (const [stage, one] of claimed) assert.deepEqual(one, whole.stages[stage as Stage]);
          if (claimed.length > 0)
            assert.equal((parsed as { evidence: Evidence }).evidence.runId, whole.runId);
        },
      ),
      propertyRuns(2_000),
    );
    assert.ok(changed > propertyRuns(1000).numRuns, `${changed} changed`);
  }).timeout(60_000);
});

describe("hostile strings in the config or on the command line", () => {
  const text = fc.oneof(
    fc.constantFrom(...HOSTILE_TEXTS.filter((one) => one !== "" && one.length < 400)),
    fc.string({ unit: codePoint, minLength: 1, maxLength: 60 }),
  );

  it("reach a step's input unchanged, and without raw control characters in its environment (F62)", async () => {
    let accepted = 0;
    await fc.assert(
      fc.property(text, text, text, text, (context, checkout, helmRelease, volatile) => {
        const git = { checkout, helmRelease };
        for (const values of [
          { context, inventory: { volatile: [volatile] } },
          { context, git },
        ]) {
          const result = parseConfig({ stage: "network", ...values });
          if (!result.ok) continue;
          accepted++;
          const input = { ...storedInput("land-git", result.config), ...storedInput("trial", result.config) };
          const environment = JSON.stringify(input);
          // An environment variable cannot hold NUL, and a line break could end a line of a log.
          assert.doesNotMatch(environment, /[\u0000-\u001f]/);
          const read = readStepInput({ [STEP_INPUT]: environment });
          const { path, ...others } = input;
          assert.deepEqual(read, { ...others, method: MIGRATION_METHODS[path as "migrate"] });
        }
      }),
      propertyRuns(5_000),
    );
    assert.ok(accepted > propertyRuns(2500).numRuns, `${accepted} accepted`);
  }).timeout(60_000);

  it("are either refused by npm run stage, or give only a harmless stack name (F62)", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(text, fc.constantFrom("prod", "backup", "--yes")), { maxLength: 4 }),
        (argv) => {
          let parsed;
          try {
            parsed = parseStageArguments(argv);
          } catch (error) {
            assert.match((error as Error).message, /npm run stage/);
            return;
          }
          assert.match(parsed.stack, /^[\w.][-\w./]*$/);
          assert.ok(!parsed.stack.split("/").some((part) => part.startsWith(".") || part.startsWith("-")));
        },
      ),
      propertyRuns(10_000),
    );
  }).timeout(60_000);

  it("cannot reach a shell, because no source file starts one with interpolated text (F62)", () => {
    const files = readdirSync(join(PROJECT_ROOT, "components"), { recursive: true, encoding: "utf8" });
    const code = files.filter((file) => file.endsWith(".ts"));
    assert.ok(code.length > 100);
    for (const file of code) {
      const source = readFileSync(join(PROJECT_ROOT, "components", file), "utf8");
      assert.doesNotMatch(source, /shell:\s*true|\bexecSync\(|(?<![.\w])exec\(/, file);
      assert.doesNotMatch(source, /"(?:ba)?sh",\s*"-\w*c",\s*`/, file);
    }
  });
});

describe("API responses with values of 1 MB", () => {
  it("do not make the gate's state, report or saved facts grow beyond fixed limits (F63)", async () => {
    const big = "x".repeat(1_000_000);
    const fixture = standaloneFixture();
    const { access, kube } = fixture;
    const real = kube.get.bind(kube);
    kube.get = async (path, query) => {
      const answer = await real(path, query);
      if (path === SECRET) return answer as never;
      let turn = 0;
      return mutated(answer, () => undefinedUnless(turn++ % 9 === 8, big)) as never;
    };
    const gate = await runGate({ ok: true, config: configOf() }, access);
    assert.ok(JSON.stringify(gate.state).length < 2_000_000, `${JSON.stringify(gate.state).length}`);
    assert.ok(formatReport(gate.report).length < 200_000);
    assert.ok(JSON.stringify(previewedState(gate)).length < 200_000);
  }).timeout(60_000);
});

function undefinedUnless(condition: boolean, value: unknown): { readonly value: unknown } | undefined {
  return condition ? { value } : undefined;
}
