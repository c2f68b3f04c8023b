import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { reseedJobs } from "../../../../components/steps/cutover/reseedJobs.ts";
import { reseedCheck } from "../../../../components/steps/backup/reseedCheck.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { StepFixture, JOBS, pausedOnRaft } from "../../../support/fixtures/stepContext.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";

describe("step reseed-jobs", () => {
  const BATCH = "/apis/batch/v1/namespaces/openbao";
  const job = { kind: "CronJob" as const, name: "vault-config", rebuilds: [] };

  async function withJob(end: "Complete" | "Failed"): Promise<StepFixture> {
    const one = await pausedOnRaft("reseed-jobs").done("init");
    one.kube.put(`${BATCH}/cronjobs/vault-config`, {
      spec: { suspend: true, jobTemplate: { spec: { template: { spec: { containers: [] } } } } },
    });
    one.kube.onWrite(({ verb, path, body }) => {
      if (verb !== "create" || !path.endsWith("/jobs")) return;
      const name = (body as { metadata: { name: string } }).metadata.name;
      one.kube.put(`${path}/${name}`, {
        ...(body as object),
        status: { conditions: [{ type: end, status: "True" }] },
      });
    });
    return one;
  }

  it("runs a suspended CronJob's template once, and not again even if the journal is lost", async () => {
    const one = await withJob("Complete");
    const context = one.on("reseed", { reseed: { jobs: [job], discard: [] } });
    await runPhases(reseedJobs, context);
    assert.equal(one.kube.writesTo(JOBS, "create").length, 1);
    one.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    await one.done("init");
    await runPhases(reseedJobs, context);
    const made = one.kube.writesTo(JOBS, "create");
    assert.deepEqual(made, []);
  });

  it("runs a completed Job again after a later reseed has created another store (I48)", async () => {
    const one = await withJob("Complete");
    const context = one.on("reseed", { reseed: { jobs: [job], discard: [] } });
    await runPhases(reseedJobs, context);
    one.kube.drop("/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal");
    await one.onRaft({ cluster_id: "of-the-next-reseed" }).done("init");
    await runPhases(reseedJobs, context);
    const made = one.kube.writesTo(JOBS, "create");
    assert.equal(made.length, 1);
  });

  it("runs a Job that its TTL has deleted from the copy that step reseed-check kept, and then deletes that copy (I48)", async () => {
    const one = await withJob("Complete");
    const reseed = { jobs: [{ kind: "Job" as const, name: "seed", rebuilds: [] }], discard: [] };
    const context = one.on("reseed", { reseed });
    const containers = [{ name: "seed", image: "seeds:1" }];
    one.kube.put(`${BATCH}/jobs/seed`, {
      metadata: { uid: "u1" },
      spec: { ttlSecondsAfterFinished: 600, template: { spec: { containers } } },
    });
    await assert.rejects(reseedCheck.act(context), /no inventory/);
    one.kube.drop(`${BATCH}/jobs/seed`);
    const copy = one.kube.peek<V1Job & KubeObject>(`${BATCH}/jobs/reseed-of-seed`)!;
    assert.deepEqual([copy.spec?.suspend, copy.spec?.ttlSecondsAfterFinished], [true, undefined]);
    await runPhases(reseedJobs, context);
    const made = one.kube.peek<V1Job & KubeObject>(`${BATCH}/jobs/openbao-reseed-0-seed`)!;
    assert.deepEqual([made.spec?.suspend, made.spec?.template.spec?.containers], [false, containers]);
    assert.equal(one.kube.peek(`${BATCH}/jobs/reseed-of-seed`), undefined);
  });

  it("is never reached if a named Job is gone and has no copy, because step reseed-check refuses first (I48)", async () => {
    const one = await withJob("Complete");
    const reseed = { jobs: [{ kind: "Job" as const, name: "seed", rebuilds: [] }], discard: [] };
    await assert.rejects(
      reseedCheck.act(one.on("reseed", { reseed })),
      /no Job "seed" .* apply its manifest again .*\[F94\]$/,
    );
  });

  it("runs only the new Job if the config names an additional one after the step was done (I48)", async () => {
    const one = await withJob("Complete");
    await one.done("reseed-jobs", { jobs: ["seed"] });
    const jobs = [job, { ...job, name: "seed" }];
    const context = one.on("reseed", { reseed: { jobs, discard: [] } });
    assert.equal((await runPhases(reseedJobs, context)).result, "done");
    const made = one.kube.writesTo(JOBS, "create");
    assert.equal(made.length, 1);
    assert.equal((await runPhases(reseedJobs, context)).result, "already-done");
  });

  it("fails if one of the user's Jobs fails (I24)", async () => {
    const one = await withJob("Failed");
    const context = one.on("reseed", { reseed: { jobs: [job], discard: [] } });
    await refuses(runPhases(reseedJobs, context), "F94");
  });

  it("refuses while the new store is sealed", async () => {
    const one = await new StepFixture("reseed-jobs").onRaft({ sealed: true }).done("init");
    await refusesToAct(reseedJobs, one, "F94", "reseed", { reseed: { jobs: [job], discard: [] } });
  });
});
