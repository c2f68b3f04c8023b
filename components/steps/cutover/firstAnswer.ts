import { sealStatusIfUp, type SealStatus } from "../../openbao/openBaoStatus.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";

const START_SECONDS = 10;
/** Clients are waiting, so the server is asked more often than usual. */
const POLL_MS = 100;

interface FirstAnswer {
  readonly status: SealStatus | undefined;
  /** When the last request without an answer was sent, in milliseconds since 1970. */
  readonly silentAt: number | undefined;
}

/**
 * Waits briefly until the new server answers, and returns no status after a timeout, which step roll reports. On a
 * small machine, starting the next step would slow down the server's start. A postStart hook that queries the
 * server before it listens then sleeps for seconds, which lengthens the outage.
 */
export async function waitForFirstAnswer(ctx: StepContext): Promise<FirstAnswer> {
  let silentAt: number | undefined;
  const server = ctx.bao(`${ctx.input.release}-0`);
  const poll = async (): Promise<{ value: SealStatus } | { seen: string }> => {
    const askedAt = Date.now();
    const status = await sealStatusIfUp(server);
    if (status === undefined) silentAt = askedAt;
    return status === undefined ? { seen: "no answer" } : { value: status };
  };
  const seconds = Math.min(START_SECONDS, ctx.input.podTimeoutSeconds);
  const status = await until("the server to answer", seconds, poll, POLL_MS).catch(() => undefined);
  return { status, silentAt };
}
