import assert from "node:assert/strict";
import { at } from "../../../../components/cluster/fields.ts";
import { repairValues } from "../../../../components/release/flux/fluxRepair.ts";
import { pauseBroken } from "../../../../components/release/pause/pauseRecord.ts";
import { raftLayer } from "../../../../components/release/values/raftLayer.ts";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { RELEASE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { underLease } from "../../../../components/access/underLease.ts";
import { OWNERS_ANNOTATION, wasOwner } from "../../../../components/release/flux/fieldConflicts.ts";
import { merged } from "../../../../components/release/values/mergeValues.ts";

const OLD = { server: { standalone: { enabled: true } }, ui: { enabled: true } };
const RAFT = raftLayer('storage "raft" {}');

/** A paused HelmRelease with the old values, whose Helm history has these values. */
function overwritten(...history: Record<string, unknown>[]): StepFixture {
  const fixture = new StepFixture("repair-command").release(OLD, true);
  for (const [index, values] of history.entries())
    fixture.kube.put(revisionPath(index + 1), releaseSecret({ revision: index + 1, values }));
  const status = { observedGeneration: 99, conditions: [{ type: "Ready", status: "True" }] };
  fixture.kube.patch(RELEASE, { status });
  return fixture;
}

describe("the repair of a HelmRelease that somebody has reset to its old values", () => {
  it("restores the newest Raft config and the full replica count, keeps the other values, and leaves Flux paused", async () => {
    const fixture = overwritten(raftLayer("older"), RAFT, OLD);
    for (const step of ["follower-1", "follower-2"]) await fixture.done(step);
    await repairValues(fixture.context, true);
    const { server } = merged(RAFT, { server: { ha: { replicas: 3 } } });
    assert.deepEqual(at(fixture.kube.peek(RELEASE), "spec", "values"), { ...OLD, server });
    assert.equal(await pauseBroken(fixture.context), undefined);
  });

  it("keeps the record of the field owners from before the pause, who get the fields back later", async () => {
    const fixture = overwritten(RAFT, OLD);
    const field = "spec.values.server.standalone.enabled";
    const owners = JSON.stringify({ [field]: ["kubectl (Apply, 2026-11-24T07:00:00Z)"] });
    fixture.kube.patch(RELEASE, { metadata: { annotations: { [OWNERS_ANNOTATION]: owners } } });
    await repairValues(fixture.context, true);
    const owner = { manager: "kubectl", operation: "Apply", time: "" };
    assert.ok(wasOwner(fixture.kube.peek(RELEASE)!, field.split("."), owner));
  });

  it("changes nothing if the Lease is lost", async () => {
    const fixture = overwritten(RAFT, OLD);
    const lease = { ...fixture.context.lease, assertHeld: () => Promise.reject(new Error("lost")) };
    await assert.rejects(repairValues(underLease(fixture.context, lease), true), /lost/);
    assert.deepEqual(fixture.kube.writesTo(RELEASE), []);
  });

  it("refuses, and changes nothing, if Helm's history no longer has a Raft config (F53)", async () => {
    const fixture = overwritten(OLD);
    await refuses(repairValues(fixture.context, true), "F53", /no longer has the server config/);
    assert.deepEqual(fixture.kube.writesTo(RELEASE), []);
  });
});
