import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { runJob } from "../../../components/jobs/nodeJob.ts";
import { jobPassesDeadline } from "../../support/fakes/jobsEnd.ts";
import { StepFixture, JOBS, PODS } from "../../support/fixtures/stepContext.ts";
import { waits } from "../../support/fixtures/workloadObjects.ts";

const JOB = { name: "openbao-raft-carry", script: "carry.sh", timeoutSeconds: 3600 };
const NAME = "openbao-raft-carry";

describe("the result of a Job", () => {
  let fixture: StepFixture;
  beforeEach(() => (fixture = new StepFixture("carry")));

  /**
   * Once the Job is created, adds a pod with this controller uid, whose container has the state `terminated`
   * or still runs.
   */
  function endsWhileTheJobRuns(
    uid: string | undefined,
    terminated: object | undefined,
    sidecar: object = {},
  ): void {
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb !== "create" || path !== JOBS) return;
      setTimeout(() => {
        const own = fixture.kube.peek<KubeObject>(`${JOBS}/${NAME}`)?.metadata?.uid;
        fixture.kube.put(`${PODS}/p`, {
          metadata: { labels: { app: NAME, "controller-uid": uid ?? own ?? "" } },
          status: {
            containerStatuses: [
              { name: "mesh", state: sidecar },
              { name: "step", state: terminated ? { terminated } : { running: {} } },
            ],
          },
        });
      }, 20);
    });
  }

  function jobEnds(type: string): void {
    const job = fixture.kube.peek<KubeObject>(`${JOBS}/${NAME}`)!;
    fixture.kube.put(`${JOBS}/${NAME}`, { ...job, status: { conditions: [{ type, status: "True" }] } });
  }

  it("is taken from the terminated container, without waiting for the Job's status", async () => {
    endsWhileTheJobRuns(undefined, { exitCode: 0, message: '{"entries":3}' });
    assert.deepEqual(await runJob(fixture.context, JOB), { exitCode: 0, facts: { entries: 3 } });
    assert.equal(fixture.kube.peek<{ status?: object }>(`${JOBS}/${NAME}`)?.status, undefined);
  });

  /** The kubelet still reports the script as running, and its log has this text. */
  function saysInItsLog(log: string): void {
    endsWhileTheJobRuns(undefined, undefined);
    fixture.kube.answer("lines", `${PODS}/p/log`, () => log);
  }

  for (const [exitCode, facts] of [
    [0, { entries: 3 }],
    [21, { empty: 2 }],
  ] as const)
    it(`is taken from the log, with exit code ${exitCode}, before the kubelet reports that the container has ended`, async () => {
      saysInItsLog(`@total 3\n@copied 3\n@result ${exitCode} ${JSON.stringify(facts)}\n`);
      assert.deepEqual(await runJob(fixture.context, JOB), { exitCode, facts });
    });

  it("is preceded by the copy's progress from the same log, and each count is shown once (hazard F23)", async () => {
    saysInItsLog('@total 4\nof no concern\n@copied 3\n@copied 3\n@copied 4\n@result 0 {"entries":4}\n');
    await runJob(fixture.context, JOB);
    assert.deepEqual(fixture.said, [
      "3 of 4 storage entries copied, about 1 s left",
      "4 of 4 storage entries copied",
    ]);
  });

  it("is preceded by progress that never exceeds the total, although the copy adds Raft's TLS keyring", async () => {
    saysInItsLog('@total 4\n@copied 5\n@copied 6\n@result 0 {"entries":4}\n');
    await runJob(fixture.context, JOB);
    assert.deepEqual(fixture.said, ["4 of 4 storage entries copied"]);
  });

  for (const [how, fails] of [
    ["cut", true],
    ["closed cleanly, as when the API server is replaced,", false],
  ] as const)
    it(`is still read if the log's connection is ${how} during a long copy, and no progress is shown twice`, async () => {
      endsWhileTheJobRuns(undefined, undefined);
      let reads = 0;
      fixture.kube.answer("lines", `${PODS}/p/log`, (path) => {
        if (++reads === 2 && fails) throw new KubeError(`GET ${path}: no answer`, 0, "NoAnswer");
        return `@copied 1\n@copied 2\n${reads < 3 ? "" : '@copied 3\n@result 0 {"entries":3}'}`;
      });
      assert.deepEqual(await runJob(fixture.context, JOB), { exitCode: 0, facts: { entries: 3 } });
      assert.deepEqual(fixture.said, [
        "1 of ? storage entries copied",
        "2 of ? storage entries copied",
        "3 of ? storage entries copied",
      ]);
    });

  for (const [log, where] of [
    ["@copied 3\n", "after a progress line"],
    ['@result 0 {"entri', "in the middle of the result line"],
    ["@result 0 \n", "with a result line that has only the exit code"],
  ] as const)
    it(`is reported as missing if the log ends early, ${where} (hazard F16)`, async () => {
      saysInItsLog(log);
      setTimeout(() => jobEnds("Complete"), 100);
      await assert.rejects(runJob(fixture.context, JOB), /left no result/);
    });

  it("is reported as missing, and not as a pod that did not start, if the script ran until the Job's deadline (hazard F16)", async () => {
    endsWhileTheJobRuns(undefined, undefined);
    setTimeout(() => fixture.kube.drop(`${PODS}/p`), 100);
    setTimeout(() => jobPassesDeadline(fixture.kube, NAME), 150);
    await assert.rejects(runJob(fixture.context, JOB), /left no result \(DeadlineExceeded/);
  });

  it("is missing if the pod was deleted, and the error gives Kubernetes' reason only once", async () => {
    const why = { status: "True", reason: "BackoffLimitExceeded", message: "limit reached" };
    const conditions = ["FailureTarget", "Failed"].map((type) => ({ type, ...why }));
    const path = `${JOBS}/${NAME}`;
    endsWhileTheJobRuns(undefined, undefined);
    setTimeout(() => fixture.kube.drop(`${PODS}/p`), 100);
    setTimeout(
      () => fixture.kube.put(path, { ...fixture.kube.peek<KubeObject>(path), status: { conditions } }),
      150,
    );
    await assert.rejects(
      runJob(fixture.context, JOB),
      /left no result \(BackoffLimitExceeded: limit reached\)/,
    );
  });

  it("includes the exit code and the facts of a script that failed", async () => {
    endsWhileTheJobRuns(undefined, { exitCode: 21, message: '{"empty":2}' });
    assert.deepEqual(await runJob(fixture.context, JOB), { exitCode: 21, facts: { empty: 2 } });
  });

  it("is not taken from a pod that an earlier Job of the same name left behind, while the Job runs (hazard F17)", async () => {
    endsWhileTheJobRuns("of-an-earlier-job", { exitCode: 0, message: '{"entries":3}' });
    const result = runJob(fixture.context, JOB).then(
      () => "taken",
      (error: Error) => error.message,
    );
    setTimeout(() => fixture.kube.drop(`${JOBS}/${NAME}`), 100);
    assert.match(await result, /was deleted by somebody else while it ran/);
  });

  it("is not taken from a pod that an earlier Job of the same name left behind, after the Job has ended (hazard F17)", async () => {
    endsWhileTheJobRuns("of-an-earlier-job", { exitCode: 0, message: '{"entries":3}' });
    setTimeout(() => jobEnds("Complete"), 100);
    await assert.rejects(runJob(fixture.context, JOB), /left no result/);
  });

  for (const early of [true, false])
    it(`is taken from the script's container and not from an injected sidecar, once the ${early ? "pod" : "Job"} has ended (hazard F16)`, async () => {
      const sidecar = { terminated: { exitCode: 0, message: '{"entries":9}' } };
      const own = early ? { exitCode: 0, message: '{"entries":3}' } : { exitCode: 137 };
      endsWhileTheJobRuns(undefined, own, sidecar);
      if (!early) setTimeout(() => jobEnds("Failed"), 100);
      const { exitCode, facts } = await runJob(fixture.context, JOB);
      assert.deepEqual([exitCode, facts["entries"]], early ? [0, 3] : [137, undefined]);
    });

  for (const [beside, left] of [
    [[], true],
    [[{ name: "collector" }], false],
  ] as const)
    it(`is returned, and ${left ? "a Job that ends by itself stays" : "a Job whose sidecar would keep the volume attached is removed"} (hazard F37)`, async () => {
      endsWhileTheJobRuns(undefined, { exitCode: 0, message: "{}" });
      const list = fixture.kube.list.bind(fixture.kube);
      fixture.kube.list = async (path, query) =>
        (await list(path, query)).map((one) => ({ ...one, spec: { containers: [{}, ...beside] } })) as never;
      await runJob(fixture.context, JOB);
      assert.equal(fixture.kube.peek(`${JOBS}/${NAME}`) !== undefined, left);
    });

  it("is reported as missing if the container exited with 0 but wrote no termination message (hazard F16)", async () => {
    endsWhileTheJobRuns(undefined, { exitCode: 0 });
    setTimeout(() => jobEnds("Complete"), 100);
    await assert.rejects(runJob(fixture.context, JOB), /its script did not finish/);
  });
});

describe("a Job's pod whose volume does not attach (F37)", () => {
  it("is reported with its waiting reason after half a minute, long before the Job's timeout", async () => {
    const fixture = new StepFixture("carry");
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb !== "create" || path !== JOBS) return;
      const { uid } = fixture.kube.peek<KubeObject>(`${JOBS}/${JOB.name}`)!.metadata!;
      const labels = { "controller-uid": uid! };
      const metadata = { name: "p", namespace: "openbao", labels };
      fixture.kube.put(`${PODS}/p`, { metadata, status: waits("ContainerCreating") });
    });
    // Half a minute goes by in a tenth of a second.
    const wait = fixture.kube.waitFor.bind(fixture.kube);
    fixture.kube.waitFor = (collection, which, done, options) =>
      wait(collection, which, done, { ...options, timeoutSeconds: options.timeoutSeconds / 300 });
    const run = runJob(fixture.with({ podTimeoutSeconds: 3000 }), JOB).catch((error: unknown) => error);
    for (let looks = 0; looks < 50 && fixture.said.length === 0; looks++) await delay(100);
    fixture.kube.drop(`${JOBS}/${JOB.name}`);
    assert.match(String(await run), /was deleted/);
    assert.equal(fixture.said.length, 1);
    assert.match(
      fixture.said[0]!,
      /the pod of Job openbao-raft-carry has not started yet; last seen: ContainerCreating \(the events of pod p say more\)$/,
    );
  });
});
