import type { EveryStep } from "../cluster/stepFacts.ts";
import { withRemedy } from "../config/remedy.ts";
import { supplyToken, tokenProblem } from "../openbao/keys/tokenProblem.ts";
import type { StepContext } from "../run/step.ts";
import { StillWaiting } from "../run/until.ts";

/**
 * Runs `read`, which reads an available server with the token. Nobody can log in during an outage, so the
 * run that has ended one may have no valid token. The step then stays undone, and the next run repeats it.
 * @throws StillWaiting if the token is missing or rejected
 */
export async function orWaitForToken<T>(ctx: StepContext, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    const problem = tokenProblem(error);
    if (problem === undefined) throw error;
    const observed: EveryStep = { asked: "token" };
    await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
    throw withRemedy(
      new StillWaiting(
        `OpenBao is available, so there is no hurry. Its content has not been checked yet, because that needs a token: ${problem}`,
      ),
      [...supplyToken(ctx.input), "What the migration has paused stays paused until you continue."],
    );
  }
}
