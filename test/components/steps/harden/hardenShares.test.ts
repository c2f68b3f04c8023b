import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hardenShares } from "../../../../components/steps/harden/hardenShares.ts";
import {
  failing,
  hardenFixture,
  NO_CONTENT,
  ROOT_TOKEN,
  withData,
} from "../../../support/fixtures/hardenFixture.ts";
import { SHARES } from "../../../support/fixtures/initOutputs.ts";
import { PGP } from "../../../support/fixtures/pgp.ts";
import { refuses } from "../../../support/refuses.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const BEGIN = "PUT sys/rotate/root/init";
const CANCEL = "DELETE sys/rotate/root/init";
const GIVE = "PUT sys/rotate/root/update";
const VERIFY = "GET sys/rotate/root/verify";

/**
 * Simulates a server whose old key has two shares in the key Secret, and whose key holders verify at once.
 */
function rotating(pgpKeys = [PGP.alice, PGP.bob], seal = { t: 2, n: 3 }) {
  const file = join(tempFolder("shares"), "shares.txt");
  const made = hardenFixture(
    hardenShares,
    { a: SHARES[0]!, b: SHARES[1]!, token: ROOT_TOKEN },
    {
      keySecret: { name: "openbao-unseal", unsealKey: ["a", "b"], rootToken: "token" },
      harden: { shares: { pgpKeys, needed: 2, file } },
    },
  );
  const status = Object.assign(made.fixture.servers["openbao-0"]!.seal, seal);
  const server = { threshold: 2, messages: ["b25l", "dHdv"], isRotating: false, hasNewKey: false };
  let given = 0;
  for (const request of ["PUT", "DELETE"].map((method) => `${method} sys/policies/acl/check-key-share`))
    made.answers[request] = () => NO_CONTENT;
  for (const verb of ["revoke", "create"]) made.answers[`POST auth/token/${verb}`] = () => NO_CONTENT;
  made.answers["GET sys/rotate/root/init"] = () => withData({ started: server.isRotating });
  made.answers[CANCEL] = () => {
    server.isRotating = false;
    return NO_CONTENT;
  };
  made.answers[BEGIN] = () => {
    [server.isRotating, given] = [true, 0];
    return withData({ nonce: "1a" });
  };
  made.answers[GIVE] = () => {
    if (server.hasNewKey) return failing(400);
    return withData({ complete: ++given === server.threshold, keys_base64: server.messages });
  };
  // The last key holder enters their share between two requests of the step.
  made.answers[VERIFY] = () => {
    Object.assign(server, { isRotating: false, hasNewKey: true });
    Object.assign(status, { t: 2, n: 2 });
    return failing(400);
  };
  return { ...made, server, file };
}

describe("step harden-shares", () => {
  it("rotates with the old key shares, writes the new shares to a private file, and keeps an earlier file under another name", async () => {
    const { run, file, server } = rotating();
    writeFileSync(file, "earlier shares");
    assert.deepEqual(await run(), { result: "done", observed: { shares: 2, needed: 2 } });
    assert.match(readFileSync(file, "utf8"), /^Alice [^]*^b25l$[^]*^Bob [^]*^dHdv$/m);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const kept = readdirSync(dirname(file)).filter((name) => name.startsWith("shares.txt.before-"));
    assert.deepEqual(
      kept.map((name) => readFileSync(join(dirname(file), name), "utf8")),
      ["earlier shares"],
    );
    assert.equal(server.isRotating, false);
  });

  it("cancels the rotation if the key Secret has too few shares (F24)", async () => {
    const { run, file, server } = rotating();
    server.threshold = 3;
    await refuses(run(), "F24", /no key shares were created/);
    assert.deepEqual([server.isRotating, existsSync(file)], [false, false]);
  });

  it("writes no file of shares if OpenBao returns fewer shares than there are key holders", async () => {
    const { run, file, server } = rotating();
    server.messages.pop();
    await assert.rejects(run(), /did not return one key share for each key holder/);
    assert.deepEqual([server.hasNewKey, existsSync(file)], [false, false]);
  });

  it("reports an HTTP 500 during the rotation as a failure, and not as a sign that the key was already replaced", async () => {
    const { answers, run } = rotating();
    answers[GIVE] = () => failing(500);
    await assert.rejects(run(), /the rotation.*500|500.*the rotation/);
  });

  for (const request of [CANCEL, "POST auth/token/create"])
    it(`begins no rotation if ${request} fails`, async () => {
      const { answers, asked, run } = rotating();
      answers[request] = () => failing(500);
      await assert.rejects(run(), /500/);
      assert.ok(!asked.includes(BEGIN));
    });

  it("changes nothing if a key holder's PGP key has expired since the preview (F62)", async () => {
    const { asked, run } = rotating([PGP.alice, PGP.expired]);
    await refuses(run(), "F62", /pgpKeys\[1\].*The old key still unseals/);
    assert.deepEqual(asked, []);
  });

  it("replaces the key even if it already has the requested number of shares", async () => {
    const { run, server } = rotating(undefined, { t: 2, n: 2 });
    assert.equal((await run()).result, "done");
    assert.equal(server.hasNewKey, true);
  });

  it("refuses if the key Secret has a wrong key, even if the server already has the requested number of shares (F24)", async () => {
    const { answers, run } = rotating(undefined, { t: 2, n: 2 });
    answers[GIVE] = () => failing(400);
    await refuses(run(), "F24", /no key shares were created/);
  });

  it("finishes without creating other shares if a run was interrupted after the key holders had verified the new key", async () => {
    const { answers, run, file } = rotating();
    const removePolicy = "DELETE sys/policies/acl/check-key-share";
    answers[removePolicy] = () => failing(500);
    await assert.rejects(run(), /500/);
    const handedOut = readFileSync(file, "utf8");
    answers[removePolicy] = () => NO_CONTENT;
    assert.equal((await run()).result, "done");
    assert.equal(readFileSync(file, "utf8"), handedOut);
  });
});
