import assert from "node:assert/strict";
import type { V1Job, V1Secret, V1StatefulSet } from "@kubernetes/client-node";
import { hasCopyContainer } from "../../../../../components/cluster/copyContainer.ts";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod.ts";
import { SCRIPTS_SECRET } from "../../../../../components/jobs/copyTemplate.ts";
import { outdatedPods } from "../../../../../components/server/outdatedPods.ts";
import { carry } from "../../../../../components/steps/cutover/carry.ts";
import { stop } from "../../../../../components/steps/cutover/stop.ts";
import { rollbackBegin } from "../../../../../components/steps/rollback/rollbackBegin.ts";
import { runPhases, runWithNext } from "../../../../../components/steps/runStep.ts";
import { COPIED, COPYING, copyingPods, ended, putCopyingPod } from "../../../../support/fakes/copyingPods.ts";
import { obeyed } from "../../../../support/fixtures/obeyedFixture.ts";
import {
  JOBS,
  POD,
  PODS,
  SCALE,
  SECRETS,
  STATEFUL_SET,
  StepFixture,
} from "../../../../support/fixtures/stepContext.ts";
import { fixtures } from "../../../../support/fixtures/stepFixtures.ts";
import { podOfJob } from "../../../../support/fakes/jobsEnd.ts";
import { printed } from "../../../../support/printed.ts";
import { resultOf } from "../../../../../components/run/state/readState.ts";

const SCRIPTS = `${SECRETS}/${SCRIPTS_SECRET}`;
const BY_JOB = ["scale 0", "job", "scale 1"];

async function cutover(status: object = COPIED) {
  const fixture = copyingPods(await fixtures["paused"]!(new StepFixture("stop")), status);
  const context = obeyed(fixture, MIGRATION_METHODS.migrate);
  const { kube } = fixture;
  const template = () => kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template;
  const acts: string[] = [];
  kube.onWrite(({ verb, path, body }) => {
    if (path === STATEFUL_SET) acts.push(hasCopyContainer(template()) ? "add" : "remove");
    if (path === POD && verb === "remove") acts.push("delete pod");
    if (path === JOBS && (body as V1Job).metadata?.name === "openbao-raft-carry") acts.push("job");
    if (path !== SCALE) return;
    acts.push(`scale ${(body as V1StatefulSet).spec?.replicas}`);
    fixture.onRaft({ sealed: true });
  });
  const contextOf = (step: string, holder = "tester") => ({
    ...context,
    lease: { ...context.lease, holder },
    input: { ...context.input, step, withNext: true, copyTimeoutSeconds: 30 },
  });
  return {
    fixture,
    kube,
    acts,
    template,
    contextOf,
    run: () => runWithNext(stop, "stop", contextOf, () => undefined),
    /**
     * Runs step stop up to the request that begins the outage, as if this machine were lost right after it.
     */
    dieAtTheStop: () => stop.act(contextOf("stop")),
    async takeOver() {
      for (const step of [stop, ...stop.next!(MIGRATION_METHODS.migrate)])
        await runPhases(step, contextOf(step.id, "colleague"));
    },
    recorded: async () => (await resultOf(context, "carry"))?.observed,
    isSealed: () => fixture.servers["openbao-0"]!.seal["sealed"],
  };
}

describe("a cutover that copies the data in an init container during one restart of the pod", () => {
  it("adds the container, deletes the pod once, and then restores the chart's pod template without leaving the pod outdated", async () => {
    const { kube, run, acts, template, recorded, isSealed, contextOf } = await cutover();
    const { containers } = template().spec!;
    await run();
    assert.deepEqual(acts, ["add", "delete pod", "remove"]);
    assert.deepEqual(
      [await recorded(), isSealed()],
      [{ entries: 7, finishedAt: "2026-01-02T03:04:05Z", unsealed: true }, false],
    );
    assert.deepEqual(template(), {
      metadata: { labels: {}, annotations: {} },
      spec: { containers, volumes: [] },
    });
    assert.equal(kube.peek(SCRIPTS), undefined);
    assert.deepEqual(await outdatedPods(contextOf("resume")), []);
  });

  it("gives the pod every file that its scripts read", async () => {
    const { kube, dieAtTheStop } = await cutover(COPYING);
    await dieAtTheStop();
    const { data = {} } = kube.peek<V1Secret>(SCRIPTS)!;
    const texts = ["copyAtStart.sh", "carry.sh", "prelude.sh"].map((name) =>
      Buffer.from(data[name]!, "base64").toString(),
    );
    for (const [, name] of texts.join().matchAll(/\/job\/(\w+(?:\.\w+)?)/g)) assert.ok(name! in data, name);
  });

  it("unseals the server before it records the copy", async () => {
    const { dieAtTheStop, contextOf, isSealed, recorded } = await cutover();
    await dieAtTheStop();
    const facts = await carry.act(contextOf("carry"));
    assert.deepEqual([isSealed(), await recorded()], [false, undefined]);
    assert.equal(facts?.unsealed, true);
  });

  for (const sealed of [true, false])
    it(`is recorded by a later run without another restart if the pod finished the copy unattended and its server is ${sealed ? "sealed" : "unsealed"}`, async () => {
      const { fixture, dieAtTheStop, takeOver, acts, recorded, isSealed } = await cutover();
      await dieAtTheStop();
      fixture.onRaft({ sealed });
      await takeOver();
      assert.deepEqual(acts, ["add", "delete pod", "remove"]);
      assert.deepEqual([(await recorded())?.entries, isSealed()], [7, false]);
    });

  for (const [what, status] of [
    ["is still running", COPYING],
    ["was killed at its first attempt and is retried", ended(137)],
    [
      "has filled its in-memory work folder and is retried",
      ended(30, { problem: "migrate-failed", why: "no space left" }),
    ],
  ] as const)
    it(`waits for a copy that ${what}`, async () => {
      const { fixture, kube, run, acts, recorded } = await cutover(status);
      kube.answer("lines", `${POD}/log`, () => (putCopyingPod(fixture, COPIED), "@total 7\n@copied 3"));
      await run();
      assert.deepEqual([acts, (await recorded())?.entries], [["add", "delete pod", "remove"], 7]);
      assert.match(fixture.said.join("\n"), /3 of 7 storage entries copied/);
    });

  for (const [failure, status, message] of [
    ["differs from the old store", ended(32, { problem: "manifests-differ" }), /differs from the old store/],
    ["was killed again and needs more memory", ended(137, undefined, 1), /more memory/],
  ] as const)
    it(`reports a copy that ${failure}, keeps its pod, and uses a Job in the next run`, async () => {
      const { kube, run, takeOver, acts, recorded } = await cutover(status);
      await assert.rejects(run(), (error) => {
        assert.match(printed(error), message);
        assert.match(printed(error), /logs openbao-0 -c copy-to-raft/);
        return true;
      });
      assert.deepEqual(acts.splice(0), ["add", "delete pod"]);
      await takeOver();
      assert.deepEqual([acts, (await recorded())?.entries, kube.peek(SCRIPTS)], [BY_JOB, 5, undefined]);
    });

  for (const [why, status] of [
    ["does not find its scripts", ended(0)],
    [
      "reports that the mount tables have changed since the trial migration",
      ended(27, { problem: "tables-changed" }),
    ],
  ] as const)
    it(`continues with a Job if the container ${why}`, async () => {
      const { run, acts, isSealed } = await cutover(status);
      await run();
      assert.deepEqual([acts, isSealed()], [["add", "delete pod", ...BY_JOB], false]);
    });

  it("continues with a Job if the StatefulSet cannot create the pod", async () => {
    const { fixture, dieAtTheStop, takeOver, acts } = await cutover(COPYING);
    await dieAtTheStop();
    fixture.noPod();
    await takeOver();
    assert.deepEqual(acts.slice(2), BY_JOB);
  });

  it("continues with a Job if the pod is deleted during the copy and does not come back", async () => {
    const { fixture, kube, run, acts } = await cutover(COPYING);
    kube.answer("lines", `${POD}/log`, () => (fixture.noPod(), ""));
    await run();
    assert.deepEqual(acts.slice(2), BY_JOB);
  });

  it("records the copy and starts the server if somebody scaled the StatefulSet to 0 after the server had run on Raft", async () => {
    const { fixture, kube, dieAtTheStop, takeOver, acts, recorded } = await cutover();
    await dieAtTheStop();
    fixture.noPod().kube.patch(STATEFUL_SET, { spec: { replicas: 0 } });
    const result = { exitCode: 26, message: JSON.stringify({ carried: { entries: 7 } }) };
    kube.onWrite(({ path }) => path === JOBS && podOfJob(kube, "openbao-raft-carry", result));
    await takeOver();
    assert.deepEqual([acts.slice(2), (await recorded())?.entries], [["remove", "job", "scale 1"], 7]);
  });

  it("does not restart the pod, or count it as outdated, when removing the init container gives the StatefulSet a new revision", async () => {
    const { kube, dieAtTheStop, takeOver, acts, contextOf } = await cutover();
    await dieAtTheStop();
    kube.onWrite(
      ({ path }) => path === STATEFUL_SET && kube.patch(path, { status: { updateRevision: "rev-2" } }),
    );
    await takeOver();
    assert.deepEqual([acts.slice(2), await outdatedPods(contextOf("resume"))], [["remove"], []]);
  });

  const obstacles: [title: string, reason: string, plant: (fixture: StepFixture) => unknown][] = [
    [
      "the update strategy is not OnDelete",
      "is not OnDelete",
      ({ kube }) => kube.patch(STATEFUL_SET, { spec: { updateStrategy: { type: "RollingUpdate" } } }),
    ],
    [
      "the pod limits its ephemeral storage",
      "limits its ephemeral storage",
      ({ kube }) => {
        const initContainers = [{ name: "plugins", resources: { limits: { "ephemeral-storage": "20Mi" } } }];
        kube.patch(STATEFUL_SET, { spec: { template: { spec: { initContainers } } } });
      },
    ],
    [
      "adding the container to the StatefulSet is forbidden",
      "init container to StatefulSet openbao",
      ({ kube }) => kube.fail("mergePatch", STATEFUL_SET, 403),
    ],
    [
      "a pod with the container is forbidden",
      "init container to Pod openbao-0",
      ({ kube }) =>
        kube.answer("create", PODS, (_path, _query, pod) => {
          if (hasCopyContainer(pod)) throw new KubeError("denied", 403, "Forbidden");
        }),
    ],
    [
      "creating the Secret with the scripts is forbidden",
      "HTTP 403",
      ({ kube }) => kube.fail("create", SECRETS, 403),
    ],
    [
      "the cluster drops the container from the StatefulSet",
      "removes init containers",
      ({ kube }) => kube.answer("mergePatch", STATEFUL_SET, () => ({})),
    ],
  ];
  for (const [title, reason, plant] of obstacles)
    it(`falls back to a Job, and warns that this machine must stay connected, if ${title}`, async () => {
      const { fixture, kube, run, acts } = await cutover();
      plant(fixture);
      await run();
      assert.deepEqual([acts, kube.peek(SCRIPTS)], [BY_JOB, undefined]);
      assert.match(fixture.said.join("\n"), new RegExp(`must stay connected.*${reason}`));
    });

  describe("after a run that added the container but was interrupted before it deleted the pod,", () => {
    async function prepared() {
      const made = await cutover();
      let isDead = true;
      made.kube.answer("remove", POD, () => assert.ok(!isDead, "died"));
      await assert.rejects(made.run(), /died/);
      isDead = false;
      return made;
    }

    it("removes the container and adds it again in the next run", async () => {
      const { run, acts } = await prepared();
      await run();
      assert.deepEqual(acts, ["add", "remove", "add", "delete pod", "remove"]);
    });

    it("has its container and scripts removed by a rollback", async () => {
      const { kube, acts, contextOf } = await prepared();
      await rollbackBegin.act(contextOf("rollback-begin"));
      assert.deepEqual([acts, kube.peek(SCRIPTS)], [["add", "remove"], undefined]);
    });
  });
});
