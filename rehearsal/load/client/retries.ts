// Imitates the default retries and redirects of OpenBao's Go client, which the CSI provider and most
// operators use.
import type { Answer } from "./caller.ts";

const TRIES = 3;
/**
 * The wait before the first retry has a random length between these limits. For the second retry, the limits
 * are doubled.
 */
const [LEAST_PAUSE_MS, MOST_PAUSE_MS] = [1000, 1500];

/**
 * Tries a request up to three times. It follows one redirect, after which it has three tries again.
 * @param attempt makes one try; after a redirect, it receives the new HOST:PORT
 * @param pause waits between tries, and returns false to cancel further tries
 * @returns the last answer
 */
export async function withRetries(
  attempt: (address?: string) => Promise<Answer>,
  pause: (ms: number) => Promise<boolean>,
  address?: string,
): Promise<Answer> {
  for (let tries = 1; ; tries++) {
    const answer = await attempt(address);
    if (answer.redirect !== undefined && address === undefined)
      return withRetries(attempt, pause, answer.redirect);
    const ms = tries * (LEAST_PAUSE_MS + Math.random() * (MOST_PAUSE_MS - LEAST_PAUSE_MS));
    if (tries === TRIES || !isRetryable(answer) || !(await pause(ms))) return answer;
  }
}

function isRetryable({ code, why }: Answer): boolean {
  if (why === "certificate") return false;
  return [0, 412, 429].includes(code) || (code >= 500 && code !== 501);
}
