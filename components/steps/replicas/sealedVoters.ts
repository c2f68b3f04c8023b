import { KubeError } from "../../cluster/kubeClient.ts";
import { own } from "../../config/commands.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";

/** How long a server may take to answer, or to unseal itself after a restart. */
const WAIT_SECONDS = 20;

/**
 * A voter may have restarted since the step that unsealed it, and Raft's list of peers does not show that.
 * @throws Refused unless every voter is unsealed (I28)
 */
export async function refuseSealedVoters(ctx: StepContext): Promise<void> {
  const { replicas, release, podTimeoutSeconds } = ctx.input;
  const pods = Array.from({ length: replicas }, (_, at) => `${release}-${at}`);
  let sealed: string[] = [];
  try {
    await until("every voter to be unsealed", Math.min(WAIT_SECONDS, podTimeoutSeconds), async () => {
      const statuses = await Promise.all(pods.map((pod) => sealStatusIfUp(ctx.bao(pod))));
      sealed = pods.filter((_, at) => statuses[at]?.sealed !== false);
      return sealed.length === 0 ? { value: true } : { seen: sealed.join(", ") };
    });
  } catch (error) {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    throw new Refused(
      `the stage passes only if every voter is unsealed, but ${sealed.join(" and ")} ${sealed.length === 1 ? "is" : "are"} sealed or down`,
      "I28",
      ["This command waits for the servers, and unseals them:", own("unseal")],
    );
  }
}
