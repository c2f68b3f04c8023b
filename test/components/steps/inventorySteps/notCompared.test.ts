import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod.ts";
import { TOKENS } from "../../../../components/openbao/inventory/compareInventory.ts";
import { loadInventory, saveInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { compareStep, inventoryStep } from "../../../../components/steps/inventorySteps.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { compareCutover } from "../../../../components/steps/cutover/compareCutover.ts";
import { comparing } from "../../../support/fakes/comparing.ts";
import type { ModelContent } from "../../../support/fakes/modelOpenBao.ts";
import { refuses } from "../../../support/refuses.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const NOT_COMPARED = /Not compared through the API: the content of 1 mount or path \(cloud\)/;

describe("a mount of a type whose content the inventory cannot read (F23)", () => {
  it("is reported as not compared, by count and type but never by its path, in the log and in the step's result", async () => {
    const { context, said } = await comparing();
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    assert.deepEqual(
      [observed["mountsNotCompared"], observed["typesNotCompared"], observed["entriesNotCompared"]],
      [1, "cloud", 0],
    );
    assert.ok(said.some((line) => NOT_COMPARED.test(line)));
    assert.ok(!JSON.stringify([observed, said]).includes("cloud/"));
  });

  it("is already reported as not compared when an inventory is taken", async () => {
    const { context, said } = await comparing();
    await inventoryStep("inventory-restored", "restored", "moved").act(context);
    assert.ok(said.some((line) => NOT_COMPARED.test(line)));
  });
});

describe("the comparison of tokens and leases after the migration (F23)", () => {
  const COUNTS = ["tokensBefore", "tokensAfter", "leasesBefore", "leasesAfter"];

  it("records their counts, and does not warn of one token fewer, because tokens expire", async () => {
    const { context, said } = await comparing((content) => (content.tokens = ["a"]));
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    assert.deepEqual(
      COUNTS.map((key) => observed[key]),
      [2, 1, 1, 1],
    );
    assert.ok(!said.some((line) => /token|lease/.test(line)));
  });

  it("refuses if the server lists no token, because at least the token in use must be listed", async () => {
    const { context } = await comparing((content) => (content.tokens = []));
    await refuses(runPhases(compareStep("compare-verify"), context), "F23", /lists no token, but listed 2 /);
    assert.equal(await resultOf(context, "compare-verify"), undefined);
  });

  it("only warns if no lease is left, because all of them may have expired", async () => {
    const { context, said } = await comparing((content) => (content.leases = []));
    const { result, observed } = await runPhases(compareStep("compare-verify"), context);
    assert.deepEqual([result, observed["leasesBefore"], observed["leasesAfter"]], ["done", 1, 0]);
    assert.ok(said.some((line) => /^warning: 0 of 1 leases are left\./.test(line)));
  });

  /** As if the inventory had counted so many; the server lists one lease, and those tokens. */
  async function after(
    counted: { tokens: number; leases: number },
    tokens: string[],
    label = "cutover",
  ): Promise<{ context: AnyContext; said: string[] }> {
    const fixture = await comparing((content) => (content.tokens = tokens));
    const { kube } = fixture.context;
    const before = (await loadInventory(storeOf(kube), "cutover"))!;
    const counts = { tokens: counted.tokens, leases: { "cloud/": counted.leases } };
    await saveInventory(storeOf(kube), label, { ...before, counts });
    return fixture;
  }

  it("warns, in the log and in the step's result, if at most a tenth of the tokens or leases is left", async () => {
    const { context, said } = await after({ tokens: 20, leases: 900 }, ["a", "b"]);
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    const warnings = said.filter((line) => line.startsWith("warning: "));
    assert.deepEqual(
      warnings.map((line) => line.split(".")[0]),
      ["warning: 2 of 20 tokens are left", "warning: 1 of 900 leases are left"],
    );
    assert.deepEqual(observed["warnings"], warnings);
  });

  it("refuses if only the token in use is left of many, unless inventory.volatile lists the tokens", async () => {
    const { context } = await after({ tokens: 5000, leases: 1 }, ["own"]);
    const run = (input: object) =>
      runPhases(compareStep("compare-verify"), { ...context, input: { ...context.input, ...input } });
    await assert.rejects(
      run({}),
      /^Refused: the server lists only one token, .* listed 5000 .*inventory\.volatile/,
    );
    assert.equal((await run({ volatile: [TOKENS] })).result, "done");
  });

  it("passes after a reseed even if only the token in use is left, because the tokens of the reseed's Jobs may expire", async () => {
    const { context } = await after({ tokens: 20, leases: 1 }, ["own"], "reseeded");
    const input = { ...context.input, method: MIGRATION_METHODS.reseed };
    assert.equal((await runPhases(compareStep("compare-verify"), { ...context, input })).result, "done");
  });
});

describe("an item that has changed since the inventory of the cutover (F23)", () => {
  const rewrite = (content: ModelContent) => (content.policies["default"] = 'path {"other"}');

  it("makes step compare-cutover refuse if it is a policy, which clients do not write, until inventory.accepted has its id", async () => {
    const { context, said } = await comparing(rewrite);
    await assert.rejects(
      runPhases(compareCutover, context),
      /^Refused: 1 item \(policy\) changed since .*inventory\.namesFile .*inventory\.accepted.*inventory\.volatile/,
    );
    const [, id = ""] = /^changed: policy item (\S{8}):/.exec(
      said.find((line) => line.startsWith("changed"))!,
    )!;
    const input = { ...context.input, accepted: [id] };
    const { observed } = await runPhases(compareCutover, { ...context, input });
    assert.deepEqual([observed["changed"], observed["excused"]], [0, 1]);
  });

  it("is only counted as changed if it is a secret in step compare-cutover, or a policy in stage verify", async () => {
    const written = await comparing((content) => (content.kv1["top"] = { n: 2 }));
    assert.equal((await runPhases(compareCutover, written.context)).observed["changed"], 1);
    const later = await comparing(rewrite);
    assert.equal((await runPhases(compareStep("compare-verify"), later.context)).observed["changed"], 1);
  });
});
