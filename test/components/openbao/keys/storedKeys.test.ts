import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { keysIn, manifestOf, sameGeneration } from "../../../../components/checkout/sopsSecret.ts";
import {
  NoKey,
  readKeySecret,
  readRootToken,
  readUnsealKey,
} from "../../../../components/openbao/keys/keySecret.ts";
import {
  backUpKeySecret,
  prepareKeyWriter,
  removeToken,
} from "../../../../components/openbao/keys/keySecretWriter.ts";
import { readTokenFile } from "../../../../components/openbao/keys/tokenFile.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { gateFindings } from "../../../support/gate/gateRow.ts";
import { hexOf, initOutputs, KEY, SHARES } from "../../../support/fixtures/initOutputs.ts";
import { ROOT_TOKEN, SECRET, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { rejection } from "../../../support/refuses.ts";
import { concealedKeys, revealed } from "../../../support/fixtures/concealedKeys.ts";
import { reveal } from "../../../../components/openbao/keys/concealed.ts";

const PLAIN = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };
const WHOLE = { name: "openbao-unseal", unsealKey: "init", rootToken: "init" };

const dataOf = (texts: Record<string, string | Buffer>) =>
  Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString("base64")]));
const holding = (texts: Record<string, string | Buffer>) =>
  new FakeKube().put(SECRET, { data: dataOf(texts) });

describe("the unseal keys and the token in the key Secret (F25)", () => {
  for (const [form, text] of Object.entries(initOutputs(SHARES, ROOT_TOKEN))) {
    it(`are read from the output of "bao operator init" (${form})`, async () => {
      const { unsealKey, shares, rootToken } = await readKeySecret(holding({ init: text }), "openbao", WHOLE);
      assert.deepEqual(revealed([unsealKey, shares?.map(reveal).map(hexOf), rootToken]), [
        KEY,
        SHARES.map(hexOf),
        ROOT_TOKEN,
      ]);
    });

    it(`keep the unseal keys readable when the token is removed from the output of "bao operator init" (${form})`, async () => {
      const kube = holding({ init: text });
      await removeToken(kube, "openbao", WHOLE);
      assert.equal(reveal((await readUnsealKey(kube, "openbao", WHOLE)).unsealKey), KEY);
      await assert.rejects(readRootToken(kube, "openbao", WHOLE), /key "init" .* contains no token$/);
    });
  }

  it("are read from the output of an initialisation with a single unseal key", async () => {
    for (const text of Object.values(initOutputs([Buffer.from(KEY, "hex").toString("base64")], ROOT_TOKEN))) {
      const { unsealKey, shares } = await readKeySecret(holding({ init: text }), "openbao", WHOLE);
      assert.deepEqual([hexOf(reveal(unsealKey)), shares], [KEY, undefined]);
    }
  });

  it("are read from a list of key shares, separated by lines or commas or as JSON", async () => {
    for (const list of [`${SHARES.join("\n")}\n`, SHARES.join(","), JSON.stringify(SHARES, null, 2)])
      assert.equal(
        reveal((await readUnsealKey(holding({ "unseal-key": list }), "openbao", PLAIN)).unsealKey),
        KEY,
      );
  });

  it("are read despite surrounding line breaks, spaces, a byte-order mark, colour codes or quotes", async () => {
    for (const form of ["@\n", "@\r\n", "  @ \n\n", "\ufeff@", "\x1b[0m@\x1b[0m\r\n", '"@"\n']) {
      const kube = holding({
        "unseal-key": form.replace("@", KEY),
        "root-token": form.replace("@", ROOT_TOKEN),
      });
      const { unsealKey, rootToken } = await readKeySecret(kube, "openbao", PLAIN);
      assert.deepEqual(revealed([unsealKey, rootToken]), [KEY, ROOT_TOKEN], JSON.stringify(form));
    }
  });

  it("are refused, without being quoted, if the text has two initialisation outputs or a truncated one", async () => {
    const { text, JSON: json } = initOutputs(SHARES, ROOT_TOKEN);
    for (const init of [text + text, json + json, json.slice(0, 120)]) {
      const error = await rejection(readKeySecret(holding({ init }), "openbao", WHOLE));
      assert.ok(error instanceof NoKey);
      assert.equal(
        error.message,
        'key "init" of Secret "openbao-unseal" is neither a single key or token, nor one key share in each line, nor the complete output of initialising OpenBao once',
      );
    }
  });

  it("may also be stored in tokenFile in the same formats, from which the token is read", () => {
    const folder = tempFolder("token");
    const login = stringify({ auth: { client_token: ROOT_TOKEN } });
    for (const text of [...Object.values(initOutputs(SHARES, ROOT_TOKEN)), login, ` ${ROOT_TOKEN}\r\n\r\n`]) {
      writeFileSync(join(folder, "token"), text);
      assert.equal(reveal(readTokenFile(join(folder, "token"))), ROOT_TOKEN);
    }
  });

  it("are copied byte for byte into the Secret's backup copy", async () => {
    const init = initOutputs(SHARES, ROOT_TOKEN)["JSON in UTF-16"];
    const kube = holding({ init });
    const copy = await backUpKeySecret(kube, "openbao", WHOLE);
    const kept = kube.peek<{ data: object }>(SECRET.replace("openbao-unseal", copy!.name));
    assert.deepEqual(kept?.data, dataOf({ init }));
  });

  it("are both stored for a new store, in the cluster and in Git, even if the config names one data key for both", async () => {
    const made = concealedKeys({ unsealKey: KEY, rootToken: ROOT_TOKEN });
    const kube = holding({ init: "REPLACE_AFTER_INIT\n" });
    await (
      await prepareKeyWriter(kube, "openbao", WHOLE)
    )(made);
    const live = await readKeySecret(kube, "openbao", WHOLE);
    assert.deepEqual([hexOf(reveal(live.unsealKey)), reveal(live.rootToken)], [KEY, ROOT_TOKEN]);
    assert.equal(sameGeneration(keysIn(manifestOf(undefined, WHOLE, "openbao", live), WHOLE)!, made), true);
  });

  it("match their copy in Git if the key is only encoded differently, but not if the token differs", () => {
    const stringData = {
      "unseal-key": `${Buffer.from(KEY, "hex").toString("base64")}\n`,
      "root-token": "s.a\n",
    };
    const copy = keysIn({ stringData }, PLAIN)!;
    assert.equal(sameGeneration(copy, concealedKeys({ unsealKey: KEY, rootToken: "s.a" })), true);
    assert.equal(sameGeneration(copy, concealedKeys({ unsealKey: KEY, rootToken: "s.b" })), false);
  });

  describe("when the gate checks them,", () => {
    function fixtureWith(texts: Record<string, string>, threshold = 2) {
      const fixture = standaloneFixture();
      fixture.kube.put(SECRET, { data: dataOf(texts) });
      Object.assign(fixture.servers["openbao-0"]!.seal, { n: 3, t: threshold });
      return fixture;
    }
    const init = initOutputs(SHARES, ROOT_TOKEN).JSON;

    it("cause no finding as the JSON output of `bao operator init`, or with a trailing line break", async () => {
      assert.equal(await gateFindings(fixtureWith({ init }), { keySecret: WHOLE }), "");
      const lines = { "unseal-key": `${KEY}\n`, "root-token": `${ROOT_TOKEN}\n` };
      assert.equal(await gateFindings(fixtureWith(lines, 1)), "");
    });

    it("cause a finding if there are fewer key shares than the server's threshold", async () => {
      const found = await gateFindings(fixtureWith({ init }, 4), { keySecret: WHOLE });
      assert.match(found, /seal-one-share.*\n.*a threshold of at most 3,/);
    });

    it("cause one finding, with the command that fixes the config, if they are under a data key that the config does not name", async () => {
      const found = await gateFindings(fixtureWith({ "init.json": init }));
      assert.deepEqual(found.match(/^- [\w-]+/gm), ["- key-secret-present"]);
      assert.match(found, / --path --plaintext \S+unsealKey=init\.json --plaintext \S+rootToken=init\.json$/);
    });
  });
});
