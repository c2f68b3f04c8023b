// Estimates from the command of the server's postStart hook how long it sleeps.
import { at, listAt, textsAt } from "./fields";

/** An estimate of how long the server's postStart hook can sleep, derived from the hook's command. */
export interface HookView {
  /** The longest total sleep in seconds. It is absent if the command does not reveal it. */
  readonly seconds?: number;
  /** A description of the estimate for messages, such as "24 rounds of 5 s". */
  readonly how: string;
}

/**
 * Estimates how long a container's postStart hook sleeps. Returns undefined if there is no hook, or if it
 * does not sleep.
 */
export function hookView(container: unknown): HookView | undefined {
  const hook = at(container, "lifecycle", "postStart");
  const own = at(hook, "sleep", "seconds");
  if (typeof own === "number") return { seconds: own, how: `sleeps ${own} s` };
  const text = textsAt(hook, "exec", "command").join("\n");
  return listAt(hook, "exec", "command").length === 0 ? undefined : estimateSleep(text);
}

/**
 * Estimates how long a shell command sleeps. It understands consecutive sleeps, and a single loop with a
 * fixed number of iterations.
 */
function estimateSleep(text: string): HookView | undefined {
  const pauses = [...text.matchAll(/\bsleep\s+"?(\d+(?:\.\d+)?)(s|m)?\b/g)].map(
    (match) => Number(match[1]) * (match[2] === "m" ? 60 : 1),
  );
  const pause = pauses.reduce((sum, one) => sum + one, 0);
  if (pause === 0) return /\bsleep\b/.test(text) ? { how: "sleeps for an unknown time" } : undefined;
  const loops = text.match(/\b(?:while|until|for)\b/g)?.length ?? 0;
  if (loops === 0) return { seconds: pause, how: `sleeps ${pause} s` };
  const rounds = loopIterations(text);
  return loops === 1 && rounds !== undefined
    ? { seconds: rounds * pause, how: `${rounds} rounds of ${pause} s` }
    : { how: `sleeps ${pause} s in each round of a loop whose length is not known` };
}

/**
 * Returns the number of iterations of a shell loop that uses "-lt 24", "-le 24", "$(seq 24)", "{1..24}" or
 * "seq 1 24".
 */
function loopIterations(text: string): number | undefined {
  const counted = /-l[te]\s+"?(\d+)|\bseq\s+(?:1\s+)?(\d+)|\{1\.\.(\d+)\}/.exec(text);
  const found = counted?.[1] ?? counted?.[2] ?? counted?.[3];
  return found === undefined ? undefined : Number(found);
}
