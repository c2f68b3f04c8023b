// A StatefulSet controller and a kubelet for the cutover in which openbao-0 copies the data in an init container.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { COPY_CONTAINER, hasCopyContainer } from "../../../components/cluster/copyContainer.ts";
import { POD, SERVER_LABELS, STATEFUL_SET, type StepFixture } from "../fixtures/stepContext.ts";

export const ended = (exitCode: number, facts?: object, restartCount = 0) => ({
  restartCount,
  state: { terminated: { exitCode, finishedAt: "2026-01-02T03:04:05Z", message: JSON.stringify(facts) } },
});
export const COPIED = ended(0, { entries: 7 });
export const COPYING = { restartCount: 0, state: { running: {} } };

/** Gives the StatefulSet the chart's update strategy. The init container of each new pod gets `status`. */
export function copyingPods(fixture: StepFixture, status: object = COPIED): StepFixture {
  const { kube } = fixture;
  kube.patch(STATEFUL_SET, {
    spec: { updateStrategy: { type: "OnDelete" } },
    status: { observedGeneration: 999 },
  });
  kube.onWrite(({ verb, path }) => {
    const { spec } = kube.peek<V1StatefulSet>(STATEFUL_SET)!;
    const updateRevision = hasCopyContainer(spec?.template) ? "rev-with-copy" : "rev-1";
    if (path === STATEFUL_SET) kube.patch(STATEFUL_SET, { status: { updateRevision } });
    // The other controllers of the fixture react first.
    if (verb === "remove" && path === POD && spec?.replicas === 1)
      queueMicrotask(() => putCopyingPod(fixture, status));
  });
  return fixture;
}

/** Makes openbao-0 from the present template. Its server starts sealed if the copy has succeeded. */
export function putCopyingPod(fixture: StepFixture, status: object): void {
  const set = fixture.kube.peek<V1StatefulSet>(STATEFUL_SET)!;
  const { metadata, spec } = set.spec!.template;
  const labels = { ...SERVER_LABELS, "controller-revision-hash": set.status!.updateRevision! };
  fixture.onRaft({ sealed: true });
  Object.assign(fixture.servers["openbao-0"]!, { up: status === COPIED });
  fixture.kube.put(POD, {
    metadata: { name: "openbao-0", uid: "uid-new", labels, annotations: metadata?.annotations },
    spec: { ...spec, nodeName: "node-1" },
    status: { phase: "Pending", initContainerStatuses: [{ name: COPY_CONTAINER, ...status }] },
  });
}
