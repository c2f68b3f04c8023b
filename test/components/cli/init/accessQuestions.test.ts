import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { askForKeyFile } from "../../../../components/cli/init/accessQuestions.ts";
import type { Discovered } from "../../../../components/cli/init/discover.ts";
import { answering } from "../../../support/fakes/fakeDialogue.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("init's question about a key file", () => {
  const KEY = randomBytes(32).toString("hex");
  const serverWith = (type: string) => ({ seal: { type, threshold: 1 } }) as Discovered;

  it("is repeated until a file can be used, and never shows a key that was typed instead", async () => {
    const path = join(tempFolder("keys"), "shares");
    writeFileSync(path, KEY, { mode: 0o600 });
    const user = answering(KEY, `${path}.none`, path);
    assert.equal((await askForKeyFile(serverWith("shamir"), {}, user)).keyFile?.path, path);
    assert.equal(user.screen.filter((text) => text.startsWith("That cannot be used")).length, 2);
    assert.ok(!user.screen.join().includes(KEY));
  });

  it("leaves the unsealing to key holders if the user only presses Enter", async () =>
    assert.deepEqual(await askForKeyFile(serverWith("shamir"), {}, answering("")), {}));

  it("is not asked with auto-unseal, or with --unseal people", async () => {
    const user = answering();
    await askForKeyFile(serverWith("transit"), {}, user);
    await askForKeyFile(serverWith("shamir"), { unseal: "people" }, user);
    assert.deepEqual(user.screen, []);
  });
});
