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

/** The seconds by which a postStart hook delays the clients of a server that is unsealed as soon as it answers. */
export type HookDelay = number | "unknown";

/** A longer script is not parsed. */
const LONGEST_SCRIPT = 20_000;
const SHELL = /(?:^|\/)(?:ba|a|da)?sh$/;
/** A command that runs code which is not in the hook's own text, or that runs in the background. */
const HIDDEN_WORK =
  /\.sh\b|\b(?:eval|source|(?:ba|a|da)?sh|python3?)\s|(?:^|[;&|(]|\b(?:then|do|exec))[ \t]*\.{0,2}\/|(?:^|[;&|])[ \t]*\.\s|(?<![&>])&(?![&>])|\(\)/m;
const SLEEP = /\bsleep\b(?:[ \t]+"?(\d*\.?\d+)(s|m)?"?(?=[ \t]*(?:[;&|)#]|$)))?/gm;
const LOOP = /\b(?:while|until|for)\b[\s\S]*?\bdone\b/g;
const POLL = /\b(?:bao|vault|curl|wget|nc)\b/;

/**
 * Estimates by how long a container's postStart hook prolongs an outage. The kubelet reports the pod's
 * address only after the hook has ended, so until then no Service leads to the server. Each sleep counts once,
 * also in a loop that polls the server: the first poll comes before the server listens, and the second finds
 * it unsealed. The result is "unknown" for every hook that is not a plain shell script of that kind.
 */
export function hookDelay(container: unknown): HookDelay {
  const hook = at(container, "lifecycle", "postStart");
  if (hook === undefined) return 0;
  const own = at(hook, "sleep", "seconds");
  if (typeof own === "number") return own;
  const script = scriptOf(textsAt(hook, "exec", "command"));
  if (script === undefined || HIDDEN_WORK.test(script)) return "unknown";
  if (script.match(LOOP)?.some(mayRepeatSleep) === true) return "unknown";
  const pauses = [...script.matchAll(SLEEP)].map(([, time, unit]) => Number(time) * (unit === "m" ? 60 : 1));
  const seconds = pauses.reduce((sum, one) => sum + one, 0);
  return Number.isFinite(seconds) ? seconds : "unknown";
}

/** Returns the shell script of a hook's command without its comment lines, if the command contains it. */
function scriptOf([program = "", ...args]: readonly string[]): string | undefined {
  if (/(?:^|\/)sleep$/.test(program)) return ["sleep", ...args].join(" ");
  const [flags = "", script] = args;
  if (!SHELL.test(program) || !/^-[a-z]*c$/.test(flags) || script === undefined) return undefined;
  return script.length > LONGEST_SCRIPT ? undefined : script.replace(/^[ \t]*#.*$/gm, "");
}

/** Returns true if a loop sleeps, and is not known to end as soon as the server answers. */
function mayRepeatSleep(loop: string): boolean {
  if (!/\bsleep\b/.test(loop)) return false;
  const [head = ""] = loop.split(/\bdo\b/);
  if (!head.startsWith("for") && POLL.test(head)) return false;
  return !(POLL.test(loop) && /\b(?:break|exit)\b/.test(loop));
}
