// The requests that leave a transit key, or its newest version, only in the memory of a leader on Raft.
import assert from "node:assert/strict";
import { numberAt, textAt } from "../../../components/cluster/fields.ts";
import { atOnce, type ApiClient } from "./apiClient.ts";

export const PLAINTEXT = { plaintext: Buffer.from("a customer's address").toString("base64") };

export interface Encrypted {
  readonly mount: string;
  readonly key: string;
  readonly ciphertext: string;
}

export async function encrypt(api: ApiClient, mount: string, key: string): Promise<Encrypted> {
  const body = await api.write(`${mount}/encrypt/${key}`, PLAINTEXT);
  return { mount, key, ciphertext: textAt(body, "data", "ciphertext")! };
}

export async function canDecrypt(api: ApiClient, { mount, key, ciphertext }: Encrypted): Promise<boolean> {
  const { body } = await api.send("POST", `${mount}/decrypt/${key}`, { ciphertext });
  return textAt(body, "data", "plaintext") === PLAINTEXT.plaintext;
}

export async function encryptAfterBadRequest(api: ApiClient, mount: string, key: string): Promise<Encrypted> {
  assert.equal(await api.status("POST", `${mount}/encrypt/${key}`, { plaintext: "%" }), 400);
  return encrypt(api, mount, key);
}

/** Rotates a key twice at once. Returns true if the server now uses a version that neither request has stored. */
export async function rotateTwice(api: ApiClient, mount: string, key: string): Promise<boolean> {
  const versionOf = (body: unknown): number => numberAt(body, "data", "latest_version") ?? 0;
  const replies = await atOnce(2, () => api.send("POST", `${mount}/keys/${key}/rotate`));
  const inUse = versionOf(await api.read(`${mount}/keys/${key}`));
  return replies.every(({ body }) => versionOf(body) < inUse);
}

/** Most pairs of rotations collide on Raft, so this does not run out of attempts by chance. */
export async function encryptAfterLostRotation(
  api: ApiClient,
  mount: string,
  key: string,
): Promise<Encrypted> {
  await api.write(`${mount}/keys/${key}`);
  for (let attempt = 0; attempt < 300; attempt++)
    if (await rotateTwice(api, mount, key)) return encrypt(api, mount, key);
  assert.fail("No rotation was lost in 300 attempts.");
}
