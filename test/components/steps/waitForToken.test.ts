import assert from "node:assert/strict";
import { openRequest } from "../../../components/gate/status/advice.ts";
import { reveal } from "../../../components/openbao/keys/concealed.ts";
import { StillWaiting } from "../../../components/run/until.ts";
import { compareCutover } from "../../../components/steps/cutover/compareCutover.ts";
import { unseal } from "../../../components/steps/cutover/unseal.ts";
import { rollbackCompare } from "../../../components/steps/rollback/rollbackCompare.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import { comparing } from "../../support/fakes/comparing.ts";
import { intercepted, peer } from "../../support/fakes/fakeOpenBao.ts";
import { asColleague, WITHOUT_TOKEN } from "../../support/takeOver/colleague.ts";
import { keyFileWith } from "../../support/fixtures/keyFiles.ts";
import { pausedOnRaft } from "../../support/fixtures/stepContext.ts";
import { printed } from "../../support/printed.ts";
import { refuses, rejection } from "../../support/refuses.ts";
import { resultOf } from "../../../components/run/state/readState.ts";
import { deriveState } from "../../../components/run/state/deriveState.ts";

const OWN_TOKEN = "s.colleagueColleague0000001";

describe("if the run that ends the outage has no valid token,", () => {
  for (const [lack, settings] of Object.entries(WITHOUT_TOKEN)) {
    it(`step unseal-0 succeeds with ${lack}, and records no peers`, async () => {
      const { observed } = await runPhases(unseal, asColleague(pausedOnRaft("unseal-0").context, settings()));
      assert.deepEqual([observed["peers"], observed["peersUnchecked"]], [undefined, true]);
    });

    // A rollback that discards the writes does not wait if its token is rejected. Another test covers that.
    for (const step of lack === "an expired token" ? [compareCutover] : [compareCutover, rollbackCompare])
      it(`step ${step.id} waits if it has ${lack}, and later compares the items with another token and no unseal key`, async () => {
        const { context } = await comparing();
        await context.journal.append({ step: "inventory-cutover", beat: "done", observed: {} });
        const bao = intercepted(context, ({ call }) =>
          [undefined, OWN_TOKEN].includes(reveal(call?.token)) ? undefined : { status: 403, body: {} },
        );
        const run = (token: object) =>
          runPhases(step, asColleague({ ...context, bao }, { step: step.id, ...token }));
        const error = await rejection(run(settings()));
        assert.ok(error instanceof StillWaiting, String(error));
        assert.match(printed(error), /^OpenBao is available.*\nLog in/);
        assert.equal(await resultOf(context, step.id), undefined);
        assert.equal(openRequest(deriveState(await context.journal.entries()))?.asked, "token");
        const { observed } = await run({ tokenFile: keyFileWith(OWN_TOKEN) });
        // The digests of the values open only with the first token.
        assert.partialDeepStrictEqual(observed, { wasLocked: true, lost: 0, regressed: 0, decrypted: 1 });
      });
  }

  it("the comparison refuses a wrong Raft address that step unseal-0 could not check (I15)", async () => {
    const { context } = await comparing();
    await context.journal.append({ step: "unseal-0", beat: "done", observed: { peersUnchecked: true } });
    const body = { data: { config: { servers: [peer(0, { address: "10.0.0.7:8201" })] } } };
    const bao = intercepted(context, ({ path }) =>
      path.endsWith("/raft/configuration") ? { status: 200, body } : undefined,
    );
    await refuses(compareCutover.act({ ...context, bao }), "I15");
  });
});
