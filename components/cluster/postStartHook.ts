// Estimates from the command of a postStart hook how long it sleeps, and whether it ends on a follower.
import type { V1Pod } from "@kubernetes/client-node";
import { at, textsAt } from "./fields.ts";
import { lastingContainers, statusOfContainer } from "./serverContainer.ts";

/** Returns the names of the containers whose postStart hook has not begun or has not ended. */
export function unfinishedHooks(pod: V1Pod): string[] {
  return lastingContainers(pod.spec)
    .filter(({ lifecycle }) => lifecycle?.postStart !== undefined)
    .map(({ name }) => name)
    .filter((name) => statusOfContainer(pod, name)?.state?.waiting !== undefined);
}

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
 * @param script the hook's command with the scripts that it runs. @default only the command
 */
export function hookView(container: unknown, script?: string): HookView | undefined {
  const hook = at(container, "lifecycle", "postStart");
  const own = at(hook, "sleep", "seconds");
  if (typeof own === "number") return { seconds: own, how: `sleeps ${own} s` };
  return estimateSleep(script ?? textsAt(hook, "exec", "command").join("\n"));
}

/**
 * Estimates how long a shell command sleeps. It understands consecutive sleeps, and a single loop with a
 * fixed number of iterations.
 */
function estimateSleep(command: string): HookView | undefined {
  if (command.length > LONGEST_SCRIPT) return /\bsleep\b/.test(command) ? UNKNOWN_SLEEP : undefined;
  const text = command.replace(/^[ \t]*#.*$/gm, "");
  if (sumOfSleeps(text) === 0) return /\bsleep\b/.test(text) ? UNKNOWN_SLEEP : undefined;
  const loops = outerLoops(text).filter((loop) => /\bsleep\b/.test(loop));
  const once = sumOfSleeps(loops.reduce((rest, loop) => rest.replace(loop, ""), text));
  if (loops.length === 0) return { seconds: once, how: `sleeps ${once} s` };
  const repeated = loops.join("\n");
  const [pause, rounds] = [sumOfSleeps(repeated), loopIterations(repeated)];
  if (pause === 0) return UNKNOWN_SLEEP;
  const besides = once === 0 ? "" : `, and ${once} s once`;
  return repeated.match(LOOP_EDGE)?.length === 2 && rounds !== undefined
    ? { seconds: rounds * pause + once, how: `${rounds} rounds of ${pause} s${besides}` }
    : { how: `sleeps ${pause} s in each round of a loop whose length is not known${besides}` };
}

const UNKNOWN_SLEEP: HookView = { how: "sleeps for an unknown time" };
/** A keyword that begins or ends a loop, where a command may start. So the text "waiting for" is none. */
const LOOP_EDGE = /(?:^|[;&|({]|\b(?:do|then|else)[ \t]|-c ["'])[ \t]*(while|until|for|done)\b/gm;

function sumOfSleeps(text: string): number {
  const sleeps = [...text.matchAll(/\bsleep\s+"?(\d+(?:\.\d+)?)(s|m)?\b/g)];
  return sleeps.reduce((sum, [, time, unit]) => sum + Number(time) * (unit === "m" ? 60 : 1), 0);
}

/** Returns the text of each loop that is not inside another loop. */
function outerLoops(text: string): string[] {
  const loops: string[] = [];
  const starts: number[] = [];
  for (const { 0: edge, 1: keyword, index } of text.matchAll(LOOP_EDGE)) {
    if (keyword !== "done") starts.push(index);
    else if (starts.length === 1) loops.push(text.slice(starts.pop(), index + edge.length));
    else starts.pop();
  }
  return starts.length === 0 ? loops : [...loops, text.slice(starts[0])];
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
