// Reads the little that this program needs of the protobuf messages in OpenBao's storage and snapshots.

/** The tag of a length-prefixed field with the number 1. */
const FIRST_FIELD_TAG = 0x0a;

/**
 * Returns the start and end of the bytes whose length prefix (a varint) is at `offset`. The end may lie beyond the
 * buffer. Returns undefined if the buffer ends inside the prefix.
 */
export function prefixedRange(buffer: Buffer, offset: number): { start: number; end: number } | undefined {
  let length = 0;
  for (let at = offset; at < buffer.length; at++) {
    length += (buffer[at]! & 0x7f) * 128 ** (at - offset);
    if (buffer[at]! < 0x80) return { start: at + 1, end: at + 1 + length };
  }
  return undefined;
}

/** Returns the bytes of field 1, or undefined if the message does not begin with the whole of that field. */
export function firstField(message: Buffer): Buffer | undefined {
  const field = message[0] === FIRST_FIELD_TAG ? prefixedRange(message, 1) : undefined;
  return field && field.end <= message.length ? message.subarray(field.start, field.end) : undefined;
}
