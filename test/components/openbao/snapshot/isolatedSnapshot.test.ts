import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { createWriteStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { tarEntries } from "../../../../components/local/tarFile.ts";
import { isolatedSnapshot } from "../../../../components/openbao/snapshot/isolatedSnapshot.ts";
import { packed, snapshotParts } from "../../../support/fixtures/snapshotFile.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const QUIET = ["logical/kv", "namespaces/n/auth/jwt"];
const KEPT = [
  "core/keyring",
  "core/audited-headers",
  "logical/kv/a",
  "namespaces/n/auth/jwt/r",
  "sys/expire/id/auth/token/1",
  "namespaces/n/sys/policy/p",
];
const LEFT_OUT = [
  "core/audit",
  "core/local-audit",
  "core/lock",
  "core/leader/1",
  "logical/db/a",
  "logical/kv2/a",
  "auth/plugin/a",
  "namespaces/n/logical/kv/a",
  "sys/quotas/config",
  "sys/quotas/rate-limit/everyone",
  "sys/expire/id/db/creds/1",
  "namespaces/n/sys/expire/id/db/1",
];

function sized(bytes: Buffer): Buffer {
  const length: number[] = [];
  for (let rest = bytes.length; rest > 0 || length.length === 0; rest >>= 7)
    length.push((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
  return Buffer.concat([Buffer.from(length), bytes]);
}

function record(key: string, bytes: number): Buffer {
  return sized(
    Buffer.concat([Buffer.of(0x0a), sized(Buffer.from(key)), Buffer.of(0x12), sized(randomBytes(bytes))]),
  );
}

describe("the filtered snapshot that the restore drill's test server gets", () => {
  const folder = tempFolder("shut-in");

  async function membersOf(state: Buffer<ArrayBuffer>): Promise<Record<string, Buffer>> {
    const [whole, part] = [join(folder, "whole"), join(folder, "part")];
    writeFileSync(whole, packed(snapshotParts(state)));
    await pipeline(await isolatedSnapshot(whole, QUIET), createWriteStream(part));
    const members: Record<string, Buffer> = {};
    for await (const entry of tarEntries(part)) members[entry.header.name] = await buffer(entry);
    return members;
  }

  it("omits audit devices, leader entries, quotas, engine leases and mounts that could reach other systems, and keeps the rest unchanged", async () => {
    const sizes = [0, 1, 127, 128, 16_380, 300_000];
    const all = sizes.flatMap((bytes) =>
      [...KEPT, ...LEFT_OUT].sort().map((key) => ({ key, bytes: record(key, bytes) })),
    );
    const members = await membersOf(Buffer.concat(all.map(({ bytes }) => bytes)));
    const kept = Buffer.concat(all.filter(({ key }) => KEPT.includes(key)).map(({ bytes }) => bytes));
    assert.ok(kept.equals(members["state.bin"]!));
    assert.match(String(members["meta.json"]), new RegExp(`"Size":${kept.length}\\b`));
  });

  it("cannot be made if a storage entry of the original is cut off (hazard F28)", () =>
    assert.rejects(membersOf(Buffer.from(record("core/keyring", 50).subarray(0, 40))), /cut off/));
});
