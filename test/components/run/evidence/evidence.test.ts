import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JournalEntry } from "../../../../components/cluster/journal.ts";
import {
  buildEvidence,
  parseEvidence,
  type Evidence,
  notPassed,
} from "../../../../components/run/evidence/evidence.ts";
import { planDifferences, planDigest } from "../../../../components/run/evidence/planDigest.ts";
import { digestOfProgram, programDigest } from "../../../../components/run/evidence/programDigest.ts";
import { evidence, journalRun, PLAN, RUN } from "../../../support/fixtures/evidenceBuilder.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { recordsOf } from "../../../../components/cluster/stepRecords.ts";

const AT = "2026-11-24T08:30:00.000Z";
const faultOf = (value: unknown): string => {
  const parsed = parseEvidence(value);
  return "fault" in parsed ? parsed.fault : "none";
};

describe("the evidence of which stages a run has passed", () => {
  it("is built from the journal's entries, stage by stage", () => {
    assert.deepEqual(buildEvidence(journalRun(evidence(AT))), evidence(AT));
    assert.equal(faultOf(evidence(AT)), "none");
  });

  it("is still valid after a round trip through the JSON of a stack output", () => {
    assert.equal(faultOf(JSON.parse(JSON.stringify(evidence(AT)))), "none");
  });

  it("leaves out the entries of a journal that was restored or copied from another run (F64)", () => {
    assert.deepEqual(buildEvidence(journalRun(evidence(AT), "run-b")).stages, {});
  });

  it("leaves out entries that are older than the journal itself (F64)", () => {
    assert.deepEqual(buildEvidence(journalRun(evidence("2026-11-24T07:00:00.000Z"))).stages, {});
  });

  it("leaves out an entry whose plan was changed afterwards (F64)", () => {
    const of = evidence(AT);
    const changed: Evidence = {
      ...of,
      stages: { ...of.stages, verify: { ...of.stages.verify!, plan: { ...PLAN, chart: "openbao 9.9.9" } } },
    };
    const { verify, cutover } = buildEvidence(journalRun(changed)).stages;
    assert.equal(verify, undefined);
    assert.notEqual(cutover, undefined);
  });

  it("uses the run's own entries, even if entries of another run come before them", () => {
    const own = journalRun(evidence(AT));
    const foreign = journalRun(evidence(AT, PLAN, undefined, "run-b"));
    const mixed = { ...own, entries: [...foreign.entries, ...own.entries] };
    assert.deepEqual(buildEvidence(mixed), evidence(AT));
  });
});

describe("the rehearsal evidence from another stack", () => {
  it("is refused if it is missing or has an unexpected format", () => {
    assert.match(faultOf(undefined), /exports no evidence/);
    for (const value of ["yes", 1, [], {}, { format: 2 }, { ...evidence(AT), extra: 1 }]) {
      assert.match(faultOf(value), /cannot be read/);
    }
  });

  it("is refused if one of its stages comes from another run (F64)", () => {
    const a = evidence(AT);
    const b = evidence(AT, PLAN, undefined, "run-b");
    const mixed = { ...a, stages: { ...a.stages, cutover: b.stages.cutover } };
    assert.match(
      faultOf(mixed),
      /^stage cutover: the record that this stage passed does not belong to run run-a/,
    );
  });

  it("is refused if its run id was replaced (F64)", () => {
    assert.match(faultOf({ ...evidence(AT), runId: "run-b" }), /does not belong to run run-b/);
  });

  it("is refused if a stage's time, plan or plan digest was changed (F64)", () => {
    const of = evidence(AT);
    const verify = of.stages.verify!;
    const plan = { ...PLAN, openbao: "2.6.2" };
    for (const changed of [
      { ...verify, passedAt: "2026-11-24T09:30:00.000Z" },
      { ...verify, plan },
      { ...verify, plan, planDigest: planDigest(plan) },
    ]) {
      assert.match(faultOf({ ...of, stages: { ...of.stages, verify: changed } }), /^stage verify: /);
    }
  });

  it("is refused if a stage in the middle was removed (F64)", () => {
    const of = evidence(AT);
    const { backup: _backup, ...stages } = of.stages;
    assert.match(faultOf({ ...of, stages }), /^stage cutover: /);
  });
});

describe("the plan that a rehearsal must match", () => {
  it("has a digest that depends on every part, but not on the order of the parts", () => {
    assert.equal(
      planDigest(Object.fromEntries(Object.entries(PLAN).reverse()) as typeof PLAN),
      planDigest(PLAN),
    );
    for (const part of Object.keys(PLAN))
      assert.notEqual(planDigest({ ...PLAN, [part]: "x" }), planDigest(PLAN));
  });

  it("is compared part by part, and each difference is named with both values", () => {
    assert.deepEqual(planDifferences(PLAN, { ...PLAN, chart: "openbao 0.30.0", replicas: "5" }), [
      "replicas: rehearsed 3, here 5",
      "chart: rehearsed openbao 0.29.2, here openbao 0.30.0",
    ]);
  });

  it("has a program digest that changes with any script, file name or pinned dependency, but not with the docs (F66)", () => {
    const root = tempFolder("program");
    const put = (name: string, text: string) => writeFileSync(join(root, name), text);
    mkdirSync(join(root, "components/steps"), { recursive: true });
    put("program.mjs", "0");
    put("program.cjs", "0");
    put("index.ts", "1");
    put("config.ts", "2");
    put("components/steps/a.sh", "3");
    put("package.json", '{"version":"0.1.0","dependencies":{"zod":"4.6.7"},"scripts":{}}');
    const before = digestOfProgram(root);
    put("README.md", "documents are no part");
    put("package.json", '{"version":"0.1.0","dependencies":{"zod":"4.6.7"},"scripts":{"x":"y"}}');
    assert.equal(digestOfProgram(root), before);
    put(
      "package.json",
      '{"version":"0.1.0","dependencies":{"zod":"4.6.7"},"devDependencies":{"prettier":"3.0.0"}}',
    );
    assert.equal(digestOfProgram(root), before);
    put("components/steps/a.sh", "4");
    const script = digestOfProgram(root);
    put("components/steps/b.ts", "");
    const file = digestOfProgram(root);
    put("package.json", '{"version":"0.1.0","dependencies":{"zod":"4.6.8"}}');
    const installed = digestOfProgram(root);
    put(
      "package.json",
      '{"version":"0.1.0","dependencies":{"zod":"4.6.8"},"devDependencies":{"yaml":"2.9.1"}}',
    );
    assert.equal(new Set([before, script, file, installed, digestOfProgram(root)]).size, 5);
  });

  it("has a SHA-256 as the program digest of this checkout", () =>
    assert.match(programDigest(), /^[0-9a-f]{64}$/));
});

describe("a stage in the rehearsal evidence", () => {
  const entry = (step: string, kind: JournalEntry["beat"], program = "p1"): JournalEntry => ({
    time: AT,
    holder: RUN,
    step,
    beat: kind,
    program,
    observed: {},
  });
  const whole = ["a", "b"].flatMap((step) => [entry(step, "act"), entry(step, "done")]);

  it("counts as passed if each of its steps has acted and finished", () =>
    assert.equal(notPassed(recordsOf(whole), ["a", "b"], "p1"), undefined));

  it("does not count as passed if one of its steps is missing from the journal", () => {
    assert.equal(notPassed(recordsOf(whole), ["a", "b", "c"], "p1"), "step c was not done in this run");
    assert.equal(notPassed(recordsOf([]), ["a"], "p1"), "step a was not done in this run");
  });

  it("does not count as passed if another version of the program did one of its steps (F66)", () => {
    assert.match(notPassed(recordsOf(whole), ["a", "b"], "p2") ?? "", /^step a was not done by this version/);
    const late = [...whole.slice(0, 3), entry("b", "done", "p2")];
    assert.match(notPassed(recordsOf(late), ["a", "b"], "p1") ?? "", /^step b was not done by this version/);
  });

  it("counts as passed if a killed step had already done its own work and the next step's", () => {
    const killed = [entry("a", "act"), entry("a", "found"), entry("b", "found")];
    assert.equal(notPassed(recordsOf(killed), ["a", "b"], "p1"), undefined);
  });

  it("does not count as passed if its steps only found their work done, because somebody else migrated the cluster (F5)", () => {
    const found = ["a", "b", "c"].map((step) => entry(step, "found"));
    assert.match(
      notPassed(recordsOf(found), ["a", "b", "c"], "p1") ?? "",
      /^step a found its work already done, but that work was not done/,
    );
    const first = [entry("a", "act"), entry("a", "done"), ...found.slice(1)];
    assert.match(
      notPassed(recordsOf(first), ["a", "b", "c"], "p1") ?? "",
      /^step c found its work already done/,
    );
  });
});
