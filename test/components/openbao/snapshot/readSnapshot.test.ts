import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  assertFresh,
  readSnapshot,
  SnapshotProblem,
} from "../../../../components/openbao/snapshot/readSnapshot.ts";
import { assertKeyDecryptsSnapshot } from "../../../../components/openbao/snapshot/snapshotKey.ts";
import { propertyRuns } from "../../../support/propertyRuns.ts";
import {
  packed,
  SNAPSHOT_KEY,
  snapshotParts,
  TAKEN_AT,
  type SnapshotParts,
} from "../../../support/fixtures/snapshotFile.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { rejection } from "../../../support/refuses.ts";

describe("readSnapshot, which verifies a whole snapshot file (hazard F28),", () => {
  const folder = tempFolder("snapshot");

  function written(bytes: Buffer): string {
    const file = join(folder, "one.snap");
    writeFileSync(file, bytes);
    return file;
  }

  async function refuses(bytes: Buffer, why: RegExp): Promise<void> {
    const error = await rejection(readSnapshot(written(bytes)));
    assert.equal(error instanceof SnapshotProblem, true, String(error));
    assert.match(String(error), why);
    assert.equal((error as SnapshotProblem).hazard, "F28");
  }

  function changed(change: (parts: SnapshotParts) => void): Buffer {
    const parts = snapshotParts();
    change(parts);
    return packed(parts);
  }

  it("returns the size, Raft index, term, nodes and creation time of an intact snapshot", async () => {
    const facts = await readSnapshot(written(packed(snapshotParts(Buffer.alloc(70_000, 1)))));
    const { stateBytes, index, term, nodes, createdAt } = facts;
    assert.deepEqual(
      { stateBytes, index, term, nodes, createdAt },
      { stateBytes: 70_000, index: 33, term: 3, nodes: ["openbao-0"], createdAt: "2026-11-24T08:00:00.000Z" },
    );
  });

  it("reads a state whose size is in a PAX header, as it is for 8 GiB or more", async () => {
    const large = changed(({ members }) => (members[1]!.large = true));
    assert.equal((await readSnapshot(written(large))).stateBytes, 4096);
  });

  it("refuses a PAX header that has anything but one valid size, or that no file follows", async () => {
    for (const text of ["12 path=abc\n", "13 size=4096\n13 size=4096\n", "14 size=4096\n", "size=1"])
      await refuses(
        changed(({ members }) => members.unshift({ name: "x", content: Buffer.from(text), type: "x" })),
        /something other than plain files/,
      );
    await refuses(
      changed(({ members }) => members.push({ name: "x", content: Buffer.from("10 size=1\n"), type: "x" })),
      /middle of a file/,
    );
  });

  it("refuses a snapshot that is truncated, at each of 16 lengths", async () => {
    const whole = packed(snapshotParts());
    for (let part = 0; part < 16; part++)
      await refuses(
        whole.subarray(0, Math.floor((whole.length * part) / 16)),
        /gzip|end-of-archive marker|middle|lacks/,
      );
  });

  it("either refuses a snapshot with a flipped bit, or reads the same content from it", async () => {
    const whole = packed(snapshotParts(Buffer.alloc(600, 3)));
    const good = await readSnapshot(written(whole));
    let [tried, refused] = [0, 0];
    const { numRuns } = propertyRuns(Math.floor((whole.length * 8) / 3));
    const step = Math.floor((whole.length * 8) / numRuns);
    for (let bit = 0; bit < whole.length * 8; bit += step) {
      const bytes = Buffer.from(whole);
      tried++;
      bytes[bit >> 3]! ^= 1 << (bit & 7);
      try {
        const { sums, sealedSums, sha256 } = await readSnapshot(written(bytes));
        // Gzip's timestamp, OS byte and padding do not affect the content. The file's digest still changes.
        assert.deepEqual([sums, sealedSums], [good.sums, good.sealedSums]);
        assert.notEqual(sha256, good.sha256);
      } catch (error) {
        if (!(error instanceof SnapshotProblem)) throw error;
        refused++;
      }
    }
    assert.ok(refused > tried * 0.9, `${refused} of ${tried}`);
  });

  it("refuses an archive with a file that does not belong in a snapshot", () =>
    refuses(
      changed(({ members }) => members.push({ name: "extra", content: Buffer.from("x") })),
      /a file that does not belong in a snapshot/,
    ));

  it("refuses an archive with a path that leads outside it, or with a link", async () => {
    await refuses(
      changed(({ members }) => (members[0]!.name = "../meta.json")),
      /a file that does not belong in a snapshot/,
    );
    await refuses(
      changed(({ members }) => (members[0]!.type = "2")),
      /something other than plain files/,
    );
  });

  it("refuses an archive in which a file appears twice or is missing", async () => {
    await refuses(
      changed(({ members }) => members.push(members[0]!)),
      /meta.json twice/,
    );
    await refuses(
      changed(({ members }) => members.pop()),
      /lacks SHA256SUMS.sealed/,
    );
  });

  it("refuses a state that does not match its checksum", () =>
    refuses(
      changed(({ members }) => (members[1]!.content = Buffer.alloc(4096, 9))),
      /SHA256SUMS does not match state.bin/,
    ));

  it("refuses a state whose size differs from the one in meta.json", () => {
    const parts = snapshotParts();
    const other = snapshotParts(Buffer.alloc(8));
    parts.members[0] = other.members[0]!;
    parts.members[2]!.content = Buffer.from(
      other.members[2]!.content.toString().split("\n")[0]! +
        "\n" +
        parts.members[2]!.content.toString().split("\n")[1]! +
        "\n",
    );
    return refuses(packed(parts), /declares 8 bytes of state, but state.bin has 4096/);
  });

  it("refuses an oversized SHA256SUMS.sealed", () =>
    refuses(
      changed(({ members }) => (members[3]!.content = Buffer.alloc(100_000))),
      /SHA256SUMS.sealed has 100000 bytes/,
    ));

  it("refuses data after the end of the archive", async () => {
    const whole = packed(snapshotParts());
    await refuses(Buffer.concat([whole, whole]), /after its end-of-archive marker/);
    await refuses(Buffer.concat([whole, Buffer.from("garbage")]), /gzip|follows/);
  });

  it("refuses plain text, an empty file and an uncompressed tar archive", async () => {
    for (const bytes of [Buffer.from("307 Temporary Redirect"), Buffer.alloc(0), Buffer.alloc(2048)])
      await refuses(bytes, /gzip|end-of-archive marker/);
  });
});

describe("the test that the stored unseal key decrypts a snapshot (hazard F29)", () => {
  const sums = (parts: SnapshotParts) => ({
    sums: parts.members[2]!.content,
    sealedSums: parts.members[3]!.content,
  });

  it("accepts the key of the snapshot's cluster, in base64 and in hex", () => {
    assertKeyDecryptsSnapshot(sums(snapshotParts()), SNAPSHOT_KEY.toString("base64"));
    assertKeyDecryptsSnapshot(sums(snapshotParts()), SNAPSHOT_KEY.toString("hex"));
  });

  for (const [title, key] of [
    ["another cluster's key", Buffer.alloc(32, 8).toString("base64")],
    ["a 33-byte key share", Buffer.alloc(33, 7).toString("base64")],
    ["a placeholder", "REPLACE_AFTER_INIT"],
    ["an empty key", ""],
  ] as const) {
    it(`refuses ${title}`, () =>
      assert.throws(
        () => assertKeyDecryptsSnapshot(sums(snapshotParts()), key),
        (error: SnapshotProblem) => error.hazard === "F29" && !error.message.includes(key || "none"),
      ));
  }

  it("accepts checksums that are listed in another order, as the server sometimes writes them", () => {
    const { sums: text, sealedSums } = sums(snapshotParts());
    const [meta, state] = text.toString().split("\n");
    const turned = Buffer.from(`${state}\n${meta}\n`);
    assertKeyDecryptsSnapshot({ sums: turned, sealedSums }, SNAPSHOT_KEY.toString("hex"));
  });

  it("refuses checksums that differ from the snapshot's sealed checksums", () => {
    const mixed = { ...sums(snapshotParts()), sums: sums(snapshotParts(Buffer.alloc(9))).sums };
    assert.throws(() => assertKeyDecryptsSnapshot(mixed, SNAPSHOT_KEY.toString("hex")), SnapshotProblem);
  });

  it("reports that a snapshot was not sealed by one Shamir key if its sealed checksums have another format", () => {
    for (const sealedSums of [Buffer.alloc(0), Buffer.from([0x0a, 0x7f, 1]), Buffer.alloc(90, 0xff)])
      assert.throws(
        () => assertKeyDecryptsSnapshot({ sums: Buffer.alloc(1), sealedSums }, SNAPSHOT_KEY.toString("hex")),
        /not sealed by one Shamir key/,
      );
  });
});

describe("the check of a snapshot's age (hazard F30)", () => {
  const facts = (createdAt: number) =>
    ({ createdAt: new Date(createdAt).toISOString() }) as Parameters<typeof assertFresh>[0];
  const now = TAKEN_AT + 3_600_000;

  it("accepts a snapshot that is younger than the limit", () => assertFresh(facts(TAKEN_AT), 2, now));
  it("refuses a snapshot that is older than the limit", () =>
    assert.throws(() => assertFresh(facts(TAKEN_AT), 0.5, now), /1\.0 h ago; expected at most 0\.5 h/));
  it("refuses a snapshot that is dated in the future", () =>
    assert.throws(() => assertFresh(facts(now + 3_600_000), 2, now), /in the future/));
});
