import type { V1Pod } from "@kubernetes/client-node";
import type { FakeKube, RecordedWrite } from "./fakeKube.ts";

/** The status that containerd reports for containers whose command does not exist. */
export function created({ spec }: V1Pod): object {
  const state = { terminated: { reason: "StartError", exitCode: 128 } };
  return { phase: "Failed", containerStatuses: spec!.containers.map(({ name }) => ({ name, state })) };
}

export function isStartTest({ path, body }: RecordedWrite): boolean {
  return /openbao-raft-start-test-\d+$/.test((body as V1Pod | undefined)?.metadata?.name ?? path);
}

/** Stands in for the scheduler and the kubelet, which give the pod of each start test its status. */
export function answerStartTests(
  kube: FakeKube,
  statusOf: (pod: V1Pod) => object = created,
  nodeOf: (pod: V1Pod) => string | undefined = () => "node-1",
): void {
  kube.onWrite((write) => {
    if (write.verb !== "create" || !isStartTest(write)) return;
    const pod = write.body as V1Pod;
    const path = `${write.path}/${pod.metadata!.name}`;
    kube.put(path, {
      ...kube.peek(path),
      spec: { ...pod.spec, nodeName: nodeOf(pod) },
      status: statusOf(pod),
    });
  });
}

/** Returns false for the dry runs and the test pod with which a server's next pod is proven. */
export function isBesideProof(write: RecordedWrite): boolean {
  return write.query?.["dryRun"] === undefined && !isStartTest(write);
}
