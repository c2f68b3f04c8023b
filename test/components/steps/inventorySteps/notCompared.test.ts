import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod";
import { TOKENS } from "../../../../components/openbao/inventory/compareInventory";
import { loadInventory, saveInventory } from "../../../../components/openbao/inventory/inventoryStore";
import { compareStep, inventoryStep } from "../../../../components/steps/inventorySteps";
import { runPhases } from "../../../../components/steps/runStep";
import type { AnyContext } from "../../../../components/run/step";
import { compareCutover } from "../../../../components/steps/cutover/compareCutover";
import { comparing } from "../../../support/fakes/comparing";
import type { ModelContent } from "../../../support/fakes/modelOpenBao";
import { refuses } from "../../../support/refuses";

const NOT_COMPARED = /Not compared through the API: the content of 1 mount or path \(cloud\)/;

describe("a mount whose content no reader here knows (F23)", () => {
  it("is told by number and type, never by its path, in the log and in the facts that the report shows", async () => {
    const { context, said } = await comparing();
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    assert.deepEqual(
      [observed["mountsNotCompared"], observed["typesNotCompared"], observed["entriesNotCompared"]],
      [1, "cloud", 0],
    );
    assert.ok(said.some((line) => NOT_COMPARED.test(line)));
    assert.ok(!JSON.stringify([observed, said]).includes("cloud/"));
  });

  it("is told before the cutover, too, when the inventory is taken", async () => {
    const { context, said } = await comparing();
    await inventoryStep("inventory-restored", "restored", "moved").act(context);
    assert.ok(said.some((line) => NOT_COMPARED.test(line)));
  });
});

describe("tokens and leases after the move (F23)", () => {
  const COUNTS = ["tokensBefore", "tokensAfter", "leasesBefore", "leasesAfter"];

  it("are counted, and fewer than before are no finding: they expire", async () => {
    const { context, said } = await comparing((content) => (content.tokens = ["a"]));
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    assert.deepEqual(
      COUNTS.map((key) => observed[key]),
      [2, 1, 1, 1],
    );
    assert.ok(!said.some((line) => /token|lease/.test(line)));
  });

  it("stop the comparison where no token is listed: the one in use would be", async () => {
    const { context } = await comparing((content) => (content.tokens = []));
    await refuses(runPhases(compareStep("compare-verify"), context), "F23", /lists no token, but listed 2 /);
    assert.equal(await context.journal.done("compare-verify"), undefined);
  });

  it("are warned of where no lease is left, and stop nothing: all may have expired", async () => {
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
    const before = (await loadInventory(kube, "openbao", "cutover"))!;
    const counts = { tokens: counted.tokens, leases: { "cloud/": counted.leases } };
    await saveInventory(kube, "openbao", label, { ...before, counts });
    return fixture;
  }

  it("are warned of, in the log and the journal, where one in ten is left or fewer", async () => {
    const { context, said } = await after({ tokens: 20, leases: 900 }, ["a", "b"]);
    const { observed } = await runPhases(compareStep("compare-verify"), context);
    const warnings = said.filter((line) => line.startsWith("warning: "));
    assert.deepEqual(
      warnings.map((line) => line.split(".")[0]),
      ["warning: 2 of 20 tokens are left", "warning: 1 of 900 leases are left"],
    );
    assert.deepEqual(observed["warnings"], warnings);
  });

  it("stop the comparison where of many tokens only the one in use is left, until somebody says that they ran out", async () => {
    const { context } = await after({ tokens: 5000, leases: 1 }, ["own"]);
    const run = (input: object) =>
      runPhases(compareStep("compare-verify"), { ...context, input: { ...context.input, ...input } });
    await assert.rejects(
      run({}),
      /^Refused: the server lists only one token, .* listed 5000 .*inventory\.volatile/,
    );
    assert.equal((await run({ volatile: [TOKENS] })).result, "done");
  });

  it("may run out after the inventory of a new store: those of its Jobs, or of a snapshot", async () => {
    const { context } = await after({ tokens: 20, leases: 1 }, ["own"], "reseeded");
    const input = { ...context.input, method: MIGRATION_METHODS.reseed };
    assert.equal((await runPhases(compareStep("compare-verify"), { ...context, input })).result, "done");
  });
});

describe("what differs minutes after the stop, with the other writers paused (F23)", () => {
  const rewrite = (content: ModelContent) => (content.policies["default"] = 'path {"other"}');

  it("stops the cutover where no client writes it, and says how to let it go", async () => {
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

  it("is told and stops nothing where clients write it, nor in stage verify, days later", async () => {
    const written = await comparing((content) => (content.kv1["top"] = { n: 2 }));
    assert.equal((await runPhases(compareCutover, written.context)).observed["changed"], 1);
    const later = await comparing(rewrite);
    assert.equal((await runPhases(compareStep("compare-verify"), later.context)).observed["changed"], 1);
  });
});
