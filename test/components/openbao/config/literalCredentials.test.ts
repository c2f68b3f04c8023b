import assert from "node:assert/strict";
import { stringify } from "yaml";
import {
  fileHasCredential,
  sealCredentialProblem,
} from "../../../../components/openbao/config/literalCredentials.ts";
import { sealStanza } from "../../../../components/openbao/config/sealStanza.ts";
import { SEAL_NEEDS, STATIC, TRANSIT } from "../../../../rehearsal/source/sealValues.ts";

const TOKEN = `s.${"Ab1".repeat(8)}`;
const STANZA = 'seal "static" {\n  current_key = "env://MINE"\n}\n';
const problem = (server: object, stanza = STANZA): string | undefined =>
  sealCredentialProblem({ seal: sealStanza(stanza), extra: { server }, keySecret: "keys" });
const variables = (all: object): object[] =>
  Object.entries(all).map(([name, value]: [string, unknown]) => ({
    extraEnvironmentVars: { [name]: value },
  }));

describe("a literal credential in harden.seal", () => {
  for (const server of [
    ...variables({
      BAO_TOKEN: "canary",
      AWS_SECRET_ACCESS_KEY: "canary",
      AZURE_CLIENT_SECRET: "canary",
      BAO_HSM_PIN: 1234,
      MINE: "canary",
      A: TOKEN,
      B: "ab".repeat(32),
      C: Buffer.alloc(32, 7).toString("base64"),
      D: "-----BEGIN PRIVATE KEY-----\ncanary",
      HTTPS_PROXY: "http://me:canary@proxy",
    }),
    { extraContainers: [{ env: [{ name: "VAULT_TOKEN", value: "canary" }] }] },
    { postStart: ["sh", "-c", "BAO_TOKEN=canary bao status"] },
    { extraObjects: [{ kind: "Secret", stringData: { key: "canary" } }] },
    { extraObjects: ["kind: Secret\nstringData:\n  key: canary\n"] },
  ])
    it(`is reported, without being quoted, if the server's Helm values are ${JSON.stringify(server)}`, () => {
      assert.match(
        problem(server) ?? "",
        /^harden\.seal\.values contains a credential at server\.[\w.[\]]+$/,
      );
      assert.doesNotMatch(problem(server) ?? "", /canary/);
      assert.ok(fileHasCredential(stringify({ server }), STANZA));
    });

  it("is found in the stanza under another spelling, or in a comment", () => {
    for (const line of ['Token = "canary"', `# ${TOKEN}`])
      assert.equal(problem({}, `seal "transit" {\n${line}\n}`), "harden.seal.stanza contains a credential");
  });

  it("is not confused with a reference, a name or a digest", () => {
    for (const server of [
      ...Object.values(SEAL_NEEDS),
      ...variables({
        BAO_TOKEN: "${token}",
        VAULT_TOKEN: "$(OTHER)",
        AWS_WEB_IDENTITY_TOKEN_FILE: "/run/token",
        GCPCKMS_WRAPPER_CRYPTO_KEY: "unseal",
        GOOGLE_APPLICATION_CREDENTIALS: "/run/gcp.json",
      }),
      { annotations: { "checksum/seal": "ab".repeat(32) }, automountServiceAccountToken: true },
      { volumes: [{ projected: { sources: [{ serviceAccountToken: { path: "token" } }] } }] },
    ]) {
      for (const stanza of [STATIC, TRANSIT]) assert.equal(problem(server, stanza), undefined);
      assert.ok(!fileHasCredential(stringify({ server })));
    }
    assert.ok(![STATIC, TRANSIT, "", "a: &a [*a]"].some((text) => fileHasCredential(text)));
  });
});
