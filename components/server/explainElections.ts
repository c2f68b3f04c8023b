import { KubeError } from "../cluster/kubeClient.ts";
import { podsPath } from "../cluster/paths.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { partsOf, remedyOf, withRemedy } from "../config/remedy.ts";
import { Refused, type ServerAccess, type StepContext } from "../run/step.ts";
import {
  ELECTION_LOG_SECONDS,
  configuredMultiplier,
  repeatedElections,
  type ElectionFacts,
} from "./elections.ts";
import { currentLeader } from "./leader.ts";
import { serverConfig } from "./renderedConfig.ts";
import { serverPods } from "./serverPods.ts";
import { readFailedSetups } from "./watchSetup.ts";

/** The codes of the refusals that a missing or changing leader leads to. */
const LEADER_HAZARDS = ["F70", "I28", "I33", "I35"];

/**
 * If the servers' logs show why there is no stable leader, adds that cause and its remedy to the error of a failed
 * step. A missing leader can make any request or wait fail, so the step's own error rarely mentions it.
 */
export async function explainElections(ctx: StepContext, error: unknown): Promise<unknown> {
  if (!(error instanceof Error) || !mayBeCausedByElections(error)) return error;
  // Ignore a failure to read the logs, so that it does not replace the step's own error.
  const found = await findCause(ctx).catch(() => undefined);
  if (found === undefined) return error;
  const remedy = [...partsOf(found.remedy), ...remedyOf(error)];
  const explain = (message: string) => `${found.cause}. The step ended with: ${message}`;
  if (error instanceof Refused) return new Refused(explain(error.why), error.hazard, remedy);
  // Change the error in place, because its class determines the exit code.
  error.message = explain(error.message);
  return withRemedy(error, remedy);
}

async function findCause(ctx: StepContext): Promise<ReturnType<typeof repeatedElections>> {
  const setup = await readFailedSetups(ctx);
  if (setup !== undefined && (await currentLeader(ctx)) === undefined)
    return { cause: setup.cause, remedy: [...setup.evidence, ...setup.remedy] };
  return repeatedElections(await readElectionFacts(ctx));
}

function mayBeCausedByElections(error: Error): boolean {
  if (error instanceof Refused) return LEADER_HAZARDS.includes(error.hazard);
  return !(error instanceof KubeError) || error.reason === "Timeout";
}

export async function readElectionFacts(ctx: ServerAccess): Promise<ElectionFacts> {
  const pods = await serverPods(ctx);
  const logs = await Promise.all(
    pods.map(({ metadata, spec }) => {
      const container = serverContainer(spec?.containers)?.name ?? "";
      const query = { container, sinceSeconds: String(ELECTION_LOG_SECONDS), tailLines: "5000" };
      return ctx.kube.text(`${podsPath(ctx.input.namespace)}/${metadata?.name}/log`, query).catch(() => "");
    }),
  );
  return {
    logs,
    cpuLimit: serverContainer(pods[0]?.spec?.containers)?.resources?.limits?.["cpu"],
    multiplier: await serverConfig(ctx)
      .then(configuredMultiplier)
      .catch(() => undefined),
  };
}
