import assert from "node:assert/strict";
import type { V1Job, V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { at } from "../../../../components/cluster/fields.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { startJob } from "../../../../components/jobs/nodeJob.ts";
import { probeResources, withJobResources } from "../../../../components/jobs/start/podResources.ts";
import type { Resources } from "../../../../components/jobs/probePods.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { NS, standaloneFixture, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { statefulSet } from "../../../support/fixtures/workloadObjects.ts";
import { gateFindings, gateRow } from "../../../support/gate/gateRow.ts";

const ALL = ["requests.cpu", "requests.memory", "limits.cpu", "limits.memory"];
const SERVER = { requests: { cpu: "1", memory: "1Gi" }, limits: { cpu: "2", memory: "1Gi" } };
const SMALL = { cpu: "10m", memory: "32Mi" };

/** Gives the server resources, and adds a quota that rejects every container without the `required` amounts. */
function withQuota(required: readonly string[], kube = new FakeKube()): FakeKube {
  const set = kube.peek(STATEFUL_SET) ?? statefulSet(1);
  (set as V1StatefulSet).spec!.template.spec!.containers[0]!.resources = SERVER;
  return kube
    .put(STATEFUL_SET, set)
    .put(`${NS}/resourcequotas/q`, { status: { hard: { "limits.cpu": "20" } } })
    .answer("create", `${NS}/pods`, (_path, _query, body) => {
      const { containers, initContainers = [] } = (body as V1Pod).spec!;
      for (const { resources } of [...containers, ...initContainers])
        for (const name of required)
          if (at(resources, ...name.split(".")) === undefined)
            throw new KubeError(`failed quota: q: must specify ${name}`, 403, "Forbidden");
    });
}

async function chosen(
  kube: FakeKube,
  jobResources?: Resources,
): Promise<{ job: Resources; probe: Resources }> {
  const args = [
    kube,
    { namespace: "openbao", jobResources },
    kube.peek<V1StatefulSet>(STATEFUL_SET)!,
  ] as const;
  return { job: (await withJobResources(...args)).jobResources, probe: await probeResources(...args) };
}

describe("the resources of this program's containers (F59)", () => {
  for (const jobResources of [undefined, { limits: { memory: "2Gi" } }, SERVER])
    it(`pass the gate under a quota without a LimitRange, if the config key jobResources is ${JSON.stringify(jobResources) ?? "not set"}`, async () => {
      const fixture = standaloneFixture();
      withQuota(ALL, fixture.kube);
      assert.equal(await gateFindings(fixture, { jobResources, jobImage: "tools" }), "");
    });

  it("are added to those of the followers when the first preview checks the quota", async () => {
    const fixture = standaloneFixture();
    withQuota(ALL, fixture.kube).patch(`${NS}/resourcequotas/q`, {
      status: { used: { "limits.cpu": "11" } },
    });
    assert.equal((await gateRow(fixture, "verify-jobs-admitted")).found, "q: limits.cpu, 9 left, 10 needed");
  });

  it("are small requests and the server's limits for a Job, if a quota requires both", async () => {
    const { kube, context } = new StepFixture("carry");
    withQuota(ALL, kube.put(STATEFUL_SET, statefulSet(1)));
    const job = (await startJob(context, { name: "j", script: "carry.sh", timeoutSeconds: 1 })) as V1Job;
    assert.deepEqual(job.spec?.template.spec?.containers[0]?.resources, {
      requests: SMALL,
      limits: SERVER.limits,
    });
  });

  it("are left to a LimitRange that supplies them", async () =>
    assert.deepEqual(await chosen(withQuota([])), { job: undefined, probe: undefined }));

  it("have no limits in a Job if the quota requires only requests", async () =>
    assert.deepEqual((await chosen(withQuota(["requests.cpu"]))).job, { requests: SMALL }));

  it("keep the configured values, and never have a request above its limit", async () =>
    assert.deepEqual(await chosen(withQuota(ALL), { requests: { memory: "3Gi" }, limits: { cpu: "5m" } }), {
      job: { requests: { cpu: "5m", memory: "3Gi" }, limits: { cpu: "5m", memory: "3Gi" } },
      probe: { requests: { cpu: "5m", memory: "32Mi" }, limits: { cpu: "5m", memory: "128Mi" } },
    }));

  it("are the full jobResources for a probe pod if the quota admits nothing less", async () => {
    const configured = { limits: { "ephemeral-storage": "1Gi" } };
    assert.deepEqual((await chosen(withQuota(["limits.ephemeral-storage"]), configured)).probe, configured);
  });

  it("are the same whether or not the user may list the quotas", async () =>
    assert.deepEqual(
      await chosen(withQuota(ALL).fail("get", `${NS}/resourcequotas`, 403)),
      await chosen(withQuota(ALL)),
    ));
});
