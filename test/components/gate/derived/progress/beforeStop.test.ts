import assert from "node:assert/strict";
import { blocks } from "../../../../../components/gate/report.ts";
import { PAUSED_ANNOTATION } from "../../../../../components/release/release.ts";
import {
  activeEndpoints,
  askedSource,
  externalSource,
  withRaftValues,
} from "../../../../support/fixtures/externalFixture.ts";
import {
  configOf,
  NS,
  openPolicy,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { UNTIL_BACKUP, UNTIL_STOP, withJournal } from "../../../../support/fixtures/movedStates.ts";
import { crashing } from "../../../../support/fixtures/sickServers.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";

const EXTERNAL = { stage: "cutover", delivery: "external" };
const beforeCutover = (fixture: GateFixture) => withJournal(openPolicy(fixture), UNTIL_BACKUP);
const merged = () => activeEndpoints(withRaftValues(askedSource()), ["openbao-0"]);
const withoutRetain = (fixture: GateFixture) =>
  fixture.patch("/api/v1/persistentvolumes/pv-data-0", { spec: { persistentVolumeReclaimPolicy: "Delete" } });

/** Returns the checks whose outcome in the second cluster differs from that in the first. */
async function changedChecks(first: GateFixture, second: GateFixture, values: Record<string, unknown>) {
  const [before, after] = await Promise.all([first.gate(configOf(values)), second.gate(configOf(values))]);
  assert.equal(blocks(before.report), false);
  return after.report.rows.flatMap(({ check, outcome }, at) => {
    const earlier = before.report.rows[at]!.outcome;
    return earlier === outcome || (earlier === "NONE" && outcome === "PASS") ? [] : `${check.id} ${outcome}`;
  });
}

describe("the checks of a run that continues a cutover that was interrupted before or at step stop", () => {
  it("have the same outcomes as in the first run while the Raft values are not merged", async () => {
    assert.deepEqual(await changedChecks(beforeCutover(externalSource()), askedSource(), EXTERNAL), []);
  });

  it("have the same outcomes as in the first run after the Raft values were merged late", async () => {
    assert.deepEqual(await changedChecks(beforeCutover(externalSource()), merged(), EXTERNAL), []);
  });

  it("report a manually edited Service only until the values for Raft are applied", async () => {
    const manifest =
      "{ apiVersion: v1, kind: Service, metadata: { name: openbao-ui }, spec: { type: ClusterIP } }";
    const fixture = withJournal(openPolicy(standaloneFixture()), [
      ...UNTIL_BACKUP,
      ["pause", "done"],
      ["stop", "act"],
    ]);
    fixture.kube
      .put(revisionPath(3), releaseSecret({ revision: 3, manifest }))
      .put(`${NS}/services/openbao-ui`, { spec: { type: "NodePort" } });
    const outcomeWith = async (server: object) => {
      const metadata = { annotations: { [PAUSED_ANNOTATION]: "me" } };
      fixture.patch(RELEASE, { metadata, spec: { suspend: true, values: { server } } });
      return (await gateRow(fixture, "live-edits", { stage: "cutover" })).outcome;
    };
    assert.equal(await outcomeWith({}), "FAIL");
    const ha = { enabled: true, replicas: 1, raft: { enabled: true, setNodeId: true } };
    assert.equal(await outcomeWith({ standalone: { enabled: false }, ha }), "NONE");
  });

  it("fail if the merged values have not created the active Service", async () => {
    const fixture = merged();
    fixture.kube.drop(`${NS}/services/openbao-active`);
    assert.equal((await gateRow(fixture, "raft-services", EXTERNAL)).outcome, "FAIL");
  });

  it("warn about another change of the pod that was merged together with the values", async () => {
    const fixture = merged();
    type Set = { spec: { template: { spec: { containers: object[] } } } };
    const { containers } = fixture.kube.peek<Set>(STATEFUL_SET)!.spec.template.spec;
    const spec = { containers: [...containers, { name: "agent" }] };
    const row = await gateRow(
      fixture.patch(STATEFUL_SET, { spec: { template: { spec } } }),
      "pod-revision",
      EXTERNAL,
    );
    assert.deepEqual([row.outcome, row.found], ["WARN", "container agent is new"]);
  });

  it("have the same outcomes as in the first run after Flux was paused, except for the checks of whether it can be paused", async () => {
    const paused = withJournal(openPolicy(standaloneFixture()), [...UNTIL_BACKUP, ["pause", "done"]]);
    paused.patch(RELEASE, {
      metadata: { annotations: { [PAUSED_ANNOTATION]: "me" } },
      spec: { suspend: true },
    });
    assert.deepEqual(await changedChecks(beforeCutover(standaloneFixture()), paused, { stage: "cutover" }), [
      "flux-remediation NONE",
      "release-settled NONE",
      "resumed-by-git NONE",
    ]);
  });

  for (const suspend of [true, false])
    it(`do not block after a run died with values that Flux has not rendered, if the HelmRelease is ${suspend ? "suspended" : "not suspended"}`, async () => {
      const fixture = withJournal(openPolicy(standaloneFixture()), [
        ...UNTIL_BACKUP,
        ["pause", "done"],
        ["stop", "act"],
      ]);
      const ha = { enabled: true, replicas: 1, raft: { enabled: true, setNodeId: true } };
      fixture.patch(RELEASE, {
        metadata: { annotations: { [PAUSED_ANNOTATION]: "me" } },
        spec: { suspend, values: { server: { standalone: { enabled: false }, ha } } },
      });
      const { report } = await fixture.gate(configOf({ stage: "cutover" }));
      const failed = report.rows.filter(({ outcome }) => outcome === "FAIL");
      assert.deepEqual(
        failed.map(({ check }) => check.id),
        [],
      );
    });

  it("fail if the volume's reclaim policy has changed to Delete during the wait for the merge", async () => {
    assert.equal((await gateRow(withoutRetain(merged()), "reclaim-policy", EXTERNAL)).outcome, "FAIL");
  });

  it("do not block on the reclaim policy once the server is down, whether step stop or a restart has begun the outage", async () => {
    const stopped = withJournal(merged(), UNTIL_STOP).patch(STATEFUL_SET, { spec: { replicas: 0 } });
    stopped.kube.drop(`${NS}/pods/openbao-0`);
    for (const fixture of [stopped, crashing(merged(), "invalid database\n")]) {
      const { outcome, blocked } = await gateRow(withoutRetain(fixture), "reclaim-policy", EXTERNAL);
      assert.deepEqual([outcome, blocked], ["NONE", false]);
    }
  });
});
