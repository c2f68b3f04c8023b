import { hasResumed } from "../../release/pause/pauseRecord.ts";
import type { AnyContext, Observation, Step } from "../../run/step.ts";
import { resultOf } from "../../run/state/readState.ts";

const NOTE = "stage land has already made the migration permanent, so this test is left out";

/**
 * Returns `step`, except that it does not run for the first time after stage land. Release 0.1.0 landed migrations
 * without some of today's tests. These serve a rollback, which is no longer possible, and they would restart servers in
 * production or need inventories that step resume has removed.
 */
export function onlyBeforeLanding<Test extends Step>(step: Test): Test {
  return {
    ...step,
    async observe(ctx: AnyContext): Promise<Observation> {
      const isTooLate = (await resultOf(ctx, step.id)) === undefined && (await hasResumed(ctx));
      return isTooLate ? { state: "done", observed: { note: NOTE } } : step.observe(ctx);
    },
  };
}
