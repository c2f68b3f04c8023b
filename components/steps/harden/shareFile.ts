import { readFileSync, renameSync } from "node:fs";
import { replacePrivateFile } from "../../cluster/privateFile";
import type { PgpKey } from "../../openbao/keys/pgpKeys";
import type { EncryptedShares } from "../../openbao/keys/rotation";

const ROTATION = /^Key shares of OpenBao, of rotation ([-0-9a-f]+)\.$/m;
const TOKEN = /^Token: ([-\w]+)$/m;

/** What the people have who got their parts of the file. */
export interface HandedOut {
  readonly rotation?: string | undefined;
  /** With which they check their key shares. */
  readonly token?: string | undefined;
}

/**
 * Writes the token and the encrypted key shares for whoever hands them out. A file that is there keeps its content under another name:
 * its key shares may be the ones that open the servers.
 */
export function writeShares(
  file: string,
  people: readonly PgpKey[],
  { rotation, messages }: EncryptedShares,
  token: string,
): void {
  const parts = people.map(({ person, fingerprint }, at) =>
    [`${person}, key ${fingerprint}:`, `Token: ${token}`, armored(messages[at]!)].join("\n"),
  );
  const head = `Key shares of OpenBao, of rotation ${rotation}.\nGive each person their own part. They read the key share with: gpg --decrypt`;
  keepOld(file);
  replacePrivateFile(file, `${[head, ...parts].join("\n\n")}\n`);
}

/** Of no file: nothing. */
export function handedOutIn(file: string): HandedOut {
  try {
    const text = readFileSync(file, "utf8");
    return { rotation: ROTATION.exec(text)?.[1], token: TOKEN.exec(text)?.[1] };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return {};
    throw error;
  }
}

function keepOld(file: string): void {
  try {
    renameSync(file, `${file}.before-${new Date().toISOString().replaceAll(":", "")}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

function armored(message: string): string {
  const lines = message.match(/.{1,64}/g) ?? [];
  const sum = `=${checksum(Buffer.from(message, "base64"))}`;
  return ["-----BEGIN PGP MESSAGE-----", "", ...lines, sum, "-----END PGP MESSAGE-----"].join("\n");
}

/** CRC-24 of RFC 4880, section 6.1. Without it, gpg 2.2 does not find the end of a message that base64 does not pad. */
function checksum(bytes: Buffer): string {
  let crc = 0xb704ce;
  for (const byte of bytes) {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc & 0x800000 ? 0x1864cfb : 0);
  }
  return Buffer.from([crc >> 16, crc >> 8, crc]).toString("base64");
}
