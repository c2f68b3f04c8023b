import assert from "node:assert/strict";
import { merged } from "../../../../components/release/values/mergeValues.ts";
import { raftLayer } from "../../../../components/release/values/raftLayer.ts";
import { APPLYING_ANNOTATION } from "../../../../components/release/release.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { flip } from "../../../../components/steps/cutover/flip.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { valuesRecord } from "../../../../components/release/values/originalValues.ts";
import {
  JOBS,
  RELEASE,
  RAFT_VALUES,
  StepFixture,
  SCALE,
  POD,
  STATEFUL_SET,
} from "../../../support/fixtures/stepContext.ts";
import { obeyed } from "../../../support/fixtures/obeyedFixture.ts";
import { annotated, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { fixtures } from "../../../support/fixtures/stepFixtures.ts";
import { guardOf, jobsEndInTurn } from "../../../support/fakes/jobsEnd.ts";
import { prints } from "../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

/** Describes the writes to the cluster, in order. */
function told(fixture: StepFixture): string[] {
  return fixture.kube.writes.flatMap(({ verb, path, body }) => {
    if (path === SCALE) return [`scale to ${(body as { spec: { replicas: number } }).spec.replicas}`];
    if (verb === "create" && path === JOBS)
      return [(body as HelmRelease).metadata!.name!.replace("openbao-raft-", "")];
    if (verb === "mergePatch" && path === POD) return ["label"];
    const { values, suspend } = (path === RELEASE && (body as HelmRelease).spec) || {};
    return [...(values ? ["values"] : []), ...(suspend === false ? ["Flux applies them"] : [])];
  });
}

const FAILED = { type: "Ready", status: "False", reason: "UpgradeFailed" };

function upgradeFails(fixture: StepFixture, meanwhile = () => {}) {
  fixture.kube.onWrite(({ path }) => {
    const release = fixture.kube.peek<HelmRelease & object>(RELEASE)!;
    if (path !== RELEASE || release.spec?.suspend === true) return;
    meanwhile();
    const observedGeneration = release.metadata?.generation ?? 0;
    fixture.kube.put(RELEASE, { ...release, status: { observedGeneration, conditions: [FAILED] } });
  });
}

/**
 * Gives the StatefulSet a pod template for Raft, and the update strategy that replaces pods automatically.
 */
function rolledOver(fixture: StepFixture, type = "RollingUpdate") {
  const containers = [{ name: "openbao", env: [{ name: "BAO_RAFT_NODE_ID" }] }];
  const spec = { updateStrategy: { type }, template: { spec: { containers } } };
  fixture.kube.patch(STATEFUL_SET, { spec });
}

const SUITABLE = 'storage "raft" {}\ndisable_cache = true';
const appliedValues = (config: string) => merged(raftLayer(config), { server: { ha: { replicas: 1 } } });

describe("the Helm values for Raft, which step stop applies while the old server still runs,", () => {
  it("are applied after the pod is labelled as active and the guard file that blocks a start on Raft is on the volume, and before the server is stopped", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    await runPhases(stop, obeyed(fixture));
    assert.deepEqual(told(fixture), ["label", "guard", "values", "Flux applies them", "scale to 0"]);
    assert.equal(guardOf(fixture), "raft");
    const { server } = fixture.kube.peek<HelmRelease>(RELEASE)!.spec!.values as typeof RAFT_VALUES;
    assert.match(
      JSON.stringify(server.ha),
      /"replicas":1.*storage \\"raft\\"|storage \\"raft\\".*"replicas":1/,
    );
  });

  it("are not applied again if an interrupted run had already applied them (hazard F1)", async () => {
    const fixture = (await fixtures["paused"]!(new StepFixture("stop")))
      .release(appliedValues(SUITABLE), true)
      .rendered("raft");
    await runPhases(stop, obeyed(fixture));
    assert.deepEqual(told(fixture), ["label", "scale to 0"]);
  });

  it("make the step fail without stopping the server if OpenBao rejects the config that the chart rendered (hazard F114)", async () => {
    const fixture = (await fixtures["paused"]!(new StepFixture("stop")))
      .release(appliedValues(SUITABLE), true)
      .serverConfig('ui = yes\nstorage "raft" { retry_join {} }\ndisable_cache = true');
    const context = obeyed(fixture);
    jobsEndInTurn(fixture, "openbao-raft-trial", [25, { said: "Unknown token" }]);
    await assert.rejects(runPhases(stop, context), /Unknown token.*\[F114\]/);
    assert.ok(!told(fixture).includes("scale to 0"));
  });

  it("end with the HelmRelease suspended again if a run was interrupted while Flux applied them (hazard F54)", async () => {
    const fixture = (await fixtures["paused"]!(new StepFixture("stop")))
      .release(RAFT_VALUES, true)
      .rendered("raft");
    const open = { metadata: { annotations: { [APPLYING_ANNOTATION]: "tester" } }, spec: { suspend: false } };
    await fixture.kube.mergePatch(RELEASE, open);
    await runPhases(stop, obeyed(fixture));
    const { metadata, spec } = fixture.kube.peek<HelmRelease>(RELEASE)!;
    assert.deepEqual([spec?.suspend, metadata?.annotations?.[APPLYING_ANNOTATION]], [true, undefined]);
  });

  it("make the step fail, leave the server running and explain the rollback if Flux cannot upgrade the release (hazard F54)", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    const context = obeyed(fixture);
    upgradeFails(fixture);
    await assert.rejects(
      runPhases(stop, context),
      prints(
        /could not upgrade the release.*\[F54\]/,
        /describe helmrelease openbao\nTo roll back instead, keeping every write:\n {2}npm run rollback -- prod\n/,
        /DO NOT RESTART the server.*\n {2}npm run repair -- prod$/,
      ),
    );
    assert.ok(!told(fixture).includes("scale to 0"));
  });

  it("are not applied with an update strategy that this program does not know (hazard F91)", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    fixture.kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "InPlace" } } });
    await assert.rejects(runPhases(stop, obeyed(fixture)), /updateStrategy InPlace.*\[F91\]/);
    assert.deepEqual(told(fixture), []);
  });

  for (const strategy of ["RollingUpdate", "Recreate"])
    it(`do not keep the step from scaling to 0 if Flux's upgrade failed but ${strategy} has already replaced the pod (hazard F54)`, async () => {
      const fixture = await fixtures["paused"]!(new StepFixture("stop"));
      const context = obeyed(fixture);
      upgradeFails(fixture, () => rolledOver(fixture, strategy));
      await runPhases(stop, context);
      assert.equal(told(fixture).at(-1), "scale to 0");
      assert.match(fixture.said.join("\n"), /could not upgrade the release[^]*The server is down/);
    });

  it("are not applied again by step flip after a failed upgrade that has already changed the StatefulSet (hazard F54)", async () => {
    const fixture = await new StepFixture("flip").release(RAFT_VALUES, true).rendered("raft").carriedOver();
    rolledOver(fixture);
    fixture.kube.put(RELEASE, { ...fixture.kube.peek(RELEASE), status: { conditions: [FAILED] } });
    await fixture.done("carry", {
      generation: fixture.kube.peek<HelmRelease>(STATEFUL_SET)!.metadata!.generation,
    });
    await runPhases(flip, obeyed(fixture));
    assert.deepEqual(
      told(fixture).filter((one) => one !== "values"),
      ["scale to 1"],
    );
  });

  it("are not applied if the API server would refuse the server's next pod, unless that check is waived (hazard F59)", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    const context = obeyed(fixture);
    fixture.kube.fail("create", /\/pods$/, 403, "violates PodSecurity");
    await assert.rejects(runPhases(stop, context), /was not stopped.*Pod openbao-0.*violates PodSecurity/);
    assert.deepEqual(told(fixture), []);
    await runPhases(stop, { ...context, input: { ...context.input, nextPodWaived: true } });
    assert.equal(told(fixture).at(-1), "scale to 0");
  });

  it("are applied even if the user may not label the pod, and the step prints the command that sets the label", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    fixture.kube.fail("mergePatch", POD, 403);
    await runPhases(stop, obeyed(fixture));
    assert.equal(told(fixture).at(-1), "scale to 0");
    assert.match(
      fixture.said.join("\n"),
      /kubectl --context eu -n openbao label pod openbao-0 openbao-active=true/,
    );
  });

  it("are reverted, and the guard file that blocks a start on Raft is then removed, in the rollback of a server that was never stopped", async () => {
    const fixture = new StepFixture("rollback-values")
      .release(RAFT_VALUES, true)
      .statefulSet(1)
      .rendered("raft");
    annotated(fixture, valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })));
    await fixture.wrote("rollback-begin", "act");
    await runPhases(rollbackValues, obeyed(fixture));
    assert.equal(guardOf(fixture), "none");
    assert.deepEqual(told(fixture).slice(0, 3), ["values", "Flux applies them", "guard"]);
  });
});
