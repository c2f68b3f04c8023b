import assert from "node:assert/strict";
import { Journal } from "../../../../components/cluster/journal";
import type { OpenBao } from "../../../../components/openbao/openBaoClient";
import type { Step, AnyContext } from "../../../../components/run/step";
import { stepInput } from "../../../support/stepInputs";
import { compareHardened } from "../../../../components/steps/harden/compareHardened";
import { hardenInventory } from "../../../../components/steps/harden/hardenInventory";
import { hardenShares } from "../../../../components/steps/harden/hardenShares";
import { sealMigration } from "../../../../components/steps/harden/sealMigration";
import { runPhases } from "../../../../components/steps/runStep";
import { served } from "../../../support/comparing";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao";
import { PGP } from "../../../support/pgp";
import { SealFixture } from "../../../support/fixtures/sealFixture";
import { configOf } from "../../../support/fixtures/gateFixture";
import { logTo } from "../../../support/printed";

const SHARES = { pgpKeys: [PGP.alice, PGP.bob], needed: 2, file: "no-such-folder/shares" };
const POLICY = "check-key-share";

describe("what clients delete while stage harden is under way (F23)", () => {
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

  /** One step in the `pulumi up` of this name. */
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

  /** Lets people's token be made, and ends the run before any key share is. */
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

  it("is no loss before the seal changes: a later run takes the inventory again", async () => {
    delete content.kv1["top"];
    // As where the stage was taken back, and Pulumi makes all its steps again.
    assert.equal((await run("second", hardenInventory)).result, "already-done");
    await run("second", sealMigration);
    const { observed } = await run("second", compareHardened);
    assert.deepEqual([observed["lost"], observed["excused"], await inventories()], [0, 0, 2]);
  });

  it("costs no second inventory in the run that has taken one", async () => {
    await run("first", sealMigration);
    assert.equal(await inventories(), 1);
  });

  it("is reported once a node with the new seal has led, and accepted by its id", async () => {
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

  it("is no loss while people are awaited, and neither is the policy that a killed run has left", async () => {
    const input = { harden: { shares: SHARES, keepKeyIn: "key" } };
    await assert.rejects(run("first", hardenShares, input), /killed/);
    delete content.kv1["top"];
    await assert.rejects(run("second", hardenShares, input), /killed/);
    assert.equal(await inventories(), 2);
    delete content.policies[POLICY];
    const { observed } = await run("third", compareHardened, input);
    assert.deepEqual([observed["lost"], observed["excused"]], [0, 1]);
  });

  it("is compared once more where the stage is done again, for something else", async () => {
    await run("first", compareHardened);
    assert.equal((await run("first", compareHardened)).result, "already-done");
    await run("second", sealMigration);
    assert.equal((await run("second", compareHardened)).result, "done");
  });
});
