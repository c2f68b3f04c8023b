import assert from "node:assert/strict";
import { rendersRaft } from "../../../components/server/renderedConfig";
import { readServerState } from "../../../components/server/serverState";
import { applyRaftValues } from "../../../components/steps/cutover/applyRaftValues";
import { askRaftValues } from "../../../components/steps/cutover/askRaftValues";
import { pause } from "../../../components/steps/cutover/pause";
import { refuseLosingEdits } from "../../../components/steps/editGuard";
import { rememberObjects } from "../../../components/release/edits/objectsBefore";
import { applyReplicas } from "../../../components/steps/replicas/applyReplicas";
import { rollbackStop } from "../../../components/steps/rollback/rollbackStop";
import {
  giveUp,
  managedBy,
  patchUi,
  recordObject,
  serverSet,
  TYPE_FIELD,
  UI,
  uiService,
} from "../../support/fixtures/editedRelease";
import { appliesWhenAsked, ExternalFixture } from "../../support/fixtures/externalFixture";
import { pausedOnRaft, RELEASE, StepFixture } from "../../support/fixtures/stepContext";
import { printed } from "../../support/printed";
import { refuses } from "../../support/refuses";

describe("the comparison before an apply", () => {
  it("refuses before Flux is asked to reconcile, or gets the values for Raft", async () => {
    const fixture = patchUi(new StepFixture("pause").rendered("file"));
    await refuses(fixture.run(pause), "F102", /openbao-ui/);
    await refuses(applyRaftValues(fixture.context, await readServerState(fixture.context)), "F102");
    assert.ok(!fixture.kube.writes.some(({ path }) => path === RELEASE));
  });

  for (const step of [applyReplicas, rollbackStop])
    it(`refuses in step ${step.id}`, () => refuses(step.act(patchUi(pausedOnRaft(step.id)).context), "F102"));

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

describe("the comparison after the user's apply", () => {
  let fixture: ExternalFixture;
  const edit = (): unknown =>
    fixture.kube.put(UI, uiService({ type: "NodePort" })).patch(UI, managedBy("kubectl-patch", TYPE_FIELD));
  const apply = (): unknown => fixture.applied().kube.put(UI, uiService());
  beforeEach(async () => {
    fixture = await new ExternalFixture("ask-raft-values").paused();
    fixture.kube.put(UI, uiService());
  });

  it("refuses in every run until the edit is given up, and leaves the config for file storage", async () => {
    edit();
    appliesWhenAsked(fixture, apply);
    await refuses(fixture.run(askRaftValues), "F102", /spec.type was NodePort, and is now ClusterIP/);
    assert.equal(await rendersRaft(fixture.context), false);
    giveUp(fixture, printed(await refuses(fixture.run(askRaftValues), "F102")));
    await fixture.run(askRaftValues);
  });

  it("knows an edit that was made between two runs, if the apply comes while none watches", async () => {
    await rememberObjects(fixture.context);
    edit();
    await assert.rejects(fixture.run(askRaftValues), /to apply the Helm values/);
    apply();
    await refuses(fixture.run(askRaftValues), "F102", /was NodePort/);
  });

  it("knows an edit that is made while the step waits", async () => {
    Object.assign(fixture.context.input, { podTimeoutSeconds: 30 });
    appliesWhenAsked(fixture, () => {
      edit();
      fixture.kube.onWrite(
        ({ body }) => void (JSON.stringify(body ?? {}).includes("objects-before") && apply()),
      );
    });
    await refuses(fixture.run(askRaftValues), "F102", /was NodePort/);
  });

  it("stops waiting if a post-renderer has overridden the values that the user has applied", async () => {
    Object.assign(fixture.context.input, { podTimeoutSeconds: 30 });
    const values = { server: { ha: { enabled: true, raft: { enabled: true, setNodeId: true } } } };
    appliesWhenAsked(fixture, () => recordObject(fixture, serverSet({ env: [] }), { values }));
    await refuses(fixture.run(askRaftValues), "F102", /post-renderer .* lacks BAO_RAFT_NODE_ID/);
  });

  it("passes the changes for Raft, and the tool's own annotations", async () => {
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
