import { KubeError } from "../../cluster/kubeClient.ts";
import { isBusy, OpenBaoUnreachable } from "../../openbao/openBaoClient.ts";
import { RateLimited } from "../../openbao/quota/rateLimited.ts";
import { setReadTimeout } from "../../cluster/link/retryAfter.ts";
import { clean } from "../../text/text.ts";

/** A value that was read from the cluster or another source, or the reason why it could not be read. */
export type Observed<T> =
  | { readonly known: true; readonly value: T }
  | { readonly known: false; readonly why: string; readonly failure?: ReadFailure };

/** Why a read failed. A timeout, a missing permission and a rate limit quota each have their own remedy. */
export type ReadFailure = "timeout" | "forbidden" | "rate-limited" | "other";

export function known<T>(value: T): Observed<T> {
  return { known: true, value };
}

export function notKnown(why: string, failure: ReadFailure = "other"): Observed<never> {
  return { known: false, why: clean(why, 300), ...(failure !== "other" && { failure }) };
}

/**
 * Runs one read with a timeout, and returns its value or the reason for its failure. Never throws. The reason
 * never quotes the content of a response.
 */
export async function observe<T>(
  what: string,
  timeoutMs: number,
  look: () => Promise<T>,
): Promise<Observed<T>> {
  let cancel: (() => void) | undefined;
  const late = new Promise<Observed<T>>((resolve) => {
    cancel = setReadTimeout(
      () => resolve(notKnown(`${what}: no answer within ${timeoutMs} ms`, "timeout")),
      timeoutMs,
    );
  });
  const seen = (async () => known(await look()))().catch((error: unknown) =>
    notKnown(describeFailure(what, error), failureOf(error)),
  );
  try {
    return await Promise.race([seen, late]);
  } finally {
    cancel?.();
  }
}

/** Transforms an observed value with `view`. If `view` throws, the result is marked as unknown. */
export async function mapObserved<T, U>(
  part: Observed<T> | Promise<Observed<T>>,
  what: string,
  view: (value: T) => U | Promise<U>,
): Promise<Observed<U>> {
  try {
    const seen = await part;
    return seen.known ? known(await view(seen.value)) : seen;
  } catch (error) {
    return notKnown(describeFailure(what, error));
  }
}

/** Returns the observed value, or `fallback` if it could not be read. */
export function valueOr<T, F>(observed: Observed<T>, fallback: F): T | F {
  return observed.known ? observed.value : fallback;
}

export function deepFreeze<T>(value: T): T {
  if (typeof value === "object" && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const part of Object.values(value)) deepFreeze(part);
  }
  return value;
}

function failureOf(error: unknown): ReadFailure {
  if (error instanceof OpenBaoUnreachable && isBusy(error)) return "timeout";
  if (error instanceof RateLimited) return "rate-limited";
  return error instanceof KubeError && error.status === 403 ? "forbidden" : "other";
}

function describeFailure(what: string, error: unknown): string {
  // A JSON parser's message quotes the text it failed on, which may be a Secret: only our own errors are repeated.
  if (error instanceof KubeError || error instanceof OpenBaoUnreachable || error instanceof RateLimited)
    return error.message;
  return `${what}: the answer could not be read (${error instanceof Error ? error.name : typeof error})`;
}
