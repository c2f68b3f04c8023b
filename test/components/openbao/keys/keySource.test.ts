import assert from "node:assert/strict";
import { readJournal } from "../../../../components/cluster/journal.ts";
import { readKeys, readToken } from "../../../../components/openbao/keys/keySource.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { waitForSealStatus } from "../../../../components/server/serverWaits.ts";
import { provenKey } from "../../../../components/server/unseal/provenKey.ts";
import { ensureUnsealed } from "../../../../components/server/unseal/unseal.ts";
import { keyProof } from "../../../../components/steps/backup/keyProof.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { keySecretOf } from "../../../support/fixtures/emptyStoreFixture.ts";
import { initOutput, keyFileWith } from "../../../support/fixtures/keyFiles.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import { keyShares, SharedServer } from "../../../support/fixtures/sharedSeal.ts";
import { KEY_SECRET, STEP_KEY, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { provesKeys } from "../../../support/fakes/keyProofJobs.ts";
import { refuses } from "../../../support/refuses.ts";
import { reveal } from "../../../../components/openbao/keys/concealed.ts";

const TOKEN = "s.0123456789abcdefghijklmn";

function withKeyFile(
  fixture: StepFixture,
  keyFile = keyFileWith(initOutput(keyShares(), TOKEN)),
): AnyContext {
  const ctx = fixture.with({ keyFile });
  return { ...ctx, keys: () => readKeys(ctx.kube, ctx.input) };
}

async function unseal(ctx: AnyContext, server: SharedServer): Promise<void> {
  const own = { ...ctx, bao: () => server };
  await ensureUnsealed(own, "openbao-0", await waitForSealStatus(own, "openbao-0"));
}

describe("steps with a key file", () => {
  it("take the token from tokenFile, then from the key Secret, then from the key file", async () => {
    const fixture = new StepFixture("key-proof");
    const { kube, input } = withKeyFile(fixture);
    assert.equal(reveal(await readToken(kube, input)), TOKEN);
    await assert.rejects(
      readToken(kube, { ...input, keyFile: keyFileWith(STEP_KEY) }),
      /contains no root token/,
    );
    fixture.kube.put(KEY_SECRET, keySecretOf("0d".repeat(32), "in-secret"));
    assert.equal(reveal(await readToken(kube, input)), "in-secret");
    assert.equal(reveal(await readToken(kube, { ...input, tokenFile: keyFileWith("in-file") })), "in-file");
    assert.equal(reveal((await readKeys(kube, input)).unsealKey), STEP_KEY);
  });

  it("send the server only as many key shares as it needs to unseal", async () => {
    const server = new SharedServer();
    await unseal(withKeyFile(new StepFixture("unseal-0")), server);
    assert.deepEqual([server.sealed, server.given], [false, keyShares().slice(0, 2)]);
  });

  it("refuse, and send no key share, if the file has too few", async () => {
    const server = new SharedServer();
    const ctx = withKeyFile(new StepFixture("unseal-0"), keyFileWith(keyShares()[0]!));
    const { message } = await refuses(unseal(ctx, server), "F24");
    assert.match(message, /needs 2 key shares, but the key file ".*" has 1/);
    assert.deepEqual(server.given, []);
  });

  it("test the unseal key without copying any key into the cluster, and notice if the file changes later", async () => {
    const fixture = new StepFixture("key-proof");
    fixture.kube.put(KEY_SECRET, keySecretOf("0d".repeat(32), "in-secret"));
    provesKeys(fixture, sealedStore({ unsealKey: Buffer.from(STEP_KEY, "hex") }));
    const written: string[] = [];
    fixture.kube.onWrite(({ path }) => void written.push(path));
    const { observed } = await runPhases(keyProof, withKeyFile(fixture));
    assert.match(String(observed["fingerprint"]), /^[0-9a-f]{32}$/);
    assert.equal(observed["keyCopy"], undefined);
    assert.ok(written.length > 0 && !written.some((path) => path.includes("/secrets")), written.join());
    const said = JSON.stringify([await readJournal(fixture.kube, "openbao"), fixture.said]);
    assert.ok(![STEP_KEY, TOKEN, ...keyShares()].some((key) => said.includes(key)));

    const other = withKeyFile(fixture, keyFileWith(keyShares("0d".repeat(32)).join("\n")));
    assert.match((await refuses(provenKey(other), "F26")).message, /changed the unseal key in the key file/);
    assert.match(
      (await refuses(provenKey(withKeyFile(fixture, `${keyFileWith("")}.gone`)), "F25")).message,
      /does not exist/,
    );
  });

  it("refuse the shares of another store before anything is stopped", async () => {
    const fixture = new StepFixture("key-proof");
    provesKeys(fixture, sealedStore());
    const { message } = await refuses(runPhases(keyProof, withKeyFile(fixture)), "F24");
    assert.match(message, /of the key file ".*" do not unseal this store.*in a new file/);
  });
});
