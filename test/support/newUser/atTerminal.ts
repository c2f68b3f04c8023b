import { spawn } from "node:child_process";
import { once } from "node:events";
import xterm, { type Terminal } from "@xterm/headless";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";

const COMMAND_MS = 1_500_000;
const [COLUMNS, ROWS] = [80, 50];

export interface TerminalRun {
  readonly code: number | null;
  /** What stays on the screen. A line that the terminal has wrapped is one line here. */
  readonly text: string;
  /** How many rows of 80 columns that text fills. */
  readonly rows: number;
}

interface Session {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  /** Returns what to type if the line that the cursor is in is a question. */
  answer(line: string): string | undefined;
  /** Is called with the complete lines on the screen, whenever there is new output. */
  onScreen?(lines: readonly string[]): void;
}

/** Runs a shell command at an emulated terminal. */
export async function atTerminal(command: string, session: Session): Promise<TerminalRun> {
  const [script = "", stty] = ["script", "stty"].map((name) => executablesOnPath(name)[0]);
  const sized = `${stty} cols ${COLUMNS} rows ${ROWS}; ${command}`;
  const args = ["--quiet", "--flush", "--return", "--echo", "never", "--command", sized, "/dev/null"];
  const { env, cwd, uid, gid } = session;
  const child = spawn(script, args, {
    env: { ...env, SHELL: "/bin/sh", TERM: "xterm" },
    cwd,
    uid,
    gid,
    timeout: COMMAND_MS,
  });
  const terminal = new xterm.Terminal({
    cols: COLUMNS,
    rows: ROWS,
    scrollback: 10_000,
    allowProposedApi: true,
  });
  let answeredLine = -1;
  child.stdin.on("error", () => undefined);
  child.stdout.on("data", (chunk: Buffer) =>
    terminal.write(chunk, () => {
      const lines = linesOf(terminal);
      session.onScreen?.(lines.slice(0, -1));
      const typed = answeredLine === lines.length ? undefined : session.answer(lines.at(-1) ?? "");
      if (typed === undefined) return;
      answeredLine = lines.length;
      child.stdin.write(`${typed}\r`);
    }),
  );
  const [code] = (await once(child, "close")) as [number | null];
  await new Promise<void>((resolve) => terminal.write("", resolve));
  return { code, text: linesOf(terminal).join("\n"), rows: cursorRow(terminal) };
}

function cursorRow({ buffer: { active } }: Terminal): number {
  return active.baseY + active.cursorY;
}

function linesOf(terminal: Terminal): string[] {
  const lines: string[] = [];
  for (let at = 0; at <= cursorRow(terminal); at++) {
    const row = terminal.buffer.active.getLine(at)!;
    lines.push((row.isWrapped ? (lines.pop() ?? "") : "") + row.translateToString(true));
  }
  return lines;
}
