import assert from "node:assert/strict";
import * as fc from "fast-check";
import { StateReader } from "../../../../components/openbao/snapshot/snapshotEntries.ts";

const varint = (n: number): number[] => (n < 128 ? [n] : [(n % 128) | 128, ...varint(Math.floor(n / 128))]);
const sized = (bytes: Buffer) => Buffer.concat([Buffer.from(varint(bytes.length)), bytes]);
const entry = (key: string, bytes: number) =>
  sized(
    Buffer.concat([
      Buffer.of(0x0a),
      sized(Buffer.from(key)),
      Buffer.of(0x12),
      sized(Buffer.alloc(bytes, 0x0a)),
    ]),
  );

function read(state: Buffer, piece: number) {
  const reader = new StateReader();
  const keys: string[] = [];
  for (let at = 0; at < state.length; at += piece)
    for (const { key } of reader.write(state.subarray(at, at + piece))) keys.push(key.toString());
  reader.end();
  return { keys };
}

describe("the reader of the storage entries in a snapshot's state", () => {
  it("finds the same entry names however the stream is split into chunks", async () => {
    const key = fc.string({ unit: "grapheme", minLength: 1, maxLength: 200, size: "max" });
    const entries = fc.array(fc.tuple(key, fc.nat(20_000)), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(entries, fc.integer({ min: 1, max: 300 }), (all, piece) => {
        const state = Buffer.concat(all.map(([name, bytes]) => entry(name, bytes)));
        assert.deepEqual(
          read(state, piece).keys,
          all.map(([name]) => name),
        );
      }),
      { seed: 51, numRuns: 60 },
    );
  });

  it("refuses a state that is truncated, empty or in another format (hazard F28)", () => {
    const state = entry("core/keyring", 40);
    for (const wrong of [
      state.subarray(0, 5),
      state.subarray(0, -1),
      Buffer.alloc(0),
      Buffer.from([3, 0x12, 1, 0]),
    ])
      assert.throws(() => read(wrong, 7), { hazard: "F28" });
  });
});
