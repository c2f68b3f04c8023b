import assert from "node:assert/strict";
import { Refused, type Step } from "../../components/run/step.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import type { MethodName } from "../../components/config/migrationMethod.ts";
import type { StepFixture, Input } from "./fixtures/stepContext.ts";
import { printed, prints } from "./printed.ts";
import { AwaitedMerge } from "../../components/run/awaitedMerge.ts";
import { resultOf } from "../../components/run/state/readState.ts";

/** The error that the work ends with. Fails if it succeeds. */
export async function rejection(work: Promise<unknown>): Promise<Error> {
  await assert.rejects(work);
  return (await work.catch((error: unknown) => error)) as Error;
}

/**
 * Asserts that the work is refused for this hazard, and that the message with its remedy has all these words.
 */
export async function refuses(work: Promise<unknown>, hazard: string, ...words: RegExp[]): Promise<Refused> {
  const error = await rejection(work);
  assert.ok(error instanceof Refused, String(error));
  assert.equal(error.hazard, hazard, error.message);
  for (const one of words) assert.match(printed(error), one);
  return error;
}

/** Asserts that the work ends by waiting for a merge, with all these words and without a hazard code. */
export async function awaitsMerge(work: Promise<unknown>, ...words: RegExp[]): Promise<Refused> {
  const error = await refuses(work, "F69", /Then run this command again:\n {2}npm run stage /, ...words);
  assert.ok(error instanceof AwaitedMerge, error.message);
  assert.doesNotMatch(printed(error), /F69|would undo|sync the Application/);
  return error;
}

/** Asserts that the step refuses before it has written anything, even to the journal. */
export async function refusesToAct(
  step: Step,
  fixture: StepFixture,
  hazard: string,
  method: MethodName = "migrate",
  input: Input = {},
): Promise<Refused> {
  const refused = await refuses(runPhases(step, fixture.on(method, input)), hazard);
  assert.deepEqual(fixture.kube.writes, []);
  return refused;
}

/** Asserts that the step finds its work done, and writes nothing. */
export async function findsDone(step: Step, fixture: StepFixture): Promise<void> {
  assert.equal((await fixture.run(step)).result, "already-done");
  assert.deepEqual(fixture.kube.writes, []);
}

/** Asserts that the step fails with that error, and that the journal does not record it as done. */
export async function notDone(step: Step, fixture: StepFixture, why: RegExp): Promise<void> {
  await assert.rejects(fixture.run(step), prints(why));
  assert.equal(await resultOf(fixture.context, step.id), undefined);
}
