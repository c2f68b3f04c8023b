/** Runs a command with this process's arguments. Its result is the exit code; an error is printed without its stack. */
export function runCommand(main: (words: string[]) => Promise<number | void>): void {
  main(process.argv.slice(2)).then(
    (code) => (process.exitCode = code ?? 0),
    (error: unknown) => {
      console.error(error instanceof Error ? error.message : String(error));
      process.exitCode = 1;
    },
  );
}
