import assert from "node:assert/strict";
import type { V1Service } from "@kubernetes/client-node";
import { merged } from "../../../../components/release/values/mergeValues.ts";
import { rollingRestart } from "../../../../components/server/restartInTurn.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { failoverDrill } from "../../../../components/steps/verify/failoverDrill.ts";
import { restartNodes } from "../../../../components/steps/verify/restartNodes.ts";
import { fakeServer, intercepted, type FakePeer } from "../../../support/fakes/fakeOpenBao.ts";
import { configOf, raftFixtureAfter } from "../../../support/fixtures/gateFixture.ts";
import { sealed, UNTIL_UNSEAL, withJournal } from "../../../support/fixtures/movedStates.ts";
import {
  PODS,
  SERVER_LABELS,
  STATEFUL_SET,
  StepFixture,
  type Input,
} from "../../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const NAMES = ["openbao-0", "openbao-1", "openbao-2"];
const SERVICE = "/api/v1/namespaces/openbao/services/openbao";
const READY = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };

/** Three nodes behind a Service. Each event says whether the Service selected only the leader at that moment. */
function cluster(leader: string, input: Input = {}, setting = "disable_standby_reads = true") {
  const fixture = new StepFixture("failover-drill").statefulSet(3);
  const { kube, servers } = fixture;
  const peers: FakePeer[] = NAMES.map((pod) => ({ node_id: pod, address: pod, leader: false, voter: true }));
  const events: string[] = [];
  const isNarrowed = () => kube.peek<V1Service>(SERVICE)?.spec?.selector?.["openbao-active"] === "true";
  const record = (event: string) => events.push(isNarrowed() ? event : `${event}, with the whole Service`);
  const start = (pod: string) => {
    fixture.pod(pod, `${pod}-${events.length}`, READY);
    const labels = { "openbao-active": String(pod === leader), "controller-revision-hash": "rev-1" };
    kube.put(`${PODS}/${pod}`, merged(kube.peek(`${PODS}/${pod}`)!, { metadata: { labels } }));
  };
  kube.put(STATEFUL_SET, merged(kube.peek(STATEFUL_SET)!, { status: { updateRevision: "rev-1" } }));
  kube.put("/api/v1/namespaces/openbao/configmaps/openbao-config", {
    data: { "extraconfig-from-values.hcl": `storage "raft" { path = "/openbao/data" }\n${setting}` },
  });
  kube.put(SERVICE, { metadata: { name: "openbao" }, spec: { selector: SERVER_LABELS } });
  for (const pod of NAMES) {
    servers[pod] = { ...fakeServer("raft", "test-token"), isLeader: pod === leader, peers };
    start(pod);
    kube.answer("remove", `${PODS}/${pod}`, () => {
      record(`restart ${pod}`);
      start(pod);
      return {};
    });
  }
  const context = fixture.with(input);
  const bao = intercepted(context, ({ pod, path }) => {
    if (path !== "/v1/sys/step-down") return undefined;
    record(`step-down ${pod}`);
    servers[pod]!.isLeader = false;
    servers[NAMES.find((other) => other !== pod)!]!.isLeader = true;
    return { status: 204, body: {} };
  });
  const run = (step: typeof failoverDrill | typeof restartNodes) =>
    runPhases({ ...step, needsPause: false } as typeof failoverDrill, {
      ...context,
      bao,
      input: { ...context.input, step: step.id },
    });
  return { context: { ...context, bao }, events, run, isNarrowed };
}

describe("a planned change of leader", () => {
  simulateTime();

  it("comes after both standbys were restarted, which moves their clients to the leader", async () => {
    const { events, run, isNarrowed } = cluster("openbao-0");
    await run(failoverDrill);
    assert.deepEqual(events, ["restart openbao-1", "restart openbao-2", "step-down openbao-0"]);
    assert.equal(isNarrowed(), false);
  });

  for (const leader of ["openbao-0", "openbao-2"])
    it(`happens once in stage verify, in which each node restarts once, if ${leader} leads`, async () => {
      const { events, run } = cluster(leader);
      await run(failoverDrill);
      await run(restartNodes);
      assert.deepEqual(events.slice(2), [`step-down ${leader}`, `restart ${leader}`]);
    });

  it("restarts no standby if key holders would have to unseal it", async () => {
    const { events, run } = cluster("openbao-0", { unseal: "people" });
    await run(failoverDrill);
    assert.deepEqual(events, ["step-down openbao-0"]);
  });

  it("restarts no standby in a migration that an earlier release took past the cutover, unless standbyReads is set", async () => {
    const [earlier, chosen] = [
      cluster("openbao-0", {}, ""),
      cluster("openbao-0", { standbyReads: true }, ""),
    ];
    for (const { run } of [earlier, chosen]) await run(failoverDrill);
    assert.deepEqual([earlier.events, chosen.events.length], [["step-down openbao-0"], 3]);
  });

  it("comes after the standbys' restarts and before the leader's restart in a rolling restart", async () => {
    const { context, events } = cluster("openbao-0");
    await rollingRestart(context, () =>
      NAMES.filter((pod) => !events.some((one) => one.startsWith(`restart ${pod}`))),
    );
    assert.deepEqual(events, [
      "restart openbao-1",
      "restart openbao-2",
      "step-down openbao-0",
      "restart openbao-0",
    ]);
  });

  for (const [kind, unseal, outcome] of [
    ["act", "secret", "NONE"],
    ["act", "people", "FAIL"],
    ["done", "secret", "FAIL"],
  ] as const)
    it(`${outcome === "NONE" ? "lets the preflight check servers-unsealed ignore" : "leaves the preflight check servers-unsealed failing for"} a sealed standby if the failover drill ${kind === "act" ? "was interrupted" : "has finished"} and ${unseal === "secret" ? "the unseal key is in a Secret" : "key holders unseal the servers"}`, async () => {
      const fixture = withJournal(sealed(raftFixtureAfter("replicas"), "openbao-1"), [
        ...UNTIL_UNSEAL,
        ...["unseal-0", "follower-2", "apply-replicas", "passed-replicas"].map((id) => [id, "done"] as const),
        ["failover-drill", kind],
      ]);
      const { rows } = (await fixture.gate(configOf({ unseal }))).report;
      assert.equal(rows.find(({ check }) => check.id === "servers-unsealed")?.outcome, outcome);
    });
});
