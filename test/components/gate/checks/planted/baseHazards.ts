import { mergePatch } from "../../../../support/fakes/fakeKubeRules.ts";
import { releaseSecret, revisionPath } from "../../../../support/fixtures/helmRelease.ts";
import { helmFixture, NS, RELEASE, STATEFUL_SET } from "../../../../support/fixtures/gateFixture.ts";
import { OF_THE_RELEASE } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import type { V1StatefulSet } from "@kubernetes/client-node";

const unseen = (release: object) =>
  mergePatch(release, { status: { observedGeneration: 0 } }) as Record<string, unknown>;

export const baseHazards: readonly PlantedHazard[] = [
  {
    check: "official-chart",
    title: "an OpenBao that was installed with HashiCorp's Vault chart (F116)",
    plant: (fixture) => {
      const [server] = fixture.kube.peek<V1StatefulSet>(STATEFUL_SET)!.spec!.template.spec!.containers;
      fixture.patch(STATEFUL_SET, {
        spec: { template: { spec: { containers: [{ ...server, name: "vault" }] } } },
      });
    },
    found: /HashiCorp's Vault chart/,
    remedy: /official OpenBao chart/,
  },
  {
    check: "release-settled",
    title: "a suspended HelmRelease that specifies another chart version than the running one (F54)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        spec: { suspend: true, chart: { spec: { version: "0.30.0" } } },
        status: { history: [{ chartVersion: "0.29.2", status: "deployed" }] },
      }),
    found: /suspended by someone, and specifies chart 0\.30\.0 while 0\.29\.2 is running/,
    remedy: /version back to 0\.29\.2/,
  },
  {
    check: "api-reachable",
    title: "that the API server does not answer (F11)",
    plant: ({ kube }) => kube.fail("*", /./, 0, "NoAnswer"),
    found: /NoAnswer/,
    beside: "all",
  },
  {
    check: "api-reachable",
    title: "that the request for the API server's version is forbidden (F11)",
    plant: ({ kube }) => kube.fail("get", "/version", 403, "Forbidden"),
    found: /Forbidden/,
  },
  {
    check: "namespace-exists",
    title: "that the namespace does not exist",
    plant: ({ kube }) => kube.drop("/api/v1/namespaces/openbao"),
    found: /no namespace "openbao"/,
    beside: ["helm-release-exists", "key-secret-present", "rehearsal-evidence", "stateful-set-exists"],
  },
  {
    check: "helm-release-exists",
    title: "that the HelmRelease does not exist (I1)",
    plant: ({ kube }) => kube.drop(RELEASE),
    found: /no such HelmRelease/,
    beside: ["delivery-fits", ...OF_THE_RELEASE],
  },
  {
    check: "stateful-set-exists",
    title: "that the StatefulSet does not exist",
    plant: ({ kube }) => kube.drop(STATEFUL_SET),
    found: /no such StatefulSet/,
    beside: [
      "backup-jobs-admitted",
      "claims-outlive-scaling",
      "cutover-jobs-admitted",
      "evictable-pods",
      "followers-admitted",
      "headless-service",
      "host-network",
      "immutable-fields",
      "liveness-probe",
      "nodes-for-replicas",
      "server-names",
      "servers-apart",
      "pause-admitted",
      "pod-revision",
      "policy-labels",
      "probe-pods-admitted",
      "raft-leftovers",
      "restart-controller",
      "selinux-enforced",
      "selinux-level",
      "shared-claims",
      "source-unsealed",
      "storage-class",
      "update-on-delete",
      "verify-jobs-admitted",
      "version-target",
    ],
  },
  {
    check: "release-settled",
    title: "a HelmRelease whose upgrade has failed (F54)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        status: { conditions: [{ type: "Ready", status: "False", reason: "UpgradeFailed" }] },
      }),
    found: /Ready is False \(UpgradeFailed\)/,
  },
  {
    check: "release-settled",
    title: "a Helm release that is stuck in pending-upgrade (F54)",
    config: { delivery: "helm" },
    fixture: helmFixture,
    plant: (fixture) =>
      fixture.kube.put(revisionPath(4), releaseSecret({ revision: 4, status: "pending-upgrade" })),
    found: /revision 4 has the status pending-upgrade/,
    beside: ["helm-renders-same"],
  },
  {
    check: "release-settled",
    title: "a HelmRelease whose newest generation Flux has not seen yet (F53)",
    plant: ({ kube }) => kube.put(RELEASE, unseen(kube.peek(RELEASE)!)),
    found: /^Ready is True .*observed 0/,
    remedy: /wait until it has ended/,
  },
  {
    check: "clock-skew",
    title: "that this machine's clock and the API server's are ten minutes apart (F60)",
    plant: ({ kube }) =>
      kube.answer("create", `${NS}/configmaps`, () => ({
        metadata: { creationTimestamp: "2026-11-24T09:10:00Z" },
      })),
    found: /600 s apart/,
  },
];
