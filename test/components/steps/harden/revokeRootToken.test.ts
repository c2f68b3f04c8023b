import assert from "node:assert/strict";
import { readUnsealKey } from "../../../../components/openbao/keys/keySecret.ts";
import { revokeRootToken } from "../../../../components/steps/harden/revokeRootToken.ts";
import {
  failing,
  hardenFixture,
  NO_CONTENT,
  ROOT_TOKEN,
  withData,
} from "../../../support/fixtures/hardenFixture.ts";
import { initOutputs, SHARES } from "../../../support/fixtures/initOutputs.ts";
import { KEY_SECRET, STEP_KEY } from "../../../support/fixtures/stepContext.ts";

const LOOK_UP = "GET auth/token/lookup-self";
const REVOKE = "POST auth/token/revoke-orphan";

function ready(texts: Record<string, string> = { "unseal-key": STEP_KEY, "root-token": ROOT_TOKEN }) {
  const harden = { rootToken: "revoke", rootLeases: "revoke" } as const;
  const made = hardenFixture(revokeRootToken, texts, { tokenFile: "token", harden });
  made.answers[LOOK_UP] = ({ isRoot }) => withData({ policies: [isRoot ? "root" : "raft-migration"] });
  made.answers[REVOKE] = () => NO_CONTENT;
  return made;
}

describe("step revoke-root-token (I44)", () => {
  it("leaves the token in the key Secret if OpenBao does not revoke it", async () => {
    const { answers, run, secret } = ready();
    const before = secret();
    answers[REVOKE] = () => failing(500);
    await assert.rejects(run(), /the revocation of the root token/);
    assert.deepEqual(secret(), before);
  });

  it("fails, and does not treat the root token as revoked, if looking it up fails with HTTP 500", async () => {
    const { answers, asked, run, secret } = ready();
    const before = secret();
    answers[LOOK_UP] = ({ isRoot }) => (isRoot ? failing(500) : withData({ policies: ["raft-migration"] }));
    await assert.rejects(run(), /500/);
    assert.deepEqual([secret(), asked.includes(REVOKE)], [before, false]);
  });

  it("revokes nothing if the program's own token cannot read the Raft peers", async () => {
    const { answers, asked, run } = ready();
    answers["GET sys/storage/raft/configuration"] = () => failing(403);
    await assert.rejects(run(), /403/);
    assert.ok(!asked.includes(REVOKE));
  });

  it("removes only the token if the key shares and the token are stored in one value of the Secret", async () => {
    const { fixture, run, secret } = ready({ init: initOutputs(SHARES, ROOT_TOKEN).JSON });
    const keySecret = { name: "openbao-unseal", unsealKey: "init", rootToken: "init" };
    assert.equal((await run({ keySecret })).result, "done");
    const left = Buffer.from((secret() as { init: string }).init, "base64").toString();
    assert.ok(!left.includes(ROOT_TOKEN) && SHARES.every((share) => left.includes(share)));
    await assert.doesNotReject(readUnsealKey(fixture.kube, "openbao", keySecret));
    assert.equal((await run({ keySecret })).result, "already-done");
  });

  it("fails if something writes the token back into the key Secret at once", async () => {
    const { fixture, run, secret } = ready();
    const data = secret();
    fixture.kube.onWrite(({ path }) => path === KEY_SECRET && void fixture.kube.put(path, { data }));
    await assert.rejects(run(), /put a token back into the key Secret/);
  });
});
