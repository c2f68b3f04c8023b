// Replays a recording in a terminal emulator, and keeps the screens that are worth showing.
import xterm, { type Terminal, type IBufferLine } from "@xterm/headless";
import { COLUMNS, type Chunk } from "./scriptLog.ts";

export const ROWS = 30;
/** Output that follows within this time belongs to the same screen. */
const BURST_SECONDS = 0.05;
/** A line of progress that is redrawn in place is shown once in this time. */
const PROGRESS_SECONDS = 6;

/** Adjacent characters that look alike. */
export interface Span {
  readonly text: string;
  /** The number of an ANSI colour, from 0 to 7. Bright colours count as their normal ones. */
  readonly colour: number | undefined;
  readonly isBold: boolean;
}

export interface Frame {
  /** The real time since the first output. */
  readonly seconds: number;
  /** All lines, including those that have scrolled off the screen. */
  readonly lines: readonly (readonly Span[])[];
  /** The text of `lines`, without the line breaks that the terminal's width has caused. */
  readonly text: string;
}

export async function replay(chunks: readonly Chunk[]): Promise<Frame[]> {
  const terminal = new xterm.Terminal({
    cols: COLUMNS,
    rows: ROWS,
    scrollback: 10_000,
    allowProposedApi: true,
  });
  const frames: Frame[] = [];
  for (const [index, { seconds, bytes }] of chunks.entries()) {
    await new Promise<void>((resolve) => terminal.write(bytes, resolve));
    if ((chunks[index + 1]?.seconds ?? Infinity) - seconds < BURST_SECONDS) continue;
    frames.push(readScreen(terminal, seconds - chunks[0]!.seconds));
  }
  terminal.dispose();

  let shown: Frame | undefined;
  return frames.filter((frame, index) => {
    const isRedrawn = frame.lines.length === shown?.lines.length && index < frames.length - 1;
    if (frame.text === shown?.text) return false;
    if (isRedrawn && !isQuestion(frame) && frame.seconds - shown!.seconds < PROGRESS_SECONDS) return false;
    shown = frame;
    return true;
  });
}

/** Returns true if the screen ends with one of the program's questions. */
export function isQuestion({ text }: Frame): boolean {
  return /(?:Type yes|\(or Enter\)):$/.test(text);
}

function readScreen({ buffer: { active } }: Terminal, seconds: number): Frame {
  const rows = Array.from({ length: active.length }, (_, row) => active.getLine(row)!);
  const used = rows.slice(0, rows.findLastIndex((row) => row.translateToString().trim() !== "") + 1);
  const text = used.map((row) => (row.isWrapped ? "" : "\n") + row.translateToString(true)).join("");
  return { seconds, lines: used.map(readSpans), text: text.slice(1).trimEnd() };
}

function readSpans(row: IBufferLine): Span[] {
  const spans: Span[] = [];
  for (let column = 0; column < COLUMNS; column++) {
    const cell = row.getCell(column)!;
    if (cell.getWidth() === 0) continue;
    const colour = cell.isFgPalette() && cell.getFgColor() < 16 ? cell.getFgColor() % 8 : undefined;
    const isBold = cell.isBold() !== 0;
    const last = spans.at(-1);
    const before = last?.isBold === isBold && last.colour === colour ? spans.pop()!.text : "";
    spans.push({ text: before + (cell.getChars() || " "), colour, isBold });
  }
  const last = spans.pop()!;
  return last.text.trim() === "" ? spans : [...spans, { ...last, text: last.text.trimEnd() }];
}
