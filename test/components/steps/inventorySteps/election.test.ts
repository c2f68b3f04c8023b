import assert from "node:assert/strict";
import type { OpenBaoReply } from "../../../../components/openbao/openBaoClient.ts";
import { compareStep } from "../../../../components/steps/inventorySteps.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { comparing } from "../../../support/fakes/comparing.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";

/** What a node answers that leads no longer, where it knows who does. */
const REDIRECT = { status: 307, body: undefined };
/** The same while nobody does (http/handler.go of OpenBao 2.4.0). */
const NO_LEADER = {
  status: 500,
  body: { errors: ["local node not active but active cluster node not found"] },
};

/** The active node answers so to its reads of the content for which `lost` says so. */
function deposed(ctx: AnyContext, lost: (read: number) => boolean, answer: object = REDIRECT): AnyContext {
  let read = 0;
  const bao = intercepted(ctx, ({ path }) =>
    path.startsWith("/v1/secret/") && lost(++read) ? (answer as OpenBaoReply) : undefined,
  );
  return { ...ctx, bao };
}

describe("the comparison of the content, if a leader election happens during it (F42, F48),", () => {
  it("starts again with the new leader, and succeeds", async () => {
    const { context, said } = await comparing();
    const { result, observed } = await runPhases(
      compareStep("compare-verify"),
      deposed(context, (read) => read === 2),
    );
    assert.deepEqual([result, observed["lost"], observed["regressed"]], ["done", 0, 0]);
    assert.equal(said.filter((line) => line.includes("is no longer the active node")).length, 1);
  });

  it("starts again, and reports no lost entry, if a standby without a leader answers every read with HTTP 500", async () => {
    const { context, said } = await comparing();
    const isNoticed = () => said.some((line) => line.includes("is no longer the active node"));
    const leaderless = deposed(context, () => !isNoticed(), NO_LEADER);
    const { result, observed } = await runPhases(compareStep("compare-verify"), leaderless);
    assert.deepEqual([result, observed["lost"], observed["regressed"]], ["done", 0, 0]);
    assert.ok(isNoticed());
  });

  it("notices the election even if the former leader still answers every read as a standby, as OpenBao 2.5 does", async () => {
    const { context, said } = await comparing();
    const isNoticed = () => said.some((line) => line.includes("is no longer the active node"));
    let looks = 0;
    // The first look finds the leader, and the second one is after the last read.
    const bao = intercepted(context, ({ path }) =>
      path === "/v1/sys/leader" && ++looks > 1 && !isNoticed()
        ? { status: 200, body: { is_self: false } }
        : undefined,
    );
    const { result } = await runPhases(compareStep("compare-verify"), { ...context, bao });
    assert.deepEqual([result, isNoticed()], ["done", true]);
  });

  it("fails with advice once the leader has changed four times", async () => {
    const { context, said } = await comparing();
    const always = deposed(context, () => true);
    await assert.rejects(
      runPhases(compareStep("compare-verify"), always),
      /^Error: the active node changed 4 times.*answered 307.*too slow.* \[F48\]$/,
    );
    assert.equal(said.filter((line) => line.includes("is no longer the active node")).length, 3);
  });
});
