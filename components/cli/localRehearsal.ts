// Starts a rehearsal on this machine, for the `stage` command.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot";
import { INTERRUPTED, Interrupted } from "./terminal";

const ANSWER_MS = 15_000;

/** A rehearsal creates its cluster with kind and a running Docker, or builds one as root on Debian. */
export type RehearsalCluster = "kind" | "built";

/** Returns undefined if a rehearsal cannot create a cluster on this machine. */
export function rehearsalCluster(isRoot: boolean = process.getuid?.() === 0): RehearsalCluster | undefined {
  if (works("kind", "version") && works("docker", "info")) return "kind";
  return isRoot && works("apt-get", "--version") && works("go", "version") ? "built" : undefined;
}

function works(program: string, argument: string): boolean {
  return spawnSync(program, [argument], { stdio: "ignore", timeout: ANSWER_MS }).status === 0;
}

/**
 * Runs `rehearse --like STACK` on this terminal. The rehearsal limits its own waits.
 * @returns true if it has passed
 * @throws Interrupted after Ctrl-C, once the rehearsal has cleaned up
 */
export async function rehearseLike(
  stack: string,
  executable: string = join(PROJECT_ROOT, "package", "cli.cjs"),
): Promise<boolean> {
  const child = spawn(process.execPath, [executable, "rehearse", "--like", stack], { stdio: "inherit" });
  let isInterrupted = false;
  const interrupt = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    // The terminal sends Ctrl-C to the rehearsal, too, and a second signal would cut its cleanup short.
    if (signal !== "SIGINT") child.kill(signal);
  };
  process.on("SIGINT", interrupt).on("SIGTERM", interrupt);
  try {
    const [code] = (await once(child, "close")) as [number | null];
    if (isInterrupted || code === INTERRUPTED)
      throw new Interrupted("The rehearsal was interrupted, and has not changed your server.");
    return code === 0;
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
}
