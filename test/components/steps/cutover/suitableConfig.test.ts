import assert from "node:assert/strict";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { valuesRecord } from "../../../../components/release/values/originalValues.ts";
import { rendersRaft } from "../../../../components/server/renderedConfig.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { refuseUnsuitableConfig } from "../../../../components/steps/cutover/suitableConfig.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { obeyed } from "../../../support/fixtures/obeyedFixture.ts";
import { annotated } from "../../../support/fixtures/rollbackFixture.ts";
import { RAFT_VALUES, SCALE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { fixtures } from "../../../support/fixtures/stepFixtures.ts";
import { refuses } from "../../../support/refuses.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const TRANSIT = [
  "inventory-cutover",
  { affected: { "transit-cache": { count: 1, mounts: ["t/"] } } },
] as const;
const LARGE = ["file-copy", { largest: 2_000_000 }] as const;

describe("a server config for Raft that was applied before the store was examined", () => {
  for (const [setting, [step, facts], hazard, lacks] of [
    ["disable_cache", TRANSIT, "F118", /lacks disable_cache[^]*were taken back/],
    ["max_entry_size", LARGE, "I13", /needs a max_entry_size[^]*were taken back/],
  ] as const)
    it(`is reverted, and the server is not stopped, if the chart does not render a setting that the store needs (${hazard}), namely ${setting}`, async () => {
      const fixture = await fixtures["paused"]!(new StepFixture("stop"));
      // This chart renders neither setting.
      fixture.rendered = (storage) =>
        fixture.serverConfig(
          `storage "${storage}" { path = "/openbao/data" }\nlistener "tcp" { tls_disable = 1 }`,
        );
      const recorded = await resultOf(fixture.context, step);
      await fixture
        .release(RAFT_VALUES, true)
        .rendered("raft")
        .done(step, { ...recorded?.observed, ...facts });
      const context = obeyed(annotated(fixture, valuesRecord(fluxRelease({ spec: { values: {} } }))));
      await refuses(runPhases(stop, context), hazard, lacks);
      assert.deepEqual([await rendersRaft(context), fixture.kube.writesTo(SCALE)], [false, []]);
    });

  for (const [title, [step, facts], config, input] of [
    [
      "disable_cache = true for a store with an affected transit mount",
      TRANSIT,
      'storage "raft" {}\ndisable_cache = true',
      {},
    ],
    [
      "the user's explicit disable_cache = false for a store with an affected transit mount",
      TRANSIT,
      'storage "raft" {}\ndisable_cache = false',
      {},
    ],
    [
      "the config key keepCache for a store with an affected transit mount",
      TRANSIT,
      'storage "raft" {}',
      { keepCache: true },
    ],
    [
      "the max_entry_size that an earlier release chose for a store with a large entry",
      LARGE,
      'storage "raft" {\nmax_entry_size = "2097152"\n}\ndisable_cache = true',
      {},
    ],
  ] as const)
    it(`is accepted with ${title}`, async () => {
      const { context } = await new StepFixture("stop").serverConfig(config).done(step, facts);
      await assert.doesNotReject(
        refuseUnsuitableConfig({ ...context, input: { ...context.input, ...input } }),
      );
    });
});
