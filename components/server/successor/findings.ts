import type { RemedyPart } from "../../config/remedy.ts";

/** A reason why a server's next pod would not start. */
export interface StartProblem {
  readonly why: string;
  readonly remedy: readonly RemedyPart[];
}

/** What one part of the proof has found out about a server's next pod. */
export interface Findings {
  readonly problems: readonly StartProblem[];
  /** What could not be proven, each as a clause that begins with "that". */
  readonly unproven: readonly string[];
}

export const PROVEN: Findings = { problems: [], unproven: [] };

export function problem(why: string, ...remedy: RemedyPart[]): Findings {
  return { problems: [{ why, remedy }], unproven: [] };
}

export function unproven(clause: string): Findings {
  return { problems: [], unproven: [clause] };
}

/** Joins findings. What concerns several pods or containers in the same way appears once. */
export function combine(all: readonly Findings[]): Findings {
  return {
    problems: distinct(all.flatMap((one) => one.problems)),
    unproven: distinct(all.flatMap((one) => one.unproven)),
  };
}

/** Describes several problems as one, with every remedy. */
export function summarize(problems: readonly StartProblem[]): StartProblem {
  return {
    why: problems.map(({ why }) => why).join("; "),
    remedy: distinct(problems.map(({ remedy }) => remedy)).flat(),
  };
}

function distinct<T>(items: readonly T[]): T[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
