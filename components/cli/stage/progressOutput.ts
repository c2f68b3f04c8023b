import { createLogUpdate } from "log-update";
import type { ProgressOutput } from "./progress.ts";

/** How often a long step reports its progress if the output is not a terminal, as in CI. */
const LOG_PROGRESS_MS = 30_000;

/**
 * Writes progress to a stream. On a terminal, the running step's line is updated in place. Otherwise that
 * line is repeated whenever the step has been silent for long.
 */
export function createProgressOutput(stream: NodeJS.WriteStream): ProgressOutput {
  const write = (text: string) => void stream.write(`${text}\n`);
  if (stream.isTTY) {
    const live = createLogUpdate(stream, { showCursor: true });
    return {
      line: (text) => (live.clear(), write(text)),
      showRunningStep: (text) =>
        text === undefined
          ? live.clear()
          : live(text.replace(/.+/g, (line) => line.slice(0, stream.columns - 1))),
    };
  }
  let written = performance.now();
  const line = (text: string) => ((written = performance.now()), write(text));
  return {
    line,
    showRunningStep(text) {
      if (text === undefined) written = performance.now();
      else if (performance.now() - written > LOG_PROGRESS_MS) line(text);
    },
  };
}
