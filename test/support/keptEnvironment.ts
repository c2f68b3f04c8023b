/** Restores these environment variables after each test of the enclosing suite. */
export function keepEnvironment(...names: readonly string[]): void {
  let before: NodeJS.ProcessEnv = {};
  beforeEach(() => void (before = { ...process.env }));
  afterEach(() => {
    for (const name of names) {
      if (before[name] === undefined) delete process.env[name];
      else process.env[name] = before[name];
    }
  });
}
