// Copies the log of a failed Job into the run's output, because the Job's pod does not stay (leftJobs.ts).
import { nameOf } from "../cluster/fields.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { podsPath } from "../cluster/paths.ts";
import { clean } from "../text/text.ts";
import type { StepContext } from "../run/step.ts";
import { NOTE } from "../run/stepEvents.ts";
import { SCRIPT_CONTAINER } from "./jobResult.ts";
import { podSelector } from "./start/podStart.ts";

const QUERY = { container: SCRIPT_CONTAINER, tailLines: "500" };
const LIMITS = { timeoutSeconds: 5 };
const MAX_LINE_LENGTH = 1_000;

/** Returns the last lines of the script's log, as far as they can be read. */
export async function readJobLog({ kube, input }: StepContext, job: KubeObject): Promise<string[]> {
  const pods = podsPath(input.namespace);
  const lines: string[] = [];
  try {
    for (const pod of await kube.list(pods, podSelector(job)))
      await kube.lines(`${pods}/${nameOf(pod)}/log`, QUERY, (line) => lines.push(line) > 0, LIMITS);
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
  }
  return lines;
}

/** Lines that begin with "@" are left out. They are data for the step, and can contain the encrypted keyring. */
export async function keepFailedJobLog(ctx: StepContext, job: KubeObject): Promise<void> {
  const snippet = (await readJobLog(ctx, job))
    .filter((line) => /^[^@]/.test(line))
    .map((line) => clean(line, MAX_LINE_LENGTH));
  if (snippet.length > 0) ctx.log(`The log of the failed Job ${nameOf(job)}:`, [{ snippet }], NOTE);
}
