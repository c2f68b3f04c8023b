import assert from "node:assert/strict";
import { keyBackupName } from "../../../../components/openbao/keys/keySecretWriter.ts";
import { backUpKeys } from "../../../../components/server/unseal/keyBackup.ts";
import type { Step } from "../../../../components/run/step.ts";
import { init } from "../../../../components/steps/cutover/init.ts";
import { restore } from "../../../../components/steps/cutover/restore.ts";
import { setAside } from "../../../../components/steps/cutover/setAside.ts";
import { EmptyStoreFixture, keySecretOf } from "../../../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET, SECRETS } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { printed } from "../../../support/printed.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

describe("the old store's keys, which an init Job could overwrite (devantler-tech/platform#1982),", () => {
  let empty: EmptyStoreFixture;

  /**
   * Runs step set-aside on a stopped server, restarts it on the empty volume, and returns the name of the
   * keys' copy.
   */
  async function aside(method: "restore" | "reseed"): Promise<string> {
    empty = await new EmptyStoreFixture(method).ready();
    empty.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    empty.stopped();
    await empty.snapshotted();
    await run(setAside);
    empty.statefulSet(1).pod0("rev-1");
    return String((await resultOf(empty.context, "set-aside"))?.observed["keyCopy"]);
  }

  const run = (step: Step) => empty.runAs(step);

  const writtenOver = (key = "theirs") => empty.kube.put(KEY_SECRET, keySecretOf(key, key));

  /** Restores the key Secret from its copy, as the command in the refusal does. */
  const putBack = (copy: string) =>
    empty.kube.mergePatch(KEY_SECRET, {
      data: empty.kube.peek<{ data: object }>(`${SECRETS}/${copy}`)!.data,
    });

  async function refusesWith(step: Step, copy: string): Promise<void> {
    const error = await refuses(run(step), "F26");
    assert.ok(
      printed(error).includes(`get secret ${copy} -o 'jsonpath=data: {.data}' | kubectl --context eu`),
    );
    assert.equal(empty.server.inits, 0);
  }

  for (const method of ["restore", "reseed"] as const)
    it(`are copied to an immutable Secret before the old store is set aside in a ${method}`, async () => {
      const copy = await aside(method);
      assert.equal(empty.stored("unseal-key", copy), empty.stored("unseal-key"));
      assert.equal(empty.kube.peek<{ immutable: boolean }>(`${SECRETS}/${copy}`)?.immutable, true);
      const made = empty.kube.writes
        .filter(({ verb }) => verb === "create")
        .map(({ path: at }) => at.split("/").at(-1));
      assert.ok(made.indexOf("secrets") >= 0 && made.indexOf("secrets") < made.indexOf("jobs"), String(made));
    });

  it("are copied only once, and different keys are later copied to another Secret", async () => {
    const copy = await aside("restore");
    assert.equal(await backUpKeys(empty.context), copy);
    writtenOver();
    const other = await backUpKeys(empty.context);
    assert.notEqual(other, copy);
    assert.equal(empty.stored("unseal-key", other), "theirs");
    assert.notEqual(empty.stored("unseal-key", copy), "theirs");
  });

  it("get a new copy in each reseed after a rollback, because they may have changed in between (F26)", async () => {
    const first = await aside("reseed");
    await empty.done("rollback-resume");
    writtenOver("rekeyed");
    const second = await backUpKeys(empty.context);
    assert.equal(second, `${first}-try-2`);
    assert.equal(empty.stored("unseal-key", second), "rekeyed");
  });

  for (const method of ["restore", "reseed"] as const)
    it(`come with a command to put them back if they were overwritten in a ${method}, and the keys that replaced them are copied too (F26)`, async () => {
      const copy = await aside(method);
      writtenOver();
      const why = await (method === "reseed" ? backUpKeys(empty.context) : run(restore)).then(
        String,
        printed,
      );
      const besides = / copied to (?:Secret )?"(openbao-unseal-kept-[0-9a-f]+)"/.exec(why)?.[1];
      assert.ok(besides !== undefined, why);
      assert.equal(empty.stored("unseal-key", besides), "theirs");
      assert.ok(why.includes(`get secret ${copy} `));
    });

  it("must be back in the key Secret before step set-aside starts its Job (F26)", async () => {
    empty = await new EmptyStoreFixture("restore").ready();
    empty.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    empty.stopped();
    const right = await backUpKeys(empty.context);
    await empty.snapshotted({ keyCopy: right });
    writtenOver();
    await refusesWith(setAside, right!);
    assert.equal(empty.kube.writes.filter(({ path }) => path.endsWith("/jobs")).length, 0);
    await putBack(right!);
    assert.equal((await run(setAside)).observed["keyCopy"], right);
  });

  for (const key of ["theirs", "REPLACE_AFTER_INIT"])
    it(`must be restored from their copy before step restore continues, if the key Secret now holds ${key === "theirs" ? "another program's keys" : "a placeholder"} (F26)`, async () => {
      const copy = await aside("restore");
      writtenOver(key);
      await refusesWith(restore, copy);
      await putBack(copy);
      assert.equal((await run(restore)).observed["clusterId"], "source");
    });

  it("must be restored from their copy before a reseed initialises, if they were overwritten (F26)", async () => {
    const copy = await aside("reseed");
    assert.equal(copy, keyBackupName(empty.context.input.keySecret));
    writtenOver();
    await refusesWith(init, copy);
    await putBack(copy);
    await run(init);
    assert.equal(empty.stored("unseal-key"), "made-key-1");
  });
});
