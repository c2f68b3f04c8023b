import assert from "node:assert/strict";
import { JOURNAL_NAME } from "../../../../components/cluster/journal.ts";
import { applyReplicas } from "../../../../components/steps/replicas/applyReplicas.ts";
import { flip } from "../../../../components/steps/cutover/flip.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { roll } from "../../../../components/steps/cutover/roll.ts";
import { APPLYING_ANNOTATION, PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { OWNER } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, RAFT_VALUES, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { CRON_JOB, stepOf } from "../../../support/fixtures/pausedFixture.ts";
import {
  asFound,
  type Before,
  fixtureOf,
  landAndResume,
  peek,
  UPGRADE,
} from "../../../support/fixtures/fluxWriters.ts";
import { UPGRADE_ANNOTATION } from "../../../../components/release/flux/helmRelease.ts";
import { handBack } from "../../../../components/steps/land/handBack.ts";

const JOURNAL = `/api/v1/namespaces/openbao/configmaps/${JOURNAL_NAME}`;
const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

describe("stage land, when it resumes what was paused", () => {
  const cases: Record<string, Before> = {
    "restores the objects exactly if no suspend field was set": {},
    "restores an explicit suspend: false": { release: { suspend: false }, owner: { suspend: false } },
    "leaves the HelmRelease suspended if the user had suspended it": { release: { suspend: true } },
    "leaves the Kustomization suspended if the user had suspended it": { owner: { suspend: true } },
    "leaves a CronJob suspended if the user had suspended it": { job: { suspend: true } },
    "keeps the user's own annotation reconcile: disabled on the HelmRelease": {
      annotations: { [RECONCILE]: "disabled", mine: "kept" },
    },
    "keeps the user's own annotation reconcile: disabled on the Kustomization": {
      ownerAnnotations: { [RECONCILE]: "disabled", mine: "kept" },
    },
    "restores another value of the reconcile annotation on a Kustomization that the user had suspended": {
      owner: { suspend: true },
      ownerAnnotations: { [RECONCILE]: "ssa" },
    },
    "removes spec.upgrade if the HelmRelease had none before": { release: { upgrade: undefined } },
  };
  for (const [title, before] of Object.entries(cases)) {
    it(title, async () => {
      const fixture = fixtureOf(before);
      const found = asFound(fixture);
      await fixture.runAs(pause);
      assert.notDeepEqual(asFound(fixture), found);
      await landAndResume(fixture);
      await fixture.runAs(handBack);
      assert.deepEqual(asFound(fixture), found);
    });
  }

  it("restores the original state even if the pause was killed halfway and finished by a second run", async () => {
    const fixture = fixtureOf({ annotations: { [RECONCILE]: "ssa" }, owner: { suspend: false } });
    const found = asFound(fixture);
    let writes = 0;
    fixture.kube.onWrite(({ path }) => {
      if (!path.includes("configmaps") && ++writes === 2) throw new Error("killed");
    });
    await assert.rejects(fixture.runAs(pause), /killed/);
    await fixture.runAs(pause);
    await landAndResume(fixture);
    await fixture.runAs(handBack);
    assert.deepEqual(asFound(fixture), found);
  });

  it("refuses to overwrite a spec.upgrade that somebody has changed during the pause (F53)", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { upgrade: { remediation: { retries: 9 } } } });
    await refuses(
      landAndResume(fixture),
      "F53",
      /spec\.upgrade.*"retries":9.*annotate helmrelease openbao \S+original-upgrade-$/s,
    );
    assert.deepEqual(peek(fixture, RELEASE).spec.upgrade?.["remediation"], {
      retries: 9,
      strategy: "rollback",
      remediateLastFailure: false,
    });
    await fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { [UPGRADE_ANNOTATION]: null } } });
    await fixture.runAs(resume);
    assert.equal(peek(fixture, RELEASE).spec.suspend, undefined);
    assert.equal((peek(fixture, RELEASE).spec.upgrade?.["remediation"] as { retries: number }).retries, 9);
  });

  it("does not resume a HelmRelease again that somebody has suspended after the migration", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    await landAndResume(fixture);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: true } });
    fixture.kube.writes.length = 0;
    assert.equal((await fixture.runAs(resume)).result, "already-done");
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("the steps, if somebody resumes a paused object during the migration (F53)", () => {
  const resumed: Record<string, (fixture: StepFixture) => Promise<unknown>> = {
    "helmreleases/openbao": (fixture) => fixture.kube.mergePatch(RELEASE, { spec: { suspend: false } }),
    "kustomizations/apps": (fixture) => fixture.kube.mergePatch(OWNER, { spec: { suspend: null } }),
    "cronjobs/vault-backup": (fixture) => fixture.kube.mergePatch(CRON_JOB, { spec: { suspend: false } }),
  };

  async function stopped(before: Before = {}): Promise<StepFixture> {
    const fixture = fixtureOf(before);
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { values: RAFT_VALUES } });
    return fixture.stopped();
  }

  for (const [name, act] of Object.entries(resumed)) {
    it(`refuse, name the object and write nothing if ${name} is resumed after the stop`, async () => {
      const fixture = await stopped();
      await act(fixture);
      fixture.kube.writes.length = 0;
      await refuses(
        fixture.runAs(pause),
        "F53",
        new RegExp(
          `resumed ${name} during the migration.*\\nSet spec.suspend: true on each resumed object again`,
        ),
      );
      await refuses(fixture.runAs(roll), "F53", new RegExp(`resumed ${name} during the migration`));
      assert.deepEqual(fixture.kube.writes, []);
    });
  }

  it("also refuse if step pause was killed at its end, so that the journal only says that a later run found its work done", async () => {
    const fixture = await stopped();
    const journal = fixture.kube.peek<{ data: Record<string, string> }>(JOURNAL)!;
    const data = Object.fromEntries(
      Object.entries(journal.data).map(([key, text]) =>
        key.endsWith(".pause.done") ? [key, text.replace('"beat":"done"', '"beat":"found"')] : [key, text],
      ),
    );
    assert.notDeepEqual(data, journal.data);
    fixture.kube.put(JOURNAL, { ...journal, data });
    await resumed["helmreleases/openbao"]!(fixture);
    fixture.kube.writes.length = 0;
    await refuses(fixture.runAs(pause), "F53", /resumed helmreleases\/openbao during the migration/);
    assert.deepEqual(fixture.kube.writes, []);
  });

  it("also refuse for a Kustomization that the user had suspended before the migration", async () => {
    const fixture = await stopped({ owner: { suspend: true } });
    await fixture.kube.mergePatch(OWNER, { spec: { suspend: false } });
    await refuses(fixture.runAs(roll), "F53", /kustomizations\/apps/);
  });

  it("refuse before they verify their work if the object is resumed while they act", async () => {
    const fixture = await stopped();
    const step = {
      ...stepOf("act", () => resumed["helmreleases/openbao"]!(fixture)),
      verify: () => Promise.reject(new Error("not reached")),
    };
    await refuses(fixture.runAs(step), "F53", /helmreleases\/openbao/);
  });

  it("do not refuse if an interrupted step resume has resumed the object, even if Pulumi's state is lost (F5)", async () => {
    const fixture = await stopped();
    fixture.onRaft().statefulSet(3);
    await fixture.done("land-git");
    await fixture.done("apply-replicas");
    const values = { server: { ha: { ...RAFT_VALUES.server.ha, replicas: 3 } } };
    await fixture.kube.mergePatch(RELEASE, { spec: { values } });
    await fixture.wrote("resume", "act");
    await resumed["helmreleases/openbao"]!(fixture);
    fixture.kube.writes.length = 0;
    for (const step of [pause, flip, applyReplicas])
      assert.equal((await fixture.runAs(step)).result, "already-done", step.id);
    assert.deepEqual(fixture.kube.writesBesideJournal(), [], "nothing is paused again");
    await fixture.runAs(resume);
    assert.equal(peek(fixture, OWNER).spec.suspend, undefined);
    assert.equal(peek(fixture, CRON_JOB).spec.suspend, false);
  });

  it("continue once the object is suspended again, and restore its original state even if this program's annotations were lost", async () => {
    const fixture = await stopped({ annotations: { [RECONCILE]: "ssa" } });
    // Replacing the whole object removes this program's annotations, too.
    await fixture.kube.mergePatch(RELEASE, {
      metadata: { annotations: { [PAUSED_ANNOTATION]: null, [RECONCILE]: null } },
      spec: { suspend: true },
    });
    await fixture.runAs(pause);
    await landAndResume(fixture);
    const { metadata, spec } = peek(fixture, RELEASE);
    assert.equal(metadata.annotations?.[RECONCILE], "ssa");
    assert.equal(spec.suspend, undefined);
    assert.deepEqual(spec.upgrade, UPGRADE);
  });

  it("suspend the HelmRelease again, instead of refusing, if a killed run had resumed it to apply the values", async () => {
    const fixture = await stopped();
    await fixture.kube.mergePatch(RELEASE, {
      metadata: { annotations: { [APPLYING_ANNOTATION]: "tester" } },
      spec: { suspend: false },
    });
    await fixture.runAs(pause);
    assert.equal(peek(fixture, RELEASE).spec.suspend, true);
    assert.equal(peek(fixture, RELEASE).metadata.annotations?.[APPLYING_ANNOTATION], undefined);
  });

  it("pause the HelmRelease again, and record its current settings, if the server has not been stopped yet", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: false, upgrade: { timeout: "1m" } } });
    await fixture.runAs(pause);
    assert.equal(peek(fixture, RELEASE).spec.suspend, true);
    const kept = peek(fixture, RELEASE).metadata.annotations?.[UPGRADE_ANNOTATION] ?? "";
    assert.equal((JSON.parse(kept) as { timeout: string }).timeout, "1m");
  });
});
