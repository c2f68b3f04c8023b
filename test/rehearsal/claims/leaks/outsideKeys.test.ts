import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { readKeyFile } from "../../../../components/openbao/keys/keyFile.ts";
import { secretsWith, spellingsOf } from "../../../../rehearsal/claims/leaks/outsideKeys.ts";
import { writeKeyFile } from "../../../../rehearsal/keyHolders/keyFile.ts";
import { keyShares } from "../../../support/fixtures/sharedSeal.ts";
import { STEP_KEY, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { revealed } from "../../../support/fixtures/concealedKeys.ts";

describe("the rehearsal's search for keys that have leaked from its key file", () => {
  it("finds Kubernetes Secrets that contain a key share, the combined key or a copy of the file", async () => {
    const shares = keyShares().map((share) => Buffer.from(share, "hex").toString("base64"));
    const token = "s.0123456789abcdefghijklmn";
    const file = writeKeyFile({ shares, recovery: [], token }, tempFolder("rehearsed-keys"));
    const read = readKeyFile(file);
    assert.deepEqual(revealed([read.shares, read.rootToken]), [shares, token]);

    const { kube } = new StepFixture("key-proof");
    const texts = { copy: readFileSync(file, "utf8"), hex: keyShares()[1]!, key: STEP_KEY, other: "nothing" };
    for (const [name, text] of Object.entries(texts))
      kube.put(`/api/v1/namespaces/openbao/secrets/${name}`, {
        data: { a: Buffer.from(text).toString("base64") },
      });
    assert.deepEqual((await secretsWith(kube, spellingsOf(shares))).sort(), [
      "secrets/copy",
      "secrets/hex",
      "secrets/key",
    ]);
  });
});
