import assert from "node:assert/strict";
import { DELIVERIES } from "../../../components/config/deliveryConfig.ts";
import { planSteps, stepsForConfig } from "../../../components/run/plan.ts";
import { derive } from "../../../rehearsal/like/derive.ts";
import { unrehearsedSteps } from "../../../rehearsal/like/likeSteps.ts";
import type { Production } from "../../../rehearsal/like/production.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { stackConfig } from "../../../rehearsal/scenarios/stackConfig.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { productionOf } from "./productionOf.ts";

const [file, snapshotFile] = ["/backups/real.tar.gz", "/backups/real.snap"];

/** Returns the ids of the steps in the plan of the stack that `rehearse --like` creates. */
async function rehearsedSteps(production: Production): Promise<string[]> {
  const { words, config } = derive(production);
  const options = parseOptions([...words, "--like", "prod", "--context", "spare"]);
  const own = await stackConfig(options, "/run", "/run/platform", [], () => undefined);
  return stepsForConfig(configOf({ ...own, ...config })).map(({ id }) => id);
}

describe("the steps that rehearse --like plans", () => {
  for (const delivery of DELIVERIES)
    it(`equal production's steps with delivery ${delivery}, for 1, 3 and 5 replicas and each choice of backups`, async () => {
      for (const replicas of [1, 3, 5])
        for (const backup of [undefined, { file }, { snapshotFile }, { file, snapshotFile }]) {
          const production = productionOf({ config: { delivery, replicas, ...(backup && { backup }) } });
          assert.deepEqual(
            await rehearsedSteps(production),
            stepsForConfig(production.config).map(({ id }) => id),
          );
        }
    });

  it("do not write to production's backup files", () =>
    assert.doesNotMatch(
      JSON.stringify(derive(productionOf({ config: { backup: { file, snapshotFile } } }))),
      /real\./,
    ));

  it("leave out an optional step of production only if the report gives a reason", async () => {
    const plain = productionOf({ config: { delivery: "external", backup: { file, snapshotFile } } });
    const optional = { talos: { nodes: ["node"] }, externalSecrets: [{}], git: { keySecret: "keys.yaml" } };
    const config = Object.assign({ ...plain.config }, optional);
    const planned = stepsForConfig(config).map(({ id }) => id);
    assert.deepEqual(
      planSteps(3).filter(
        ({ id, stage }) => !["harden", "rollback"].includes(stage) && !planned.includes(id),
      ),
      [],
      "this production must have every optional step",
    );
    const lines = unrehearsedSteps(config, await rehearsedSteps({ ...plain, config }));
    assert.deepEqual(
      lines.map((line) => /^step (\S+) of stage \w+: \w/.exec(line)?.[1]),
      ["talos-firewall", "external-secrets", "git-keys-land"],
    );
  });
});
