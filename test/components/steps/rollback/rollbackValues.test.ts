import assert from "node:assert/strict";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { valuesRecord } from "../../../../components/release/values/originalValues.ts";
import { APPLYING_ANNOTATION } from "../../../../components/release/release.ts";
import { isPaused } from "../../../../components/release/pause/pauseRecord.ts";
import { refusesToAct } from "../../../support/refuses.ts";
import { noServer, moved, annotated, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { RAFT_VALUES, RELEASE } from "../../../support/fixtures/stepContext.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

describe("step rollback-values", () => {
  it("starts no server before Raft's files are put aside (hazard F40)", () =>
    refusesToAct(rollbackValues, noServer(moved("rollback-values")), "F72"));

  it("restores the Helm values that the migration changed, and leaves all others unchanged", async () => {
    const fixture = noServer(await moved("rollback-values").done("rollback-swap"));
    const live = {
      server: { ...RAFT_VALUES.server, standalone: { enabled: false, config: "x" }, logLevel: "info" },
    };
    annotated(fixture.release(live, true), valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })));
    fixture.kube.onWrite(({ path, body }) => {
      // Flux applies the values once it is resumed.
      if (path === RELEASE && JSON.stringify(body).includes('"suspend":false')) fixture.rendered("file");
    });
    fixture.kube.patch(RELEASE, { status: { observedGeneration: 99 } });
    await fixture.run(rollbackValues);
    const after = fixture.kube.peek<HelmRelease>(RELEASE)!;
    assert.deepEqual(after.spec?.values, {
      server: { standalone: { enabled: true, config: "x" }, ha: { replicas: 5 }, logLevel: "info" },
    });
    assert.equal(after.spec?.suspend, true);
  });

  for (const [when, storage, replicas] of [
    ["before Flux applied them", "raft", 0],
    ["after Flux applied them", "file", 1],
  ] as const) {
    it(`completes if a run was killed while Flux was resumed for the old values, ${when} (hazards F53, F67)`, async () => {
      const fixture = noServer(await moved("rollback-values").done("rollback-swap")).statefulSet(replicas);
      const open = {
        [APPLYING_ANNOTATION]: "a dead run",
        ...valuesRecord(fluxRelease({ spec: { values: OLD_VALUES } })),
      };
      annotated(fixture.release(OLD_VALUES, true).rendered(storage), open);
      await fixture.kube.mergePatch(RELEASE, { spec: { suspend: false } });
      fixture.kube.onWrite(({ path, body }) => {
        if (path === RELEASE && JSON.stringify(body).includes('"suspend":false')) fixture.rendered("file");
      });
      fixture.kube.patch(RELEASE, { status: { observedGeneration: 99 } });
      assert.equal((await fixture.run(rollbackValues)).result, "done");
      const after = fixture.kube.peek<HelmRelease>(RELEASE)!;
      assert.equal(isPaused(fluxRelease(after)), true);
      assert.equal(after.metadata?.annotations?.[APPLYING_ANNOTATION], undefined);
      assert.deepEqual(after.spec?.values, OLD_VALUES);
    });
  }
});
