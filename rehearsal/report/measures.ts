import type { StageRun } from "../pulumi/runStages.ts";

/** A measured duration and its goal. A busy machine may miss the goal, which is not an error. */
interface Measure {
  readonly what: string;
  readonly aim: string;
  readonly seen: string;
}

/**
 * Returns how long the preflight checks, the previews and any rollback took. These durations do not affect
 * whether the rehearsal passes.
 */
export function measuresOf(
  stages: readonly Pick<StageRun, "name" | "previewSeconds" | "lookSeconds" | "upSeconds">[],
): Measure[] {
  const rollback = stages.find(({ name }) => name === "rollback");
  const longest = (seconds: readonly number[]) => {
    const known = seconds.filter((one) => !Number.isNaN(one));
    return known.length === 0 ? "not measured" : `${Math.max(...known).toFixed(1)} s`;
  };
  return [
    {
      what: "longest preview of a stage",
      aim: "10 s",
      seen: longest(stages.map((stage) => stage.previewSeconds)),
    },
    {
      what: "longest time for the gate to read the cluster",
      aim: "5 s",
      seen: longest(stages.map((stage) => stage.lookSeconds)),
    },
    ...(rollback === undefined
      ? []
      : [
          {
            what: "rollback, the whole pulumi up",
            aim: "60 s plus the server's start",
            seen: `${rollback.upSeconds.toFixed(1)} s`,
          },
        ]),
  ];
}
