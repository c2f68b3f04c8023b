import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import type { Step } from "../../../components/run/step.ts";
import { carry } from "../../../components/steps/cutover/carry.ts";
import { fileCopy } from "../../../components/steps/backup/fileCopy.ts";
import { setAside } from "../../../components/steps/cutover/setAside.ts";
import { COPYING_BAO, JobScript, toolsOf, type Tools } from "../../support/jobScripts/jobScript.ts";
import { jobsEnd } from "../../support/fakes/jobsEnd.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { needs } from "../../support/needs.ts";
import { resultOf } from "../../../components/run/state/readState.ts";

type Name = ConstructorParameters<typeof JobScript>[0];
const KEEP = ".openbao-raft-migration";
const SCRIPTS: readonly [script: Name, code: number, files?: Record<string, string>][] = [
  ["fileCopy.sh", 29],
  ["carry.sh", 29],
  ["keyProof.sh", 29, { offset: "0" }],
  ["rollbackAside.sh", 29, { aside: "t1", role: "first" }],
  ["setOldRaftAside.sh", 29],
  ["cleanup.sh", 27],
  ["guard.sh", 29, { guard: "no database", lock: "{}" }],
  ["auditVolume.sh", 29, { logs: "audit.log\n" }],
];

/** Returns the script with a volume on which it has work to do. */
function volumeFor(name: Name, files?: Record<string, string>): JobScript {
  const script = new JobScript(name, files, {
    MIGRATION: "this-migration",
    GUARD: "raft",
  });
  if (name === "setOldRaftAside.sh") script.put("vault.db", "the store");
  if (name !== "rollbackAside.sh" && name !== "cleanup.sh") return script;
  const before = new JobScript("carry.sh");
  Object.assign(before, { data: script.data });
  before.run(COPYING_BAO);
  return script;
}

needs("Linux").describe("tools that the server's image may lack (hazard I18)", () => {
  for (const [name, code, files] of SCRIPTS) {
    it(`${name} succeeds with only the tools that it declares as required`, () => {
      const script = volumeFor(name, files);
      const run = script.succeeds(COPYING_BAO, {}, { only: toolsOf(name) });
      assert.doesNotMatch(run.output, /not found/);
    });

    it(`${name} gives the same result in an image based on ubi-minimal, which lacks find, xargs and cmp`, () => {
      const bao = `PATH=/usr/bin:/bin\n${COPYING_BAO}`;
      const left = ["find", "xargs", "cmp"];
      const [here, there] = [
        {},
        { shell: ["/bin/bash", "--posix"], only: toolsOf(name).filter((one) => !left.includes(one)) },
      ].map((tools) => {
        const script = volumeFor(name, files);
        const run = script.succeeds(bao, {}, tools as Tools);
        const found = readdirSync(script.data, { recursive: true }).sort();
        const { seconds: _s, copySeconds: _c, freeKiB: _f, ...result } = run.result;
        return { result, found };
      });
      assert.deepEqual(there, here);
    });

    it(`${name} fails if any required tool is missing, names the tool, and changes nothing`, () => {
      const script = volumeFor(name, files);
      const before = readdirSync(script.data, { recursive: true }).sort();
      for (const tool of toolsOf(name)) {
        const only = toolsOf(name).filter((one) => one !== tool);
        const { result, ...run } = script.run(COPYING_BAO, {}, { only });
        assert.deepEqual([run.code, result], [code, { problem: "missing-tool", tool }], run.output);
      }
      assert.deepEqual(readdirSync(script.data, { recursive: true }).sort(), before);
    });
  }

  it("fileCopy.sh requires every tool that carry.sh requires, so a missing tool is found before the server stops", () => {
    const asked = toolsOf("fileCopy.sh");
    assert.deepEqual(
      toolsOf("carry.sh").filter((tool) => !asked.includes(tool)),
      [],
    );
    assert.ok(asked.includes("find") && asked.includes("cmp"));
  });

  const stopped = (step: string) => new StepFixture(step).release({}, true).stopped();
  for (const [step, fixture] of [
    [fileCopy, new StepFixture("file-copy")],
    [carry, stopped("carry")],
    [setAside, stopped("set-aside").rendered("raft")],
  ] as readonly [Step, StepFixture][])
    it(`step ${step.id} reports which tool is missing, and that nothing was changed`, () =>
      assert.rejects(
        jobsEnd(fixture, 29, { problem: "missing-tool", tool: "find" }).run(step),
        /lacks a tool.*Nothing was changed.*"tool":"find".*\[F82\]$/,
      ));
});

needs("Linux").describe("a copy whose verification is incomplete (hazards F18, I18)", () => {
  const failing = (tool: string) => ({ fakes: { [tool]: "exit 1" } });
  const silent = (tool: string) => ({ fakes: { [tool]: "exit 0" } });

  for (const tool of ["find", "xargs", "sha256sum", "sort"])
    for (const [how, tools] of [
      ["fails", failing(tool)],
      ["exits with 0 but prints nothing", silent(tool)],
    ] as const) {
      it(`carry.sh fails and installs no Raft store when ${tool} ${how}`, () => {
        const script = new JobScript("carry.sh");
        const run = script.run(COPYING_BAO, {}, tools);
        const promoted = script.has("vault.db");
        assert.notEqual(run.code, 0, run.output);
        assert.equal(promoted, false);
      });

      it(`fileCopy.sh fails and keeps no backup copy when ${tool} ${how}`, () => {
        const script = new JobScript("fileCopy.sh");
        const run = script.run("exit 1", {}, tools);
        const kept = script.has(`${KEEP}/backup`);
        assert.notEqual(run.code, 0, run.output);
        assert.equal(kept, false);
      });
    }

  it("carry.sh fails if sha256sum exits with an error after hashing only some of the files", () => {
    const script = new JobScript("carry.sh");
    const part = 'PATH=/usr/bin:/bin; sha256sum "$@" | grep core/; exit 1';
    const run = script.run(
      COPYING_BAO.replace("$WORK/back/ ;;", "$WORK/back/; rm -r $WORK/back/logical ;;"),
      {},
      {
        fakes: { sha256sum: part },
      },
    );
    assert.equal(run.code, 34, run.output);
  });

  for (const [step, fixture, code] of [
    [fileCopy, new StepFixture("file-copy"), /\[F83\]$/],
    [carry, new StepFixture("carry").release({}, true).stopped(), /\[I18\]$/],
  ] as readonly [Step, StepFixture, RegExp][])
    it(`step ${step.id} fails if its Job reports success with 0 entries`, async () => {
      await assert.rejects(
        jobsEnd(fixture, 0, { entries: 0, bytes: 0, zeroByte: 0, temp: 0 }).run(step),
        code,
      );
      assert.equal(await resultOf(fixture.context, step.id), undefined);
    });
});
