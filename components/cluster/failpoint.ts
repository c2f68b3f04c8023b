import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";

/**
 * Environment variable of fault tests, never set otherwise: what goes wrong at which mutating call of a step, as
 * `STEP:CALL:WHEN:WHAT`, such as `carry:2:after:kill`.
 */
export const FAILPOINT = "OPENBAO_MIGRATION_FAILPOINT";
/** Environment variable of fault tests: file that gets a line for each mutating call, to choose failpoints from. */
export const RECORD_CALLS = "OPENBAO_MIGRATION_RECORD_CALLS";
/** Environment variable of fault tests: file that a step writes when it reached its failpoint. */
export const REACHED = "OPENBAO_MIGRATION_FAILPOINT_REACHED";

const WHEN = ["before", "after"] as const;
/** kill: the step dies. hold: it stops until the test kills the whole run. lost: no reply comes. 429, 500: the answer's status. */
export const WHAT = ["kill", "hold", "lost", "429", "500"] as const;

export interface Failpoint {
  readonly step: string;
  /** Number of the mutating call in the step, from 1. */
  readonly call: number;
  readonly when: (typeof WHEN)[number];
  readonly what: (typeof WHAT)[number];
}

/** @throws Error that shows the wanted form. */
export function parseFailpoint(text: string): Failpoint {
  const [step = "", call = "", when = "", what = ""] = text.split(":");
  const known = (list: readonly string[], one: string) => list.includes(one);
  if (!/^[-a-z0-9]+$/.test(step) || !/^[1-9]\d*$/.test(call) || !known(WHEN, when) || !known(WHAT, what)) {
    throw new Error(
      `${FAILPOINT}: found ${JSON.stringify(text)}, expected STEP:CALL:${WHEN.join("|")}:${WHAT.join("|")}`,
    );
  }
  return { step, call: Number(call), when, what } as Failpoint;
}

/** Instead of one failpoint: the step dies once before and once after each of its calls. The file REACHED lists where it did. */
export const EVERY_CALL = "every-call";

interface Armed {
  readonly step: string;
  readonly failpoint?: Failpoint | typeof EVERY_CALL;
  /** Calls so far, and those of each label. */
  calls: number;
  readonly labels: Map<string, number>;
}

let armed: Armed | undefined;

/** Begins to count the calls of `step` in this process. Without the variables nothing is counted, and nothing fails. */
export function armFailpoint(step: string, env: NodeJS.ProcessEnv = process.env): void {
  const text = env[FAILPOINT];
  const failpoint = text === undefined || text === EVERY_CALL ? text : parseFailpoint(text);
  const here = failpoint === EVERY_CALL || failpoint?.step === step;
  armed =
    here || env[RECORD_CALLS] !== undefined
      ? { step, calls: 0, labels: new Map(), ...(here && { failpoint }) }
      : undefined;
}

/**
 * Does one mutating call, or lets it fail as the armed failpoint says. Every call by which a step changes the cluster,
 * OpenBao, a Git checkout or its remote, a node's config or a file that a later run meets goes through here.
 * @param label method and path, or the program and its arguments; no body
 * @param failure the caller's own kind of error for a call that gets no reply or is refused
 */
export async function mutating<T>(
  label: string,
  send: () => Promise<T> | T,
  failure: (message: string, what: Failpoint["what"]) => Error = (message) => new Error(message),
): Promise<T> {
  // The Lease is renewed by a timer: counted, it would change the numbers from run to run.
  if (armed === undefined || label.includes("/leases")) return await send();
  const { step, labels, failpoint } = armed;
  const call = ++armed.calls;
  // The last snapshot has another name in each run, and so has the pod of the carry.
  const steady = label.replace(/(\.final-[-\w]+|(?<=\/pods\/openbao-raft-carry)-\w+)$/, "-*");
  const times = (labels.get(steady) ?? 0) + 1;
  labels.set(steady, times);
  const record = process.env[RECORD_CALLS];
  if (record !== undefined) appendFileSync(record, `${step} ${call} ${label}\n`, { mode: 0o600 });
  const pass = (when: Failpoint["when"]): void => {
    const what = whatHappens(failpoint, call, `${step} ${steady} ${times} ${when}`, when);
    if (what === undefined) return;
    if (what === "kill") process.kill(process.pid, "SIGKILL");
    if (what === "hold") process.kill(process.pid, "SIGSTOP");
    throw failure(`${label}: failpoint ${what}`, what);
  };
  pass("before");
  const answer = await send();
  pass("after");
  return answer;
}

/** Writes the failpoint into the file REACHED before it takes effect. */
function whatHappens(
  failpoint: Armed["failpoint"],
  call: number,
  place: string,
  when: Failpoint["when"],
): Failpoint["what"] | undefined {
  const reached = process.env[REACHED];
  if (failpoint === EVERY_CALL) {
    if (reached === undefined) throw new Error(`${FAILPOINT}=${EVERY_CALL} needs ${REACHED}`);
    const known = existsSync(reached) ? readFileSync(reached, "utf8").split("\n") : [];
    if (known.includes(place)) return undefined;
    appendFileSync(reached, `${place}\n`, { mode: 0o600 });
    return "kill";
  }
  if (failpoint?.call !== call || failpoint.when !== when) return undefined;
  if (reached !== undefined) writeFileSync(reached, `${place}\n`, { mode: 0o600 });
  return failpoint.what;
}
