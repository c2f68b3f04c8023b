import assert from "node:assert/strict";
import { unseal } from "../../../../components/cli/servers/unsealCommand.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { NoAnswer } from "../../../../components/openbao/openBaoClient.ts";
import { configOf, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { sealedInCutover, UNTIL_UNSEAL } from "../../../support/fixtures/movedStates.ts";
import { silent } from "../../../support/fixtures/sickServers.ts";
import { refuses, rejection } from "../../../support/refuses.ts";
import { OperatedCluster, podPath } from "../../cli/servers/operatedCluster.ts";
import { firstServerCheck, LOGS, screenOf, threeVoters, withLog } from "./realLogs.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const STARTED = "2026-11-24T08:00:00Z";
const LATER = "2026-11-24T08:30:00Z";
const UNSEAL = "npm run unseal -- prod";

/** The server accepts requests and answers none. `status` is what Kubernetes reports about its pod. */
function hang(cluster: OperatedCluster, n: number, status: object = unreadySince(LATER)): OperatedCluster {
  cluster.setSealed(n, true).server(n).failure = new NoAnswer("no answer within 10 ms");
  cluster.fixture.patch(podPath(n), { status });
  return cluster;
}

function unreadySince(lastTransitionTime: string): object {
  return {
    conditions: ["Ready", "ContainersReady"].map((type) => ({ type, status: "False", lastTransitionTime })),
    containerStatuses: [{ name: "openbao", ready: false, state: { running: { startedAt: STARTED } } }],
  };
}

describe("a server that hangs", () => {
  simulateTime();

  for (const n of [0, 1, 2])
    it(`is named by the commands status and unseal, with the advice to delete its pod, if it is openbao-${n}`, async () => {
      const cluster = hang(threeVoters(), n);
      const { state, served, text, commands } = await screenOf(cluster.fixture);
      assert.deepEqual([state, served], ["hanging", true]);
      assert.match(text, new RegExp(`there is a problem: openbao-${n} hangs\\..*connected to it are stuck`));
      assert.deepEqual(commands, [`kubectl -n openbao delete pod openbao-${n}`, UNSEAL]);
      await refuses(unseal(cluster.command()), "F43", /are stuck/, new RegExp(`delete pod openbao-${n}`));
      assert.deepEqual(cluster.events, []);
    });

  it("is recognised by the leader's log while its pod is still ready", async () => {
    const cluster = hang(threeVoters(), 1, {});
    withLog(cluster.fixture, 0, LOGS.leaderOfFrozen1);
    const { state, text } = await screenOf(cluster.fixture);
    assert.equal(state, "hanging");
    assert.match(text, /nor the leader openbao-0 gets an answer from openbao-1/);
  });

  it("is reported as hanging even if the other servers elect a leader only while the status waits for it", async () => {
    const cluster = hang(threeVoters(), 0);
    Object.assign(cluster.server(1), { health: 429, isLeader: false });
    const access = { ...cluster.fixture.access, groupTimeoutMs: 1500, retryMs: 750 };
    setTimeout(() => Object.assign(cluster.server(1), { health: 200, isLeader: true }), 800);
    const { diagnosis } = await readStatus(configOf({ stage: "land" }), access, "prod");
    assert.deepEqual([diagnosis.state, diagnosis.served], ["hanging", true]);
  });

  it("fails the check source-unsealed only if it is openbao-0", async () => {
    assert.equal(await firstServerCheck(hang(threeVoters(), 2).fixture), "PASS");
    assert.equal(await firstServerCheck(hang(threeVoters(), 0).fixture), "FAIL");
  });

  for (const [title, status] of [
    ["is ready, and only this machine gets no answer from it", {}],
    ["has not been ready since its start", unreadySince(STARTED)],
  ] as const)
    it(`is not diagnosed if the pod ${title}`, async () => {
      const { state, text, commands } = await screenOf(hang(threeVoters(), 2, status).fixture);
      assert.deepEqual([state, commands], ["available", []]);
      assert.match(text, /openbao-2 gave no answer within 1 s\. It may be starting, slow, or out of/);
    });

  for (const [why, plant, detail = ""] of [
    ["it is the only server", () => hang(new OperatedCluster(1), 0)],
    [
      "the other servers have no quorum without it",
      () => hang(threeVoters().setSealed(2, true), 0),
      ", because one of them is sealed",
    ],
    [
      "the other servers have no quorum without it",
      () => hang(hang(threeVoters(), 1), 0),
      ", because one of them hangs too",
    ],
    ["the other servers are not known to be voters", () => hang(threeVoters().journal(...UNTIL_UNSEAL), 1)],
    [
      "a new pod is not known to open its store",
      () => hang(threeVoters(), 1).fixture.patch(podPath(1), { spec: { volumes: [] } }),
    ],
  ] as const)
    it(`gets the advice not to delete its pod yet if ${why}${detail}`, async () => {
      const planted = plant();
      const { state, text } = await screenOf("fixture" in planted ? planted.fixture : planted);
      assert.equal(state, "unknown");
      assert.match(text, new RegExp(`hangs, or is very slow.*Do not delete the pod yet, because ${why}`));
      assert.doesNotMatch(text, /delete pod/);
    });

  it("gets no advice to delete its pod while the leader may need its vote", async () => {
    const cluster = hang(threeVoters().setSealed(2, true), 1);
    Object.assign(cluster.server(0), { health: 200, isLeader: true });
    const { served, commands } = await screenOf(cluster.fixture);
    assert.deepEqual([served, commands], [true, [UNSEAL, "kubectl -n openbao logs openbao-1 --tail=50"]]);
  });

  it("on a lost Kubernetes node gets the advice to restart its clients, and not to delete its pod", async () => {
    const conditions = [
      { type: "Ready", status: "False" },
      { type: "ContainersReady", status: "True" },
    ];
    for (const metadata of [{}, { deletionTimestamp: LATER }]) {
      const { fixture } = hang(threeVoters(), 1, { conditions });
      const { state, text, commands } = await screenOf(fixture.patch(podPath(1), { metadata }));
      assert.equal(state, "hanging");
      assert.match(text, /openbao-1 gives no answer, and its node node-1 no longer reports.*are stuck/);
      assert.deepEqual(commands, [
        "kubectl -n NAMESPACE rollout restart deployment NAME",
        "kubectl describe node node-1",
      ]);
    }
  });
});

describe("a server that cannot reach the Kubernetes API server", () => {
  simulateTime();
  const CAUSE = /openbao-\d hangs, because it cannot reach the Kubernetes API server/;

  it("is diagnosed during the cutover, without blaming its CPU or advising to delete its pod", async () => {
    const fixture = silent(sealedInCutover()).patch(STATEFUL_SET, { spec: { replicas: 1 } });
    const { served, text } = await screenOf(withLog(fixture, 0, LOGS.withoutApiServer), { stage: "cutover" });
    assert.equal(served, false);
    assert.match(text, CAUSE);
    assert.doesNotMatch(text, /CPU|delete pod/);
  });

  it("is named by the command unseal, which then waits for it until the time limit", async () => {
    const cluster = hang(threeVoters(), 2, unreadySince(STARTED));
    withLog(cluster.fixture, 2, LOGS.withoutApiServer);
    assert.match((await screenOf(cluster.fixture)).text, CAUSE);
    assert.match((await rejection(unseal(cluster.command()))).message, /^waited 2 s/);
    assert.match(cluster.said.join("\n"), CAUSE);
  });

  it("is the diagnosis even if another server also hangs and logs no cause", async () => {
    const { fixture } = hang(hang(threeVoters(), 0), 2, unreadySince(STARTED));
    const { served, text } = await screenOf(withLog(fixture, 2, LOGS.withoutApiServer));
    assert.equal(served, null);
    assert.match(text, CAUSE);
  });

  it("is not diagnosed once the log shows that the server has started", async () => {
    const { fixture } = hang(threeVoters(), 2, unreadySince(STARTED));
    withLog(
      fixture,
      2,
      `${LOGS.withoutApiServer}==> OpenBao server started! Log data will stream in below:\n`,
    );
    assert.doesNotMatch((await screenOf(fixture)).text, CAUSE);
  });
});
