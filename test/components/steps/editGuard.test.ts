import assert from "node:assert/strict";
import { rendersRaft } from "../../../components/server/renderedConfig.ts";
import { readServerState } from "../../../components/server/serverState.ts";
import { applyRaftValues } from "../../../components/steps/cutover/applyRaftValues.ts";
import { askRaftValues } from "../../../components/steps/cutover/askRaftValues.ts";
import { pause } from "../../../components/steps/cutover/pause.ts";
import { refuseLosingEdits } from "../../../components/steps/editGuard.ts";
import { rememberObjects } from "../../../components/release/edits/objectsBefore.ts";
import { applyReplicas } from "../../../components/steps/replicas/applyReplicas.ts";
import { rollbackStop } from "../../../components/steps/rollback/rollbackStop.ts";
import {
  giveUp,
  managedBy,
  patchUi,
  recordObject,
  serverSet,
  TYPE_FIELD,
  UI,
  uiService,
} from "../../support/fixtures/editedRelease.ts";
import { appliesWhenAsked, ExternalFixture } from "../../support/fixtures/externalFixture.ts";
import { pausedOnRaft, RELEASE, StepFixture } from "../../support/fixtures/stepContext.ts";
import { printed } from "../../support/printed.ts";
import { refuses } from "../../support/refuses.ts";

describe("the check for manual edits that applying the chart would undo", () => {
  it("refuses before the HelmRelease is changed, both in step pause and before the values for Raft are applied", async () => {
    const fixture = patchUi(new StepFixture("pause").rendered("file"));
    await refuses(fixture.run(pause), "F102", /openbao-ui/);
    await refuses(applyRaftValues(fixture.context, await readServerState(fixture.context)), "F102");
    assert.ok(!fixture.kube.writes.some(({ path }) => path === RELEASE));
  });

  for (const step of [applyReplicas, rollbackStop])
    it(`makes step ${step.id} refuse if a Service was edited by hand`, () =>
      refuses(step.act(patchUi(pausedOnRaft(step.id)).context), "F102"));

  it("does not refuse while the server is stopped, sealed or without a leader", async () => {
    const leaderless = pausedOnRaft("stop");
    leaderless.servers["openbao-0"]!.isLeader = false;
    for (const fixture of [
      pausedOnRaft("stop").stopped(),
      pausedOnRaft("stop").onRaft({ sealed: true }),
      leaderless,
    ])
      await refuseLosingEdits(patchUi(fixture).context);
  });
});

describe("the check for lost manual edits, after the user's own tool has applied the values,", () => {
  let fixture: ExternalFixture;
  const edit = (): unknown =>
    fixture.kube.put(UI, uiService({ type: "NodePort" })).patch(UI, managedBy("kubectl-patch", TYPE_FIELD));
  const apply = (): unknown => fixture.applied().kube.put(UI, uiService());
  beforeEach(async () => {
    fixture = await new ExternalFixture("ask-raft-values").paused();
    fixture.kube.put(UI, uiService());
  });

  it("reverts the config to file storage, and refuses in every run until the user gives up the lost edit", async () => {
    edit();
    appliesWhenAsked(fixture, apply);
    await refuses(fixture.run(askRaftValues), "F102", /spec.type was NodePort, and is now ClusterIP/);
    assert.equal(await rendersRaft(fixture.context), false);
    giveUp(fixture, printed(await refuses(fixture.run(askRaftValues), "F102")));
    await fixture.run(askRaftValues);
  });

  it("finds a lost edit if both the edit and the apply happened between runs", async () => {
    await rememberObjects(fixture.context);
    edit();
    await assert.rejects(fixture.run(askRaftValues), /to apply the Helm values/);
    apply();
    await refuses(fixture.run(askRaftValues), "F102", /was NodePort/);
  });

  it("finds a lost edit that was made while the step was waiting for the values", async () => {
    Object.assign(fixture.context.input, { podTimeoutSeconds: 30 });
    appliesWhenAsked(fixture, () => {
      edit();
      fixture.kube.onWrite(
        ({ body }) => void (JSON.stringify(body ?? {}).includes("objects-before") && apply()),
      );
    });
    await refuses(fixture.run(askRaftValues), "F102", /was NodePort/);
  });

  it("refuses instead of waiting on if a post-renderer has overridden the values that the user applied", async () => {
    Object.assign(fixture.context.input, { podTimeoutSeconds: 30 });
    const values = { server: { ha: { enabled: true, raft: { enabled: true, setNodeId: true } } } };
    appliesWhenAsked(fixture, () => recordObject(fixture, serverSet({ env: [] }), { values }));
    await refuses(fixture.run(askRaftValues), "F102", /post-renderer .* lacks BAO_RAFT_NODE_ID/);
  });

  it("accepts the changes that Raft needs, and changes to the tool's own annotations", async () => {
    const ingress = "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/openbao";
    const route = (name: string): unknown =>
      fixture.kube.put(ingress, {
        metadata: { annotations: { revision: name } },
        spec: { rules: [{ service: { name } }] },
      });
    route("openbao");
    appliesWhenAsked(fixture, () => [apply(), route("openbao-active")]);
    await fixture.run(askRaftValues);
  });
});
