import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { snapshotCommand } from "../../../components/cli/snapshotCommand.ts";
import { stackFile } from "../../../components/cli/stackFile.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the command snapshot", () => {
  const start = process.cwd();
  afterEach(() => process.chdir(start));

  for (const key of ["keyFile", "keySecret", "tokenFile", "tls", "unseal"])
    it(`fails, instead of using the default, if the config key ${key} is encrypted`, async () => {
      process.chdir(tempFolder("snapshot"));
      const config = {
        "openbao-migration:context": "no-such-context",
        [`openbao-migration:${key}`]: { secure: "v1" },
      };
      writeFileSync(stackFile(".", "prod"), JSON.stringify({ config }));
      await assert.rejects(
        async () => snapshotCommand.run(["prod", "a.snap"]),
        new RegExp(`${key} as an encrypted secret`),
      );
    });
});
