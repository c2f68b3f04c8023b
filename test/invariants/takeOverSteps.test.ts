// In a new Pulumi stack every step runs again. None may keep a colleague from ending an outage.
import assert from "node:assert/strict";
import { MIGRATION_METHODS, type MigrationMethod } from "../../components/config/migrationMethod.ts";
import { TO_OLD_STORAGE } from "../../components/config/rollbackMode.ts";
import { keyFingerprint } from "../../components/openbao/keys/proveKey.ts";
import { planSteps } from "../../components/run/plan.ts";
import type { StepRecord } from "../../components/run/stepRecord.ts";
import { loadStep } from "../../components/steps/loadStep.ts";
import { asColleague, MISSING_FILE } from "../support/takeOver/colleague.ts";
import { keyFileWith } from "../support/fixtures/keyFiles.ts";
import { moved, noServer } from "../support/fixtures/rollbackFixture.ts";
import { keyShares } from "../support/fixtures/sharedSeal.ts";
import { POD, STEP_KEY, type Input, StepFixture } from "../support/fixtures/stepContext.ts";
import { stop } from "../../components/steps/cutover/stop.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { copyingPods } from "../support/fakes/copyingPods.ts";
import { fixtures } from "../support/fixtures/stepFixtures.ts";
import { obeyed } from "../support/fixtures/obeyedFixture.ts";
import { resultOf } from "../../components/run/state/readState.ts";

/** What step key-proof has recorded, for each way in which the first operator unsealed. */
const PROOFS = {
  "a stored key": { fingerprint: keyFingerprint(STEP_KEY, "store") },
  "key holders": { opener: "people" },
  "auto-unseal": { opener: "itself" },
};

const DOWN: Readonly<Record<string, (fixture: StepFixture) => unknown>> = {
  "the pod is terminating": ({ kube }) =>
    kube.patch(POD, { metadata: { deletionTimestamp: "2026-11-24T12:00:00Z" } }),
  "the pod is missing": (fixture) => fixture.noPod(),
  "the StatefulSet is scaled to 0": noServer,
  "the new pod does not answer": ({ servers }) => (servers["openbao-0"]!.up = false),
  "the server is sealed on Raft": (fixture) => fixture.onRaft({ sealed: true }),
};

const NO_FILES: Input = {
  tokenFile: MISSING_FILE,
  backupFile: MISSING_FILE,
  snapshotFile: MISSING_FILE,
  valuesFile: MISSING_FILE,
  talos: { nodes: [], nodeSubnets: [] },
};

function stepsBefore(id: string, steps: readonly StepRecord[]): StepRecord[] {
  return steps.slice(
    0,
    steps.findIndex((step) => step.id === id),
  );
}

/** The first operator's run was killed right after the entry "act" of step stop. */
async function interrupted(
  proof: object,
  method: MigrationMethod = MIGRATION_METHODS.migrate,
): Promise<StepFixture> {
  const fixture = moved("stop");
  const facts = { store: "store", nodes: ["node-1"], file: "first.tar.gz", nodeId: "openbao-0", ...proof };
  for (const { id } of stepsBefore("stop", planSteps(3, method))) await fixture.done(id, facts);
  return fixture.wrote("stop", "act");
}

/** Returns the steps that do not find their work done, each with its reason. */
async function unfinished(
  fixture: StepFixture,
  steps: readonly StepRecord[],
  input: Input,
): Promise<string[]> {
  const found = steps.map(async ({ id, script }) => {
    const ctx = asColleague(fixture.context, { ...NO_FILES, ...input, step: id });
    const seen = await loadStep(script)
      .observe(ctx)
      .catch((error: unknown) => ({ state: String(error) }));
    return seen.state === "done" ? [] : [`${id}: ${"why" in seen ? seen.why : seen.state}`];
  });
  return (await Promise.all(found)).flat();
}

describe("when a colleague without a token, key or files takes over during the outage, every step before step stop finds its work done", () => {
  const steps = stepsBefore("stop", planSteps(3));
  const states = {
    ...DOWN,
    "the cluster has finished the cutover by itself": (fixture: StepFixture) => fixture.onRaft(),
  };
  for (const [state, reach] of Object.entries(states))
    for (const [form, proof] of Object.entries(PROOFS))
      it(`if ${state}, and the first operator used ${form}`, async () => {
        const fixture = await interrupted(proof);
        reach(fixture);
        for (const key of [{}, { keyFile: MISSING_FILE }, { unseal: "people" }] as const)
          assert.deepEqual(await unfinished(fixture, steps, key), []);
      });

  for (const method of [MIGRATION_METHODS.restore, MIGRATION_METHODS.reseed])
    it(`if the uninitialised server of migration method ${method.name} is running`, async () => {
      const fixture = await (await interrupted(PROOFS["a stored key"], method)).done("set-aside");
      fixture.onRaft({ initialized: false, sealed: true });
      const snapshot = { file: MISSING_FILE, from: "source", maxAgeHours: 24 } as const;
      const before = stepsBefore("stop", planSteps(3, method));
      assert.deepEqual(await unfinished(fixture, before, { method, snapshot }), []);
    });
});

describe("when a colleague without a token takes over, step stop and the steps after it end the outage", () => {
  for (const [form, proof] of Object.entries(PROOFS))
    for (const sealed of form === "auto-unseal" ? [false] : [true, false])
      it(`${sealed ? "with a key file if the server is sealed" : "without a key if the server is unsealed"}, and the first operator used ${form}`, async () => {
        const fixture = copyingPods(await fixtures["paused"]!(new StepFixture("stop")));
        const first = obeyed(fixture, MIGRATION_METHODS.migrate);
        await stop.act(first);
        await fixture.onRaft({ sealed }).done("key-proof-cutover", { store: "store", ...proof });
        const keyFile = sealed ? keyFileWith(STEP_KEY) : MISSING_FILE;
        for (const step of [stop, ...stop.next!(MIGRATION_METHODS.migrate)])
          await runPhases(step, asColleague(first, { ...NO_FILES, keyFile, step: step.id }));
        assert.equal(fixture.servers["openbao-0"]!.seal["sealed"], false);
        assert.equal((await resultOf(first, "unseal-0"))?.observed.peersUnchecked, true);
      });
});

describe("when a colleague without a token takes over a rollback in an outage, no step before rollback-stop has work left", () => {
  for (const mode of TO_OLD_STORAGE)
    for (const [state, reach] of Object.entries(DOWN))
      it(`in mode ${mode}, if ${state}`, async () => {
        const modeInput = mode === "keep-writes" ? { rollbackMode: mode } : {};
        const steps = planSteps(3).filter(
          ({ rollbackModes, needs }) => rollbackModes?.includes(mode) && needs === undefined,
        );
        const keyFile = keyFileWith(keyShares(STEP_KEY, [9, 8]).join("\n"));
        for (const proof of Object.values(PROOFS))
          for (const key of [{ keyFile }, { unseal: "people" }] as const) {
            const fixture = await (await interrupted(proof)).wrote("rollback-begin", "act", modeInput);
            reach(fixture);
            const left = await unfinished(fixture, stepsBefore("rollback-swap", steps), {
              ...modeInput,
              ...key,
            });
            assert.deepEqual(left, reach === noServer ? [] : ["rollback-stop: todo"]);
          }
      });
});
