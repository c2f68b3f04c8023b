import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";

/**
 * Waits until the live objects have the applied Helm values.
 * @param missing describes what the objects still lack, or returns undefined if they are complete
 * @throws KubeError with reason Timeout
 */
export async function untilApplied(
  ctx: StepContext,
  what: string,
  missing: () => Promise<string | undefined>,
): Promise<void> {
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    const lack = await missing();
    return lack === undefined ? { value: true } : { seen: lack };
  });
}
