import assert from "node:assert/strict";
import {
  parseRollbackArguments,
  refuseUnsupportedMode,
  runRollback,
} from "../../../../components/cli/rollback/rollbackCommand.ts";
import type { MigrationConfig } from "../../../../components/config/configSchema.ts";
import { STAGE_EXIT } from "../../../../components/cli/stage/stageRun.ts";
import { FakePulumi } from "../../../support/fakes/fakePulumi.ts";

const wanted = (...words: string[]) => parseRollbackArguments(["prod", ...words]);

async function run(answer: string | undefined, ...words: string[]) {
  const io = Object.assign(new FakePulumi().withStackFile(), { answer });
  const note = (what: string) => () => (io.calls.push([what]), Promise.resolve([`${what}ed`]));
  const code = await runRollback(wanted(...words), io, { count: note("count"), save: note("save") });
  assert.deepEqual(io.left(), []);
  return [code, ...io.shortCalls()];
}

describe("npm run rollback", () => {
  it("uses the mode keep-writes by default, and the mode one-node with --one-node", async () => {
    assert.deepEqual(await run("yes"), [
      STAGE_EXIT.done,
      "draft rollback=keep-writes",
      "preview",
      "set rollback=keep-writes",
      "up",
    ]);
    assert.deepEqual(await run("yes", "--one-node"), [
      STAGE_EXIT.done,
      "draft rollback=one-node",
      "preview",
      "set rollback=one-node",
      "up",
    ]);
  });

  it('leaves the stack\'s config unchanged unless the user types "yes"', async () => {
    for (const answer of ["y", undefined])
      assert.deepEqual(await run(answer, "--discard-writes"), [
        STAGE_EXIT.refused,
        "draft rollback=discard-writes",
        "preview",
        "count",
      ]);
  });

  it("counts the writes before it asks, and counts them again and saves a snapshot before it discards them", async () => {
    const calls = [
      "draft rollback=discard-writes",
      "preview",
      "count",
      "count",
      "save",
      "set rollback=discard-writes",
      "up",
    ];
    assert.deepEqual(await run("yes", "--discard-writes"), [STAGE_EXIT.done, ...calls]);
  });

  it("refuses two modes at once, an unknown flag and a second stack", () => {
    assert.throws(() => wanted("--one-node", "--discard-writes"), /Choose one/);
    assert.throws(() => wanted("--force"), /Unknown option/);
    assert.throws(() => wanted("dev"), /Unknown argument "dev"/);
  });

  it("refuses a mode that the migration method does not support, and names the modes that it supports", () => {
    const on =
      (carry: string, ...words: string[]) =>
      () =>
        refuseUnsupportedMode(wanted(...words), { carry } as MigrationConfig);
    assert.throws(on("none", "--discard-writes"), /prod --one-node$/);
    assert.throws(on("reseed"), /prod --one-node\n.*\n.*prod --discard-writes$/);
    const supported = [on("migrate"), on("none"), on("none", "--one-node"), on("reseed", "--discard-writes")];
    for (const fits of supported) fits();
  });
});
