import assert from "node:assert/strict";
import { Journal } from "../../../../components/cluster/journal.ts";
import type { OpenBao } from "../../../../components/openbao/openBaoClient.ts";
import type { Step, AnyContext } from "../../../../components/run/step.ts";
import { stepInput } from "../../../support/fixtures/stepInputs.ts";
import { compareHardened } from "../../../../components/steps/harden/compareHardened.ts";
import { hardenInventory } from "../../../../components/steps/harden/hardenInventory.ts";
import { hardenShares } from "../../../../components/steps/harden/hardenShares.ts";
import { sealMigration } from "../../../../components/steps/harden/sealMigration.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { served } from "../../../support/fakes/comparing.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";
import { PGP } from "../../../support/fixtures/pgp.ts";
import { SealFixture } from "../../../support/fixtures/sealFixture.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";
import { logTo } from "../../../support/printed.ts";

const SHARES = { pgpKeys: [PGP.alice, PGP.bob], needed: 2, file: "no-such-folder/shares" };
const POLICY = "check-key-share";

describe("the comparison of the content in stage harden (F23)", () => {
  let seals: SealFixture;
  let content: ModelContent;
  let said: string[];
  beforeEach(async () => {
    seals = new SealFixture("inventory-harden");
    content = modelContent();
    said = [];
    await seals.done("resume");
    await run("first", hardenInventory);
  });

  /** Runs one step as part of the `pulumi up` whose Lease holder is `holder`. */
  function run(holder: string, step: Step, input: Partial<AnyContext["input"]> = {}) {
    const { context } = seals;
    return runPhases(step, {
      ...context,
      input: { ...context.input, step: step.id, ...input },
      journal: new Journal(context.kube, "openbao", holder),
      lease: { ...context.lease, holder },
      bao: killedAtRotation(served(context, new ModelOpenBao(content))),
      log: logTo(said),
    });
  }

  /**
   * Lets the step create the key holders' token and policy, and interrupts the run before any key share
   * exists.
   */
  function killedAtRotation(bao: AnyContext["bao"]): AnyContext["bao"] {
    const request =
      (server: OpenBao): OpenBao["request"] =>
      async (method, path, call) => {
        if (path.startsWith("/v1/sys/rotate/root/")) throw new Error("killed");
        if (method === "PUT" && path.endsWith(POLICY)) content.policies[POLICY] = "path {}";
        else if (!/^\/v1\/auth\/token\/(revoke|create)$/.test(path))
          return server.request(method, path, call);
        return { status: 204, body: {} };
      };
    return (pod) => ({ where: pod, close: () => undefined, request: request(bao(pod)) });
  }

  const inventories = async () =>
    (await seals.context.journal.entries()).filter(
      ({ step, beat }) => step === "inventory-harden" && beat === "done",
    ).length;

  it("does not report an item that was deleted before the seal changed, because a later run takes a new inventory", async () => {
    delete content.kv1["top"];
    // Pulumi creates all steps of the stage again after the stage was undone.
    assert.equal((await run("second", hardenInventory)).result, "already-done");
    await run("second", sealMigration);
    const { observed } = await run("second", compareHardened);
    assert.deepEqual([observed["lost"], observed["excused"], await inventories()], [0, 0, 2]);
  });

  it("takes no second inventory within the run that took the first", async () => {
    await run("first", sealMigration);
    assert.equal(await inventories(), 1);
  });

  it("reports an item that was deleted after a node with the new seal became leader, until the config accepts its id", async () => {
    seals.nodes["openbao-2"] = { loaded: "static", sealed: false };
    seals.lead("openbao-2");
    delete content.kv1["top"];
    await run("second", sealMigration);
    assert.equal(await inventories(), 1);
    await assert.rejects(
      run("second", compareHardened),
      /^Refused: found 1 item lost .*inventory\.accepted.*stop here: the key Secret is untouched \[F23\]$/,
    );
    const [, id = ""] = /^lost: kv1 item (\S{8}):/.exec(said.find((line) => line.startsWith("lost")) ?? "")!;
    const inventory = { accepted: [id], namesFile: "/tmp/names" };
    const { accepted, namesFile } = stepInput("compare-hardened", configOf({ inventory }));
    assert.equal(namesFile, inventory.namesFile);
    assert.equal((await run("third", compareHardened, { accepted })).observed["excused"], 1);
  });

  it("reports neither an item deleted before the new key shares exist, nor the temporary policy of an interrupted run", async () => {
    const input = { harden: { shares: SHARES, keepKeyIn: "key" } };
    await assert.rejects(run("first", hardenShares, input), /killed/);
    delete content.kv1["top"];
    await assert.rejects(run("second", hardenShares, input), /killed/);
    assert.equal(await inventories(), 2);
    delete content.policies[POLICY];
    const { observed } = await run("third", compareHardened, input);
    assert.deepEqual([observed["lost"], observed["excused"]], [0, 1]);
  });

  it("runs again if a later run has changed the seal after the last comparison", async () => {
    await run("first", compareHardened);
    assert.equal((await run("first", compareHardened)).result, "already-done");
    await run("second", sealMigration);
    assert.equal((await run("second", compareHardened)).result, "done");
  });
});
