import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { readPgpKeys } from "../../../../components/openbao/keys/pgpKeys.ts";
import { pgpFile } from "../../../../components/openbao/keys/pgpPackets.ts";
import { PGP } from "../../../support/fixtures/pgp.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { propertyRuns } from "../../../support/propertyRuns.ts";

const NOW = new Date("2027-01-01");

describe("the PGP keys of people who get a key share", () => {
  const folder = tempFolder("pgp");

  const file = (name: string, content: string | Buffer): string => {
    const path = join(folder, name);
    writeFileSync(path, content);
    return path;
  };
  const found = (...named: string[]): string[] =>
    readPgpKeys(named, NOW).faults.map((fault) => `${fault.at}: ${fault.found}`);
  const binary = Buffer.from(PGP.alice, "base64");

  it("are read from a binary file, an armored one, or the config itself", () => {
    const lines = PGP.alice.match(/.{1,64}/g)!.join("\n");
    const armored = (body: string) =>
      `-----BEGIN PGP PUBLIC KEY BLOCK-----\n${body}\n-----END PGP PUBLIC KEY BLOCK-----\n`;
    const forms = [
      PGP.alice,
      file("alice.gpg", binary),
      file("alice.asc", armored(`\n${lines}\n=AbCd`)),
      file("windows.asc", armored(`Comment: hers\n\n${lines}`).replaceAll("\n", "\r\n")),
    ];
    for (const form of forms) {
      const { keys, faults } = readPgpKeys([form], NOW);
      assert.deepEqual(faults, []);
      assert.deepEqual(keys, [
        {
          fingerprint: "fe2c7f8e069e15dbadcad4bba3dd62ca5b5049a5",
          person: "Alice <alice@example.com>",
          base64: PGP.alice,
        },
      ]);
    }
  });

  it("are refused if they have expired, can only sign, or were revoked", () => {
    assert.deepEqual(found(PGP.alice, PGP.expired, PGP.signer, PGP.revoked), [
      "1: the key of Old <old@example.com>, which expired on 2020-01-02",
      "2: the key of Signer <signer@example.com>, which can sign, but not encrypt",
      "3: the key of Gone <gone@example.com>, which was revoked",
    ]);
  });

  it("are accepted until their subkey expires, and refused afterwards", () => {
    assert.deepEqual(found(PGP.subkeyEnds), []);
    const { faults } = readPgpKeys([PGP.subkeyEnds], new Date("2028-01-02"));
    assert.match(faults[0]!.found, /expired on 2027-12-31/);
  });

  it("are refused if a file is missing, is not exactly one public key, or repeats an earlier key", () => {
    // 0x94 is the tag of a private key's packet. The rest of the packet does not matter.
    const secret = Buffer.from(binary);
    secret[0] = 0x94;
    const both = Buffer.concat([binary, Buffer.from(PGP.bob, "base64")]);
    assert.deepEqual(
      found(
        PGP.alice,
        join(folder, "absent"),
        file("notes.txt", "the key is under the mat"),
        file("empty", ""),
        file("private.gpg", secret),
        file("both.gpg", both),
        file("again.gpg", binary),
      ),
      [
        `1: no file "${join(folder, "absent")}"`,
        "2: no PGP key of version 4",
        "3: no PGP key of version 4",
        "4: a private key",
        "5: 2 keys in one file",
        "6: the key of Alice <alice@example.com>, who is in the list already",
      ],
    );
  });

  it("are parsed without an exception, whatever bytes they contain", async () => {
    await fc.assert(
      fc.property(fc.nat(binary.length - 1), fc.nat(255), fc.nat(binary.length), (at, byte, length) => {
        const bytes = Buffer.from(binary);
        bytes[at] = byte;
        pgpFile(bytes.subarray(0, length));
      }),
      propertyRuns(100),
    );
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => void pgpFile(Buffer.from(bytes))),
      propertyRuns(100),
    );
  });
});
