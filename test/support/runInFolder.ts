/** Runs a command of the program in a folder, and returns its exit code and its output as one line. */
export async function runInFolder(folder: string, command: () => Promise<number>) {
  const { stdout, stderr } = process;
  const before = [stdout.write, stderr.write, process.cwd()] as const;
  let screen = "";
  stdout.write = stderr.write = (text: unknown) => Boolean((screen += String(text)));
  process.chdir(folder);
  try {
    return { code: await command(), screen: screen.replace(/\s+/g, " ") };
  } finally {
    [stdout.write, stderr.write] = before;
    process.chdir(before[2]);
  }
}
