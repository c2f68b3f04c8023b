// Reads what util-linux's `script --log-out OUT --log-timing TIMING` has written.

/** The width of the terminal that a recording must have been made in. */
export const COLUMNS = 80;

/** What the terminal received in one read. */
export interface Chunk {
  /** The time since the recording began. */
  readonly seconds: number;
  readonly bytes: Buffer;
}

/**
 * Splits the output into the chunks that the timing file lists, in its classic or its advanced format.
 * @param from the result begins at the last occurrence of this text
 * @throws Error if the files do not belong together, or the output lacks `from`
 */
export function readChunks(output: Buffer, timing: string, from?: string): Chunk[] {
  const headerEnd = output.indexOf("\n") + 1;
  const header = output.toString("utf8", 0, headerEnd);
  if (!header.startsWith("Script started")) throw new Error("The output file was not written by script.");
  // The header has no size if script itself did not run in a terminal.
  const columns = Number(/\bCOLUMNS="(\d+)"/.exec(header)?.[1] ?? COLUMNS);
  if (columns !== COLUMNS)
    throw new Error(`The recorded terminal has ${columns} columns, but ${COLUMNS} are needed.`);
  const start = from === undefined ? headerEnd : output.lastIndexOf(from);
  if (start < headerEnd) throw new Error(`The recording does not contain "${from}".`);

  const chunks: Chunk[] = [];
  let seconds = 0;
  let offset = headerEnd;
  for (const line of timing.split("\n").filter(Boolean)) {
    const [, stream = "O", delay, rest = ""] = /^(?:([HIOS]) )?(\d+\.\d+) (.+)$/.exec(line) ?? [];
    if (delay === undefined || (stream === "O" && !/^\d+$/.test(rest)))
      throw new Error(`The timing file has a line that script does not write: ${line}`);
    seconds += Number(delay);
    if (stream !== "O") continue;
    const end = offset + Number(rest);
    if (end > output.length) throw new Error("The output file is shorter than the timing file says.");
    if (end > start) chunks.push({ seconds, bytes: output.subarray(Math.max(offset, start), end) });
    offset = end;
  }
  if (chunks.length === 0) throw new Error("The timing file lists no output to show.");
  return chunks;
}

/** Makes the paths below a folder relative. A path that two chunks share stays, and `renderSvg` refuses it. */
export function hideFolder(chunks: readonly Chunk[], folder: string): Chunk[] {
  // Latin-1 keeps the bytes of a character that two chunks share.
  const prefix = Buffer.from(folder.replace(/\/?$/, "/")).toString("latin1");
  return chunks.map(({ seconds, bytes }) => ({
    seconds,
    bytes: Buffer.from(bytes.toString("latin1").replaceAll(prefix, ""), "latin1"),
  }));
}
