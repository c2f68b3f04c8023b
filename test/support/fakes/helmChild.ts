import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";

/**
 * Returns a stand-in for the child process `helm`, for tests that would start hundreds.
 * @param run gets the standard input, and prints the standard output. If it throws, the exit code is 1.
 */
export function helmChild(run: (input: string, print: (output: string) => void) => unknown) {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const child = Object.assign(new EventEmitter(), { stdin, stdout, stderr, kill: () => undefined });
  const exit = (code: number) => () => ["exit", "close"].map((event) => child.emit(event, code));
  text(stdin)
    .then((input) => run(input, (output) => stdout.emit("data", Buffer.from(output))))
    .then(exit(0), exit(1));
  return child;
}
