// Tells a run that a server's post-unseal setup fails. Only the log shows that: the server answers like any standby, or
// like any sealed server.
import { nameOf } from "../cluster/fields.ts";
import { Refused, type ServerAccess, type StepContext } from "../run/step.ts";
import {
  adviseOnSetups,
  failedSetupIn,
  SETUP_LOG_LINES,
  SETUP_LOG_SECONDS,
  type SetupAdvice,
} from "./failedSetup.ts";
import { readServerLog, serverPods } from "./serverPods.ts";

const POLL_MS = 5000;

/** The cause that each step has shown last. Waits can be nested, or run side by side. */
const shown = new WeakMap<StepContext, string>();

/**
 * Reads which servers have failed their setup in the last `seconds`. A log that cannot be read shows no failure, so this
 * never replaces the caller's own error.
 */
export async function readFailedSetups(
  ctx: ServerAccess,
  seconds = SETUP_LOG_SECONDS,
): Promise<SetupAdvice | undefined> {
  const query = { sinceSeconds: String(Math.ceil(seconds)), tailLines: SETUP_LOG_LINES };
  const pods = (await serverPods(ctx).catch(() => [])).map(nameOf);
  const logs = await Promise.all(pods.map((pod) => readServerLog(ctx, pod, query).catch(() => "")));
  const setups = pods.flatMap((pod, at) => {
    const setup = failedSetupIn(logs[at]!);
    return setup === undefined ? [] : [[pod, setup] as const];
  });
  return adviseOnSetups(new Map(setups));
}

/**
 * Runs a wait for an active server, and shows the cause and its remedy as soon as a setup fails. The wait goes on, so the
 * run continues when the user has removed the cause.
 */
export async function watchingSetup<T>(ctx: StepContext, wait: () => Promise<T>): Promise<T> {
  const started = performance.now();
  let isWaiting = true;
  const check = async (): Promise<void> => {
    const seconds = Math.min(SETUP_LOG_SECONDS, (performance.now() - started) / 1000);
    const found = await readFailedSetups(ctx, seconds);
    if (found === undefined || !isWaiting || shown.get(ctx) === found.cause) return;
    shown.set(ctx, found.cause);
    ctx.log(`${found.cause}. This run keeps waiting, so use another terminal.`, [
      ...found.evidence,
      ...found.remedy,
    ]);
  };
  const timer = setInterval(() => void check(), POLL_MS);
  try {
    return await wait();
  } finally {
    isWaiting = false;
    clearInterval(timer);
  }
}

/**
 * Call this after a step-down. A server that fails to take over passes the leadership on, so the election's result does
 * not show the failure.
 * @param electionSeconds how long ago the leader was asked to step down
 * @throws Refused if a server has failed its setup since then (F70)
 */
export async function refuseFailedTakeover(
  ctx: StepContext,
  leader: string,
  electionSeconds: number,
): Promise<void> {
  const found = await readFailedSetups(ctx, electionSeconds + 1);
  if (found === undefined) return;
  throw new Refused(
    `${found.cause}. That showed when the leader stepped down. ${leader} is the active node now`,
    "F70",
    [
      ...found.evidence,
      ...found.remedy,
      "The next run restarts servers. So before you continue, make sure that the cure also holds in a new pod, and for the servers that have not led yet.",
    ],
  );
}
