import assert from "node:assert/strict";
import { JOURNAL_NAME } from "../../../../components/cluster/journal";
import { applyReplicas } from "../../../../components/steps/replicas/applyReplicas";
import { flip } from "../../../../components/steps/cutover/flip";
import { pause } from "../../../../components/steps/cutover/pause";
import { resume } from "../../../../components/steps/land/resume";
import { roll } from "../../../../components/steps/cutover/roll";
import { APPLYING_ANNOTATION, PAUSED_ANNOTATION } from "../../../../components/release/release";
import { OWNER } from "../../../support/fixtures/ownedRelease";
import { RELEASE, RAFT_VALUES, StepFixture } from "../../../support/fixtures/stepContext";
import { refuses } from "../../../support/refuses";
import { CRON_JOB, stepOf } from "../../../support/fixtures/pausedFixture";
import {
  asFound,
  type Before,
  fixtureOf,
  landAndResume,
  peek,
  UPGRADE,
} from "../../../support/fixtures/fluxWriters";
import { UPGRADE_ANNOTATION } from "../../../../components/release/flux/helmRelease";
import { handBack } from "../../../../components/steps/land/handBack";

const JOURNAL = `/api/v1/namespaces/openbao/configmaps/${JOURNAL_NAME}`;
const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

describe("stage land puts back exactly what was there", () => {
  const cases: Record<string, Before> = {
    "nothing was set": {},
    "suspend: false was written out": { release: { suspend: false }, owner: { suspend: false } },
    "the user's HelmRelease was suspended": { release: { suspend: true } },
    "the user's Kustomization was suspended": { owner: { suspend: true } },
    "the user's CronJob was suspended": { job: { suspend: true } },
    "the user had told kustomize-controller to leave the HelmRelease alone": {
      annotations: { [RECONCILE]: "disabled", mine: "kept" },
    },
    "the user had told the Kustomization's parent to leave it alone": {
      ownerAnnotations: { [RECONCILE]: "disabled", mine: "kept" },
    },
    "the user's Kustomization was suspended, and another value stood there": {
      owner: { suspend: true },
      ownerAnnotations: { [RECONCILE]: "ssa" },
    },
    "the user had no spec.upgrade": { release: { upgrade: undefined } },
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

  it("also after a run that died in the middle of pausing, and a second one that went on", async () => {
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

  it("refuses to put an outdated spec.upgrade over one that was changed meanwhile (hazard F53)", async () => {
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

  it("does nothing to a HelmRelease that somebody suspends after landing", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    await landAndResume(fixture);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: true } });
    fixture.kube.writes.length = 0;
    assert.equal((await fixture.runAs(resume)).result, "already-done");
    assert.deepEqual(fixture.kube.writes, []);
  });
});

describe("somebody resumes Flux in the middle (hazard F53)", () => {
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
    it(`is refused by name, and nothing is flipped back: ${name}`, async () => {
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

  it("is refused after a pause that was killed at its end, and found done by the next run", async () => {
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

  it("is refused for a Kustomization that the user had suspended before us", async () => {
    const fixture = await stopped({ owner: { suspend: true } });
    await fixture.kube.mergePatch(OWNER, { spec: { suspend: false } });
    await refuses(fixture.runAs(roll), "F53", /kustomizations\/apps/);
  });

  it("is seen after the act, too", async () => {
    const fixture = await stopped();
    const step = {
      ...stepOf("act", () => resumed["helmreleases/openbao"]!(fixture)),
      verify: () => Promise.reject(new Error("not reached")),
    };
    await refuses(fixture.runAs(step), "F53", /helmreleases\/openbao/);
  });

  it("is not what step resume began: killed in between, with Pulumi's state lost, every step goes on (F5)", async () => {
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

  it("goes on once it is suspended again, and still knows what was there at first", async () => {
    const fixture = await stopped({ annotations: { [RECONCILE]: "ssa" } });
    // As an editor of the whole object would: our marks are gone with it.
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

  it("is not what a run of ours left that was killed while it let Flux apply the values once", async () => {
    const fixture = await stopped();
    await fixture.kube.mergePatch(RELEASE, {
      metadata: { annotations: { [APPLYING_ANNOTATION]: "tester" } },
      spec: { suspend: false },
    });
    await fixture.runAs(pause);
    assert.equal(peek(fixture, RELEASE).spec.suspend, true);
    assert.equal(peek(fixture, RELEASE).metadata.annotations?.[APPLYING_ANNOTATION], undefined);
  });

  it("before the stop does no harm: it is paused again, with what is there now", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: false, upgrade: { timeout: "1m" } } });
    await fixture.runAs(pause);
    assert.equal(peek(fixture, RELEASE).spec.suspend, true);
    const kept = peek(fixture, RELEASE).metadata.annotations?.[UPGRADE_ANNOTATION] ?? "";
    assert.equal((JSON.parse(kept) as { timeout: string }).timeout, "1m");
  });
});
