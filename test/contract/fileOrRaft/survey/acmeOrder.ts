import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import type { ApiClient, Reply } from "../apiClient.ts";

/**
 * Creates an ACME account with one order. No challenge is accepted, so the server contacts nobody.
 * @param baseUrl the `path` in the mount's `config/cluster`, which each signed request has to name
 */
export async function placeAcmeOrder(api: ApiClient, mount: string, baseUrl: string): Promise<void> {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");

  async function create(path: string, signer: object, content: object): Promise<Reply> {
    const nonce = (await api.send("GET", `${mount}/acme/new-nonce`)).headers?.["replay-nonce"];
    const header = encode({ alg: "ES256", nonce, url: `${baseUrl}/acme/${path}`, ...signer });
    const payload = encode(content);
    const key = { key: privateKey, dsaEncoding: "ieee-p1363" } as const;
    const signature = sign("sha256", Buffer.from(`${header}.${payload}`), key).toString("base64url");
    const reply = await api.send("POST", `${mount}/acme/${path}`, { protected: header, payload, signature });
    assert.equal(reply.status, 201, JSON.stringify(reply.body));
    return reply;
  }

  await api.write(`sys/mounts/${mount}/tune`, { allowed_response_headers: ["Replay-Nonce", "Location"] });
  const jwk = publicKey.export({ format: "jwk" });
  const account = await create("new-account", { jwk }, { termsOfServiceAgreed: true });
  const identifiers = [{ type: "dns", value: "leaf.test" }];
  await create("new-order", { kid: account.headers?.location }, { identifiers });
}
