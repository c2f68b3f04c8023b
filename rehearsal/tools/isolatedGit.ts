// A rehearsal commits to a scratch repository. The user's Git settings are meant for the user's repositories: signing, hooks
// or an ignore file would fail the rehearsal. A real migration does use them.

/** Git reads these two files from ~/.config/git even when it reads no config file. */
const DEFAULT_FILES = ["core.excludesFile", "core.attributesFile"];

/** Returns `env` changed so that Git uses none of the user's or the system's configuration, and none of its variables. */
export function isolatedGitEnv(env: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const others = Object.entries(env).filter(([name]) => !name.startsWith("GIT_") && name !== "EMAIL");
  const overrides = DEFAULT_FILES.flatMap((key, index): [string, string][] => [
    [`GIT_CONFIG_KEY_${index}`, key],
    [`GIT_CONFIG_VALUE_${index}`, "/dev/null"],
  ]);
  return {
    ...Object.fromEntries([...others, ...overrides]),
    GIT_CONFIG_COUNT: String(DEFAULT_FILES.length),
    GIT_CONFIG_GLOBAL: "/dev/null",
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_ATTR_NOSYSTEM: "1",
  };
}

/** Runs code of the migration program in this process. That code starts Git with this process's environment. */
export async function withIsolatedGit<T>(work: () => Promise<T>): Promise<T> {
  const original = { ...process.env };
  replaceEnv(isolatedGitEnv());
  try {
    return await work();
  } finally {
    replaceEnv(original);
  }
}

export function replaceEnv(env: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
  Object.assign(process.env, env);
}
