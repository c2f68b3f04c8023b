// Starts a rehearsal on this machine, for the `stage` command.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { own, stackCommandLine } from "../config/commands.ts";
import { PROJECT_ROOT } from "../config/projectRoot.ts";
import { screenLines } from "./stage/progress.ts";
import { INTERRUPTED, Interrupted } from "./terminal.ts";

const ANSWER_MS = 15_000;
const CHECK_MS = 120_000;
const EXECUTABLE = join(PROJECT_ROOT, "package", "cli.cjs");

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

/** Asks the rehearsal what it lacks for this stack. Returns undefined if it names nothing, or gives no answer in time. */
export function rehearsalObstacle(stack: string, executable: string = EXECUTABLE): string[] | undefined {
  const args = [executable, "rehearse", "--like", stack, "--check"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: CHECK_MS });
  if (status === 0 || status === null) return undefined;
  return [
    ...screenLines(stderr.trim()),
    "To rehearse first, answer n below. This command takes the rehearsal's options:",
    `  ${stackCommandLine(own("rehearse"), stack)}`,
  ];
}

/**
 * Runs `rehearse --like STACK` on this terminal. The rehearsal limits its own waits.
 * @returns true if it has passed
 * @throws Interrupted after Ctrl-C, once the rehearsal has cleaned up
 */
export async function rehearseLike(stack: string, executable: string = EXECUTABLE): Promise<boolean> {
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
