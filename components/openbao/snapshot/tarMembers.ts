import { Writable } from "node:stream";

const BLOCK = 512;
/**
 * The size limit for one file in the archive: 1 TiB, which is enough for the snapshot of the largest store.
 */
const MAX_MEMBER_BYTES = 2 ** 40;

/** Thrown when a tar archive is invalid or truncated. */
export class TarProblem extends Error {
  override readonly name = "TarFault";
}

export interface TarMember {
  readonly name: string;
  readonly bytes: number;
  /** The modification time in seconds since 1970, by the clock of the machine that wrote the archive. */
  readonly modified: number;
}

export interface TarVisitor {
  /** Called once for each file in the archive, before its content. May throw. */
  member(member: TarMember): void;
  /** Called for each piece of the member's content, in order. */
  content(piece: Buffer): void;
}

/**
 * A strict, streaming tar reader that buffers at most two blocks. It accepts only plain files, because a
 * snapshot never contains links, directories, or extended headers other than the size of a large file (hazard
 * F28). The package tar-stream is not used because it accepts all of those, and also accepts a missing
 * end-of-archive marker or data after it.
 */
export class TarReader {
  private header = Buffer.alloc(0);
  private content = 0;
  private padding = 0;
  private zeroBlocks = 0;
  /**
   * The text of the PAX extended header that precedes the next file. Go's tar writer uses one for sizes of 8
   * GiB and more.
   */
  private extension: string | undefined;
  private inExtension = false;
  private readonly visitor: TarVisitor;

  constructor(visitor: TarVisitor) {
    this.visitor = visitor;
  }

  /** Returns a stream that passes the archive to this reader, and fails with the reader's first error. */
  sink(): Writable {
    return new Writable({
      write: (piece: Buffer, _encoding, done) => {
        try {
          this.write(piece);
          done();
        } catch (error) {
          done(error as Error);
        }
      },
    });
  }

  /** @throws TarProblem */
  private write(piece: Buffer): void {
    let rest = piece;
    while (rest.length > 0) {
      if (this.content > 0) {
        const part = rest.subarray(0, this.content);
        if (this.inExtension) this.extension += part.toString("latin1");
        else this.visitor.content(part);
        this.content -= part.length;
        rest = rest.subarray(part.length);
      } else if (this.padding > 0) {
        const part = Math.min(this.padding, rest.length);
        this.padding -= part;
        rest = rest.subarray(part);
      } else {
        const part = rest.subarray(0, BLOCK - this.header.length);
        this.header = Buffer.concat([this.header, part]);
        rest = rest.subarray(part.length);
        if (this.header.length === BLOCK) this.block();
      }
    }
  }

  /** @throws TarProblem when the tar ended too early. */
  end(): void {
    if (this.content > 0 || this.padding > 0 || this.header.length > 0)
      throw new TarProblem("the archive ends in the middle of a file");
    if (this.zeroBlocks < 2) throw new TarProblem("the archive has no end-of-archive marker");
  }

  private block(): void {
    const header = this.header;
    this.header = Buffer.alloc(0);
    if (header.every((byte) => byte === 0)) {
      if (this.extension !== undefined) throw new TarProblem("the archive ends in the middle of a file");
      this.zeroBlocks++;
      return;
    }
    if (this.zeroBlocks > 0) throw new TarProblem("the archive has data after its end-of-archive marker");
    const sum = header.reduce((all, byte, at) => all + (at >= 148 && at < 156 ? 32 : byte), 0);
    if (sum !== octal(header, 148, 8)) throw new TarProblem("a tar header has a wrong checksum");
    const type = String.fromCharCode(header[156]!);
    const headerSize = octal(header, 124, 12);
    this.inExtension = type === "x" && this.extension === undefined && headerSize <= BLOCK;
    if ((type !== "0" && type !== "\0" && !this.inExtension) || text(header, 345, 155) !== "") {
      throw new TarProblem("the archive contains something other than plain files");
    }
    const bytes = this.extension === undefined ? headerSize : sizeIn(this.extension);
    if (bytes > MAX_MEMBER_BYTES) throw new TarProblem("a file in the archive is larger than 1 TiB");
    this.extension = this.inExtension ? "" : undefined;
    if (!this.inExtension)
      this.visitor.member({ name: text(header, 0, 100), bytes, modified: octal(header, 136, 12) });
    this.content = bytes;
    this.padding = (BLOCK - (bytes % BLOCK)) % BLOCK;
  }
}

/**
 * Returns the size in a PAX extended header that consists of the single record "LENGTH size=BYTES".
 * @throws TarProblem for any other extended header
 */
function sizeIn(extension: string): number {
  const [record, length, bytes] = /^(\d+) size=(\d+)\n$/.exec(extension) ?? [];
  if (record === undefined || Number(length) !== record.length)
    throw new TarProblem("the archive contains something other than plain files");
  return Number(bytes);
}

function text(header: Buffer, at: number, length: number): string {
  const field = header.subarray(at, at + length);
  const end = field.indexOf(0);
  return field.subarray(0, end < 0 ? length : end).toString("latin1");
}

function octal(header: Buffer, at: number, length: number): number {
  const digits = text(header, at, length).trim();
  // GNU tar encodes sizes over 8 GiB in base 256, and marks them by setting the first bit.
  if ((header[at]! & 0x80) !== 0) {
    let value = header[at]! & 0x7f;
    for (let i = at + 1; i < at + length; i++) value = value * 256 + header[i]!;
    if (!Number.isSafeInteger(value)) throw new TarProblem("a tar header has an impossible number");
    return value;
  }
  if (!/^[0-7]+$/.test(digits)) throw new TarProblem("a tar header has an invalid numeric field");
  return parseInt(digits, 8);
}
