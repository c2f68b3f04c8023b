import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { readJournal } from "../../../../components/cluster/journal.ts";
import { OWNER_PERMISSIONS } from "../../../../components/gate/deliveries/flux/ownerPermissions.ts";
import { permissionName } from "../../../../components/cluster/permission.ts";
import { applyRelease } from "../../../../components/release/applyRelease.ts";
import { whilePaused } from "../../../../components/release/pause/pauseWatch.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { APPLYING_ANNOTATION } from "../../../../components/release/release.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import type { Step } from "../../../../components/run/step.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, SCALE, StepFixture, RAFT_VALUES } from "../../../support/fixtures/stepContext.ts";
import {
  CRON_JOB,
  forAnswer,
  forPod,
  pausedFixture,
  resumeAs,
  stepOf,
} from "../../../support/fixtures/pausedFixture.ts";
import { recordingPermissions } from "../../../support/gate/usedPermissions.ts";
import { refuses } from "../../../support/refuses.ts";
import { managedBy } from "../../../support/fakes/fakeFields.ts";
import { HelmFixture } from "../../../support/fixtures/helmFixture.ts";
import { logTo } from "../../../support/printed.ts";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret.ts";

describe("a running step that needs the pause (F53)", () => {
  let fixture: StepFixture;
  beforeEach(async () => (fixture = await pausedFixture()));

  for (const [name, path] of [
    ["the HelmRelease", RELEASE],
    ["the Kustomization", OWNER],
  ] as const) {
    for (const phase of ["act", "verify"] as const) {
      for (const [what, wait] of [
        ["for an object", forPod],
        ["for a server's answer", forAnswer],
      ] as const) {
        it(`refuses at once if ${name} is resumed while its phase ${phase} waits ${what}`, async () => {
          const step = stepOf(phase, async (ctx) => {
            setImmediate(() => void resumeAs(fixture, path));
            await wait(ctx);
          });
          await refuses(
            fixture.run(step),
            "F53",
            new RegExp(`resumed ${path.split("/").slice(-2).join("/")}`),
          );
          const entries = (await readJournal(fixture.kube, "openbao")).map(
            (entry) => `${entry.step} ${entry.beat}`,
          );
          assert.equal(
            entries.includes("pause done") && !entries.includes("some done"),
            true,
            entries.join(),
          );
          assert.equal(fixture.kube.peek<{ spec: { suspend: boolean } }>(path)!.spec.suspend, false);
        });
      }
    }
  }

  it("refuses at its next Lease check, and does not write, if a CronJob was resumed a moment before", async () => {
    const step = stepOf("act", async (ctx) => {
      await resumeAs(fixture, CRON_JOB);
      await ctx.lease.assertHeld();
      await ctx.kube.mergePatch(SCALE, { spec: { replicas: 3 } });
    });
    await refuses(fixture.run(step), "F53", /resumed cronjobs\/vault-backup/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });

  it("notices by polling that a CronJob, which is not watched, was resumed during a wait", async () => {
    const work = whilePaused(
      fixture.context,
      async (ctx) => {
        await resumeAs(fixture, CRON_JOB);
        await forPod(ctx);
      },
      20,
    );
    await refuses(work, "F53", /resumed cronjobs\/vault-backup/);
  });

  it("refuses if the HelmRelease is deleted during a wait", async () => {
    const step = stepOf("act", async (ctx) => {
      setImmediate(() => fixture.kube.drop(RELEASE));
      await forPod(ctx);
    });
    await refuses(
      fixture.run(step),
      "F53",
      /helmreleases\/openbao.*somebody deleted it during the migration/,
    );
  });

  it("lists and watches the Kustomization with exactly the permissions that the gate checks (F59)", async () => {
    const used = new Set<string>();
    const step = stepOf("act", async (ctx) => {
      setImmediate(() => void fixture.pod0("rev-1"));
      await forPod(ctx);
    });
    await runPhases(step, { ...fixture.context, kube: recordingPermissions(fixture.kube, used) });
    const watches = (names: Iterable<string>) =>
      [...names].filter((name) => /^(list|watch) kustomizations/.test(name)).sort();
    assert.deepEqual(watches(OWNER_PERMISSIONS.map(permissionName)), watches(used));
    assert.equal(watches(used).length, 2);
  });

  it("finishes normally if everything stays paused, even if an unrelated annotation changes", async () => {
    const step = stepOf("act", async (ctx) => {
      setImmediate(() => void fixture.pod0("rev-1"));
      await forPod(ctx);
      await fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { mine: "kept" } } });
    });
    assert.equal((await fixture.run(step)).result, "done");
  });
});

describe("a step that has briefly resumed the HelmRelease to apply values (F53)", () => {
  const opened = (fixture: StepFixture, act: () => unknown) => {
    fixture.kube.onWrite(({ path, body }) => {
      if (path === RELEASE && JSON.stringify(body).includes('"suspend":false'))
        setImmediate(() => void act());
    });
    const step = stepOf("act", (ctx) => applyRelease(ctx, () => Promise.resolve("not yet")));
    return fixture.run(step);
  };
  const release = (fixture: StepFixture) =>
    fixture.kube.peek<{ metadata: { annotations: Record<string, string> }; spec: { suspend: boolean } }>(
      RELEASE,
    )!;

  it("suspends only the HelmRelease again if somebody resumes the Kustomization meanwhile", async () => {
    const fixture = await pausedFixture();
    await refuses(
      opened(fixture, () =>
        fixture.kube.put(OWNER, { metadata: { name: "apps" }, spec: { suspend: false } }),
      ),
      "F53",
      /resumed kustomizations\/apps/,
    );
    assert.equal(release(fixture).spec.suspend, true);
    assert.equal(release(fixture).metadata.annotations[APPLYING_ANNOTATION], undefined);
    assert.equal(fixture.kube.peek<{ spec: { suspend: boolean } }>(OWNER)!.spec.suspend, false);
  });

  it("does not suspend the HelmRelease again if somebody has removed this program's annotation from it", async () => {
    const fixture = await pausedFixture();
    await refuses(
      opened(fixture, () =>
        fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { [APPLYING_ANNOTATION]: null } } }),
      ),
      "F53",
      /resumed helmreleases\/openbao/,
    );
    assert.equal(release(fixture).spec.suspend, false);
  });
});

describe("the watch that notices during a step whether the pause has ended (F53)", () => {
  it("keeps refusing after a resumed object is suspended again, because Flux may have written in between", async () => {
    const fixture = await pausedFixture();
    const step = stepOf("act", async (ctx) => {
      await resumeAs(fixture, OWNER);
      await ctx.lease.assertHeld().catch(() => undefined);
      await fixture.kube.mergePatch(OWNER, { spec: { suspend: true } });
      await ctx.lease.assertHeld();
      await ctx.kube.mergePatch(SCALE, { spec: { replicas: 3 } });
    });
    await refuses(fixture.run(step), "F53", /resumed kustomizations\/apps/);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
  });

  it("does not replace the check of the Lease, which still fails if the Lease is lost (F10)", async () => {
    const fixture = await pausedFixture();
    const fence = {
      ...fixture.context.lease,
      assertHeld: () => Promise.reject(new Error("the Lease is lost")),
    };
    const work = whilePaused({ ...fixture.context, lease: fence }, (ctx) => ctx.lease.assertHeld());
    await assert.rejects(work, /the Lease is lost/);
  });

  it("logs that it cannot watch if the permission is missing, and notices a resumed object by polling", async () => {
    const fixture = await pausedFixture();
    const said: string[] = [];
    const kube = Object.create(fixture.kube) as typeof fixture.kube;
    kube.waitFor = () => Promise.reject(new KubeError("no right to watch", 403, "Forbidden"));
    const work = whilePaused(
      { ...fixture.context, kube, log: logTo(said) },
      async () => {
        setImmediate(() => void resumeAs(fixture, OWNER));
        await forAnswer();
      },
      20,
    );
    await refuses(work, "F53", /resumed kustomizations\/apps/);
    assert.match(said.join(), /cannot watch.*no right to watch/);
  });

  it("starts a new watch request after a timeout, and then still notices a resumed object", async () => {
    const fixture = await pausedFixture();
    const kube = Object.create(fixture.kube) as typeof fixture.kube;
    let ends = 2;
    kube.waitFor = (...wanted) =>
      ends-- > 0 ? Promise.reject(new KubeError("waited", 0, "Timeout")) : fixture.kube.waitFor(...wanted);
    const work = whilePaused({ ...fixture.context, kube }, async () => {
      setImmediate(() => void resumeAs(fixture, OWNER));
      await forAnswer();
    });
    await refuses(work, "F53", /resumed kustomizations\/apps/);
  });

  it("does not take a failed read from the API server for the end of the pause", async () => {
    const fixture = await pausedFixture();
    let failing = 3;
    fixture.kube.answer("get", /cronjobs$/, (path) => {
      if (failing-- > 0) throw new KubeError(`${path}: HTTP 503`, 503, "Down");
      return undefined;
    });
    const work = whilePaused(
      fixture.context,
      async (ctx) => {
        setTimeout(() => void fixture.pod0("rev-1"), 100);
        await forPod(ctx);
        return failing;
      },
      20,
    );
    assert.ok((await work) <= 0);
  });

  it("refuses, and names field and writer, if somebody changes a protected Helm value during a wait (I1)", async () => {
    const fixture = new StepFixture("pause");
    Object.assign(fixture.context.input, { podTimeoutSeconds: 4 });
    const { metadata, ...release } = ownedRelease({ values: RAFT_VALUES });
    const field = ["spec", "values", "server", "ha", "enabled"];
    const managedFields = [managedBy("kustomize-controller", "Apply", "2026-11-24T10:00:00Z", [field])];
    fixture.kube.put(RELEASE, { ...release, metadata: { ...metadata, managedFields } });
    fixture.kube.put(OWNER, { metadata: { name: "apps" }, spec: {} });
    await fixture.run(pause);
    const values = { server: { standalone: { enabled: true } } };
    const step = stepOf("act", async () => {
      setImmediate(() => {
        void fixture.kube.mergePatch(RELEASE, { spec: { values } }, { fieldManager: "kubectl-edit" });
      });
      await forAnswer();
    });
    await refuses(
      fixture.run(step),
      "F53",
      /spec\.values\.server\.standalone\.enabled by kubectl-edit \(Update/,
    );
  });

  it("notices with delivery helm that the pause's Secret is deleted, and makes no extra checks while it exists", async () => {
    const helm = new HelmFixture("pause");
    await helm.runAs(pause);
    const looks = () => helm.kube.reads.filter((path) => path.endsWith("/cronjobs")).length;
    const before = looks();
    await whilePaused(helm.context, () => delay(50));
    assert.equal(looks() - before, 1);
    const work = whilePaused(helm.context, async () => {
      setImmediate(() => helm.kube.drop(pauseSecretPath("openbao")));
      await forAnswer();
    });
    await refuses(work, "F53", /openbao-raft-migration-release/);
  });

  it("makes no further request once the step's work has ended", async () => {
    const fixture = await pausedFixture();
    await whilePaused(fixture.context, () => delay(50), 5);
    // A request that was under way at the end may still be answered.
    await delay(20);
    const reads = fixture.kube.reads.length;
    await resumeAs(fixture, OWNER);
    await delay(60);
    assert.deepEqual(fixture.kube.reads.slice(reads), []);
  });

  it("does not run for a step that does not need the pause", async () => {
    const fixture = await pausedFixture();
    await resumeAs(fixture, OWNER);
    const { needsPause: _none, ...step } = stepOf("act", () => Promise.resolve());
    assert.equal((await fixture.run(step)).result, "done");
  });

  it("makes the step refuse, instead of finishing, if an object is resumed just before the step ends", async () => {
    const fixture = await pausedFixture();
    for (const phase of ["act", "verify"] as const) {
      const step = stepOf(phase, async (ctx) => {
        await resumeAs(fixture, CRON_JOB);
        // This check notices the resumed CronJob, and the step swallows its refusal.
        if (phase === "verify") await ctx.lease.assertHeld().catch(() => undefined);
      });
      await refuses(fixture.run(step), "F53", /resumed cronjobs\/vault-backup/);
      await fixture.kube.mergePatch(CRON_JOB, { spec: { suspend: true } });
    }
  });

  it("keeps a step from acting if the pause has ended while the step examined the cluster", async () => {
    const fixture = await pausedFixture();
    let acted = false;
    const step: Step = {
      ...stepOf("act", () => Promise.resolve((acted = true))),
      observe: async () => {
        await resumeAs(fixture, CRON_JOB);
        return { state: "todo", observed: {} };
      },
    };
    await refuses(fixture.run(step), "F53", /resumed cronjobs\/vault-backup/);
    assert.equal(acted, false);
  });
});
