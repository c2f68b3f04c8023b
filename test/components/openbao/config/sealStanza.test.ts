import assert from "node:assert/strict";
import { hasSeal, sealStanza, withSealStanza } from "../../../../components/openbao/config/sealStanza.ts";

const SEAL = 'seal "awskms" {\n  kms_key_id = "alias/bao"\n}\n';
const PLUGIN = 'plugin "kms" "awskms" {\n  command = "openbao-plugin-kms-aws"\n}\n';
const FOLDER = 'plugin_directory = "/openbao/plugins"\n';
const WHOLE = `${FOLDER}plugin_auto_download = true\n${PLUGIN}${SEAL}`;

describe("a seal that comes as a plugin", () => {
  it("is added to the server config together with its plugin, and only once", () => {
    const config = withSealStanza("ui = true\n", sealStanza(WHOLE));
    assert.equal(config, `ui = true\n\n${WHOLE}`);
    assert.equal(withSealStanza(config, sealStanza(WHOLE)), config);
  });

  it("reuses the server's existing plugin_directory", () => {
    const own = `${FOLDER}plugin "secret" "aws" {}\n`;
    assert.equal(withSealStanza(own, sealStanza(FOLDER + PLUGIN + SEAL)), `${own}\n${PLUGIN}${SEAL}`);
  });

  it("does not count as configured while its plugin block is missing", () =>
    assert.equal(hasSeal(SEAL, sealStanza(WHOLE)), false));

  it("is refused if the server has a different plugin_directory", () =>
    assert.throws(
      () => hasSeal('plugin_directory = "/p"\n', sealStanza(WHOLE)),
      /"plugin_directory" in the server config differs/,
    ));

  for (const [title, text] of [
    ["without a plugin_directory", PLUGIN + SEAL],
    [
      "with a plugin whose name differs from the seal type",
      FOLDER + PLUGIN.replace('"awskms"', '"aws"') + SEAL,
    ],
    ["with a plugin that is not of type kms", FOLDER + PLUGIN.replace('"kms"', '"secret"') + SEAL],
    ["with an unrelated setting in the stanza", `${WHOLE}ui = true\n`],
  ] as const)
    it(`is refused ${title}`, () => assert.throws(() => sealStanza(text), /plugin "kms" "TYPE"/));

  it("is refused with a credential in the plugin's variables", () =>
    assert.throws(
      () => sealStanza(FOLDER + PLUGIN.replace("}", 'env = ["AWS_SECRET_ACCESS_KEY=abc"]\n}') + SEAL),
      /contains a credential/,
    ));
});
