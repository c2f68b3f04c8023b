import assert from "node:assert/strict";
import { parseConfig } from "../../../config.ts";
import { stepsForConfig } from "../../../components/run/plan.ts";
import { stepInput } from "../../support/fixtures/stepInputs.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";

const SEAL = { seal: { stanza: "seal.hcl" }, keepKeyIn: "key" };

function faults(values: Record<string, unknown>): string[] {
  const result = parseConfig({ stage: "harden", ...values });
  return result.ok ? [] : result.findings.map(({ key }) => key.replace("openbao-migration:", ""));
}

describe("the config for stage harden", () => {
  it("requires a task and harden.keepKeyIn, and refuses a new seal together with unseal: people", () => {
    assert.deepEqual(faults({ harden: SEAL }), []);
    assert.deepEqual(faults({}), ["harden"]);
    assert.deepEqual(faults({ harden: { seal: SEAL.seal } }), ["harden.keepKeyIn"]);
    assert.deepEqual(faults({ harden: SEAL, unseal: "people" }), ["harden.seal"]);
  });

  it("is refused with git.keySecret, because Git would restore the old key", () => {
    const git = { checkout: ".", helmRelease: "hr.yaml", keySecret: "unseal.yaml" };
    assert.deepEqual(faults({ harden: SEAL, git }), ["git.keySecret"]);
  });

  it("changes neither the steps nor the step inputs of the other stages, so that no finished step runs again", () => {
    const [plain, hardened] = [configOf({ stage: "land" }), configOf({ stage: "harden", harden: SEAL })];
    const others = stepsForConfig(hardened).filter(({ stage }) => stage !== "harden");
    assert.deepEqual(others, stepsForConfig(plain));
    for (const { id } of others) assert.deepEqual(stepInput(id, hardened), stepInput(id, plain), id);
  });
});
