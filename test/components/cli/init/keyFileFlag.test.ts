import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Discovered } from "../../../../components/cli/init/discover.ts";
import { initCommand } from "../../../../components/cli/init/initCommand.ts";
import { assertEnoughShares, inspectKeyFile } from "../../../../components/cli/init/keyFileFlag.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const KEY = randomBytes(32).toString("hex");

function fileWith(text: string): string {
  const file = join(tempFolder("keys"), "init.json");
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

describe("init --key-file", () => {
  it("keeps the absolute path, and notices the root token in the output of bao operator init", () => {
    const path = fileWith(
      JSON.stringify({ unseal_keys_hex: [KEY], root_token: "s.AAAAAAAAAAAAAAAAAAAAAAAA" }),
    );
    assert.deepEqual(inspectKeyFile(relative(".", path)), { path, shares: 1, hasRootToken: true });
    assert.equal(inspectKeyFile(fileWith(`${KEY}\n`)).hasRootToken, false);
  });

  it("refuses a missing file, a file with other content, and a key given instead of a path, and never prints the key", () => {
    for (const typed of [join(tempFolder("keys"), "none"), fileWith(`${KEY}!`), KEY, ""])
      assert.throws(
        () => inspectKeyFile(typed),
        ({ message }: Error) =>
          message.startsWith("Nothing was written. --key-file: ") && !message.includes(KEY),
      );
  });

  it("is refused together with --unseal people", () =>
    assert.rejects(
      initCommand.run(["--key-file", fileWith(KEY), "--unseal", "people"]),
      /Leave out one of the two/,
    ));

  it("requires as many shares as the server's threshold, unless the server has auto-unseal", () => {
    const check = (type: string, shares: number) =>
      assertEnoughShares({ seal: { type, threshold: 3 } } as Discovered, {
        keyFile: { path: "/keys", shares, hasRootToken: false },
      });
    assert.throws(() => check("shamir", 2), /the file has 2 key shares, but the server needs 3/);
    assert.doesNotThrow(() => [check("shamir", 3), check("transit", 1)]);
  });
});
