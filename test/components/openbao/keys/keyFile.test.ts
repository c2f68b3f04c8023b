import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { readKeyFile, readKeyFileToken } from "../../../../components/openbao/keys/keyFile";
import { NoKey } from "../../../../components/openbao/keys/keySecret";
import { initOutput, keyFileWith } from "../../../support/fixtures/keyFiles";
import { keyShares } from "../../../support/fixtures/sharedSeal";
import { STEP_KEY } from "../../../support/fixtures/stepContext";
import { tempFolder } from "../../../support/tempFolder";
import { revealed } from "../../../support/fixtures/concealedKeys";

const TOKEN = "s.0123456789abcdefghijklmn";
const SHARES = keyShares().map((share) => Buffer.from(share, "hex").toString("base64"));
const TEXT = initOutput(SHARES, TOKEN);

describe("the key file", () => {
  for (const [form, content, rootToken] of [
    ["the printed output", TEXT, TOKEN],
    ["JSON", JSON.stringify({ unseal_keys_b64: SHARES, root_token: TOKEN }), TOKEN],
    ["a byte-order mark and CRLF", `\ufeff${TEXT.replaceAll("\n", "\r\n")}`, TOKEN],
    ["UTF-16", Buffer.from(`\ufeff${TEXT}`, "utf16le"), TOKEN],
    ["colour codes", TEXT.replace(/^.+$/gm, "\x1b[0m$&\x1b[0m"), TOKEN],
    ["one share on each line", `${SHARES.join("\r\n")}\r\n`, undefined],
  ] as const)
    it(`is read with ${form}`, () => {
      const read = readKeyFile(keyFileWith(content));
      assert.deepEqual(revealed([read.unsealKey, read.shares, read.rootToken]), [
        STEP_KEY,
        SHARES,
        rootToken,
      ]);
    });

  it("never takes a single unseal key for a token", () => {
    const file = keyFileWith(`${STEP_KEY}\n`);
    assert.deepEqual(revealed([readKeyFile(file).unsealKey, readKeyFileToken(file)]), [STEP_KEY, undefined]);
  });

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
    ["has two outputs", () => keyFileWith(TEXT + TEXT), /nor the complete output/],
    [
      "has a share twice",
      () => keyFileWith(`${SHARES[0]}\n${SHARES[0]}`),
      /"share 1" and "share 2" contain the same/,
    ],
    [
      "has a share that was cut off",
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
