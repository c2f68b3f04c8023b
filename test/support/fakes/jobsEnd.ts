import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import type { FakeKube } from "./fakeKube.ts";
import { type StepFixture, JOBS } from "../fixtures/stepContext.ts";

/** Stores the pod of the named Job, with its controller's labels and this state of termination. */
export function podOfJob(kube: FakeKube, name: string, terminated: object): void {
  const uid = kube.peek<KubeObject>(`${JOBS}/${name}`)?.metadata?.uid ?? "";
  kube.put(`/api/v1/namespaces/openbao/pods/${name}-x`, {
    metadata: { labels: { app: name, "controller-uid": uid } },
    status: { containerStatuses: [{ name: "step", state: { terminated } }] },
  });
}

/** The Job of that name has passed its deadline; its controller has removed the pod. */
export function jobPassesDeadline(kube: FakeKube, name: string): void {
  const conditions = [{ type: "Failed", status: "True", reason: "DeadlineExceeded" }];
  kube.put(`${JOBS}/${name}`, { ...kube.peek<KubeObject>(`${JOBS}/${name}`), status: { conditions } });
}

/** Returns a file that the Job's pod has in /job, beside the script. */
export function fileOfJob(job: V1Job | undefined, name: string): string | undefined {
  return job?.spec?.template.metadata?.annotations?.[`openbao-raft-migration/${name}`];
}

/** Each Job that is made ends at once with `exitCode`, and with `message` as its termination message. */
export function jobsEnd(fixture: StepFixture, exitCode: number, message?: object): StepFixture {
  fixture.kube.onWrite(({ verb, path, body }) => {
    if (verb !== "create" || path !== JOBS) return;
    endJob(fixture.kube, body as KubeObject, [exitCode, message]);
  });
  return fixture;
}

type JobEnd = readonly [exitCode: number, message?: object | undefined];

/** Makes successive Jobs of that name end with these results, in turn. */
export function jobsEndInTurn(fixture: StepFixture, name: string, ...ends: JobEnd[]): StepFixture {
  fixture.kube.onWrite(({ verb, path, body }) => {
    if (verb !== "create" || path !== JOBS || (body as KubeObject).metadata?.name !== name) return;
    endJob(fixture.kube, body as KubeObject, ends.shift() ?? assert.fail(`one Job ${name} too many`));
  });
  return fixture;
}

function endJob(kube: FakeKube, job: KubeObject, [exitCode, message]: JobEnd): void {
  const name = job.metadata?.name ?? "";
  const status = { conditions: [{ type: exitCode === 0 ? "Complete" : "Failed", status: "True" }] };
  const terminated = { exitCode, ...(message !== undefined && { message: JSON.stringify(message) }) };
  kube.put(`${JOBS}/${name}`, { ...(job as object), status });
  podOfJob(kube, name, terminated);
}

export const GUARD = `${JOBS}/openbao-raft-guard`;

/** What the guard Job was told to put on the volume. */
export const guardOf = (fixture: StepFixture) =>
  JSON.stringify(fixture.kube.peek(GUARD))?.match(/"GUARD","value":"(\w+)"/)?.[1];

/** How often a Job of that name was made. */
export const jobsMade = (fixture: StepFixture, job: string) =>
  fixture.kube.writesTo(JOBS, "create").filter(({ body }) => (body as KubeObject).metadata?.name === job)
    .length;

/** The data volume of each Job that was made. */
export const claimsOfJobs = (fixture: StepFixture) =>
  fixture.kube
    .writesTo(JOBS, "create")
    .map(({ body }) => (body as V1Job).spec!.template.spec!.volumes![0]?.persistentVolumeClaim?.claimName);
