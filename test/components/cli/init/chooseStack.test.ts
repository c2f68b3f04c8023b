import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { chooseStackName } from "../../../../components/cli/init/chooseStack.ts";
import { writeProjectFiles } from "../../../../components/cli/init/project.ts";
import { stackFile } from "../../../../components/cli/stackFile.ts";
import { answering } from "../../../support/fakes/fakeDialogue.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("the name of a new stack", () => {
  let folder: string;
  beforeEach(() => writeProjectFiles((folder = tempFolder("init"))));

  it("is not asked for if the requested name is free", async () => {
    const user = answering();
    assert.equal(await chooseStackName("prod", { folder, inBackend: ["other"] }, user), "prod");
    assert.deepEqual(user.screen, []);
  });

  it("defaults to the first numbered name that neither the backend nor the project folder has", async () => {
    writeFileSync(stackFile(folder, "prod-2"), "encryptionsalt: x\n");
    assert.equal(await chooseStackName("prod", { folder, inBackend: ["prod"] }, answering("")), "prod-3");
  });

  it("is asked for again after a name that is taken or invalid", async () => {
    const user = answering("prod", "../x", " lab ");
    assert.equal(await chooseStackName("prod", { folder, inBackend: ["prod"] }, user), "lab");
    assert.match(user.screen.join("\n"), /prod is taken, too[^]*"..\/x" is not a valid stack name/);
  });

  it("causes an error that suggests --stack if the name is taken and nobody answers the question", async () => {
    await assert.rejects(
      chooseStackName("prod", { folder, inBackend: ["prod"] }, answering()),
      /Nothing was written.*--stack prod-2/,
    );
  });
});
