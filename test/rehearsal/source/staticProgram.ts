import { writeFileSync } from "node:fs";

/** Writes a static x86-64 Linux program that prints `text` and exits. */
export function writeStaticProgram(path: string, text: string): void {
  const [codeAt, textAt] = [120, 160];
  const size = textAt + Buffer.byteLength(text);
  const program = Buffer.alloc(size);
  // This is the ELF header, which is followed by one program header.
  program.write("7f454c46020101", "hex");
  program.writeUInt16LE(2, 16);
  program.writeUInt16LE(62, 18);
  program.writeUInt32LE(1, 20);
  program.writeBigUInt64LE(BigInt(0x400000 + codeAt), 24);
  program.writeBigUInt64LE(64n, 32);
  for (const [at, value] of [64, 56, 1].entries()) program.writeUInt16LE(value, 52 + 2 * at);
  // The only segment contains the whole file, and is readable and executable.
  program.writeUInt32LE(1, 64);
  program.writeUInt32LE(5, 68);
  for (const at of [80, 88]) program.writeBigUInt64LE(0x400000n, at);
  for (const at of [96, 104]) program.writeBigUInt64LE(BigInt(size), at);
  program.writeBigUInt64LE(0x1000n, 112);
  // write(1, text, length); exit(0)
  const word = (value: number) => {
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32LE(value);
    return bytes.toString("hex");
  };
  const write = `b801000000bf01000000be${word(0x400000 + textAt)}ba${word(Buffer.byteLength(text))}0f05`;
  program.write(`${write}b83c00000031ff0f05`, codeAt, "hex");
  program.write(text, textAt);
  writeFileSync(path, program, { mode: 0o755 });
}
