import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { readKeyFile, readKeyFileToken } from "../../../../components/openbao/keys/keyFile.ts";
import { NoKey } from "../../../../components/openbao/keys/keySecret.ts";
import { readTokenFile } from "../../../../components/openbao/keys/tokenFile.ts";
import { initOutput, keyFileWith } from "../../../support/fixtures/keyFiles.ts";
import { keyShares } from "../../../support/fixtures/sharedSeal.ts";
import { STEP_KEY } from "../../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { revealed } from "../../../support/fixtures/concealedKeys.ts";

const TOKEN = "s.0123456789abcdefghijklmn";
const SHARES = keyShares().map((share) => Buffer.from(share, "hex").toString("base64"));
const TEXT = initOutput(SHARES, TOKEN);

describe("the key file", () => {
  for (const [form, content, rootToken] of [
    ["the printed output of `bao operator init`", TEXT, TOKEN],
    [
      "the JSON output of `bao operator init`",
      JSON.stringify({ unseal_keys_b64: SHARES, root_token: TOKEN }),
      TOKEN,
    ],
    ["a byte-order mark and CRLF", `\ufeff${TEXT.replaceAll("\n", "\r\n")}`, TOKEN],
    ["the encoding UTF-16", Buffer.from(`\ufeff${TEXT}`, "utf16le"), TOKEN],
    ["colour codes", TEXT.replace(/^.+$/gm, "\x1b[0m$&\x1b[0m"), TOKEN],
    ["one share on each line", `${SHARES.join("\r\n")}\r\n`, undefined],
    ["a comment above the shares", `# prod, Key 1: Alice\r\n${SHARES.join("\r\n")}`, undefined],
    [
      "a comment after each share",
      SHARES.map((share, at) => `${share}  # holder ${at}\n`).join(""),
      undefined,
    ],
  ] as const)
    it(`is read correctly if it has ${form}`, () => {
      const read = readKeyFile(keyFileWith(content));
      assert.deepEqual(revealed([read.unsealKey, read.shares, read.rootToken]), [
        STEP_KEY,
        SHARES,
        rootToken,
      ]);
    });

  it("yields an unseal key and no token if it contains a single unseal key", () => {
    const file = keyFileWith(`${STEP_KEY}\n`);
    assert.deepEqual(revealed([readKeyFile(file).unsealKey, readKeyFileToken(file)]), [STEP_KEY, undefined]);
  });

  it("may have a comment above a single key, as the token file may above its token", () => {
    const { unsealKey } = readKeyFile(keyFileWith(`# prod\n${STEP_KEY}\n`));
    const token = readTokenFile(keyFileWith(`# prod\n${TOKEN}\n`));
    assert.deepEqual(revealed([unsealKey, token]), [STEP_KEY, TOKEN]);
  });

  it("has the same limit of size as the token file", () =>
    assert.throws(() => readTokenFile(keyFileWith(TOKEN.padEnd(100_001))), /has 100001 bytes/));

  const pipe = () => {
    const path = join(tempFolder("key-pipe"), "pipe");
    execFileSync("mkfifo", [path]);
    return path;
  };
  for (const [what, file, message] of [
    ["is missing", () => join(tempFolder("key-none"), "none"), /none" does not exist$/],
    ["is a folder", () => tempFolder("key-folder"), /is not a regular file$/],
    ["is a named pipe", pipe, /is not a regular file$/],
    ["is too large", () => keyFileWith(TEXT.padEnd(100_001)), /has 100001 bytes/],
    ["is empty", () => keyFileWith("\n"), /is empty$/],
    ["has only a token", () => keyFileWith(TOKEN), /neither hex nor base64$/],
    ["has the output of two initialisations", () => keyFileWith(TEXT + TEXT), /nor the complete output/],
    [
      "has the same key share twice",
      () => keyFileWith(`${SHARES[0]}\n${SHARES[0]}`),
      /"share 1" and "share 2" contain the same/,
    ],
    [
      "has a key share that was cut off",
      () => keyFileWith(initOutput([SHARES[0]!, SHARES[1]!.slice(0, 16)], TOKEN)),
      /\(number 2\) of 12 bytes/,
    ],
    [
      "has PGP-encrypted shares",
      () => keyFileWith(initOutput(["wcBM".repeat(100)], TOKEN)),
      /may be encrypted/,
    ],
  ] as const)
    it(`is refused, without being quoted, if it ${what}`, () => {
      assert.throws(
        () => readKeyFile(file()),
        (error: Error) => {
          assert.ok(error instanceof NoKey);
          assert.match(error.message, message);
          return ![...SHARES, TOKEN].some((secret) => error.message.includes(secret.slice(0, 12)));
        },
      );
    });
});
