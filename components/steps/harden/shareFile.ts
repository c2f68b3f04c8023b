import { readFileSync, renameSync } from "node:fs";
import { replacePrivateFile } from "../../local/privateFile.ts";
import type { PgpKey } from "../../openbao/keys/pgpKeys.ts";
import type { EncryptedShares } from "../../openbao/keys/rotation.ts";
import { conceal, reveal, type Concealed, type Credential } from "../../openbao/keys/concealed.ts";

const ROTATION = /^Key shares of OpenBao, of rotation ([-0-9a-f]+)\.$/m;
const TOKEN = /^Token: ([-\w]+)$/m;

/** What the key holders have received, according to the file of key shares. */
export interface HandedOut {
  /** The nonce of the key rotation that the shares belong to. */
  readonly rotation?: string | undefined;
  /** The token with which the key holders verify their key shares. */
  readonly token?: Concealed | undefined;
}

/**
 * Writes the file that the user distributes to the key holders, with the token and each person's encrypted
 * key share. An existing file is renamed and kept, because its key shares may be the ones that currently
 * unseal the servers.
 */
export function writeShares(
  file: string,
  keyHolders: readonly PgpKey[],
  { rotation, messages }: EncryptedShares,
  token: Credential,
): void {
  const parts = keyHolders.map(({ person, fingerprint }, at) =>
    [`${person}, key ${fingerprint}:`, `Token: ${reveal(token)}`, armored(messages[at]!)].join("\n"),
  );
  const head = `Key shares of OpenBao, of rotation ${rotation}.\nGive each person their own part. They read the key share with: gpg --decrypt`;
  renameExistingFile(file);
  replacePrivateFile(file, `${[head, ...parts].join("\n\n")}\n`);
}

/**
 * Reads the rotation's nonce and the token from the file of key shares. Returns an empty object if the file
 * does not exist.
 */
export function readShareFile(file: string): HandedOut {
  try {
    const text = readFileSync(file, "utf8");
    const token = TOKEN.exec(text)?.[1];
    return { rotation: ROTATION.exec(text)?.[1], token: token === undefined ? undefined : conceal(token) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return {};
    throw error;
  }
}

function renameExistingFile(file: string): void {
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

/**
 * Returns the CRC-24 checksum of RFC 4880, section 6.1. Without it, gpg 2.2 cannot find the end of a message
 * whose base64 has no padding.
 */
function checksum(bytes: Buffer): string {
  let crc = 0xb704ce;
  for (const byte of bytes) {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc & 0x800000 ? 0x1864cfb : 0);
  }
  return Buffer.from([crc >> 16, crc >> 8, crc]).toString("base64");
}
