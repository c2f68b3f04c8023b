import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { NS, raftFixture, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

type Made = { metadata: { name?: string; generateName?: string; labels?: Record<string, string> } };
/** Makes the API server refuse the pods and Jobs whose name matches, with this message. */
export function refuse(
  fixture: GateFixture,
  named: RegExp,
  words: string,
  { status = 403, reason = "Forbidden" } = {},
): GateFixture {
  fixture.kube.answer("create", /\/(?:pods|jobs)$/, (path, _query, body) => {
    const { name, generateName = "" } = (body as Made).metadata;
    if (!named.test(name ?? generateName)) return undefined;
    throw new KubeError(`POST ${path}: HTTP ${status} ${reason} ${words}`, status, reason);
  });
  return fixture;
}
const RESTRICTED = 'pods "x" is forbidden: violates PodSecurity "restricted:latest": seccompProfile';

export const admissionHazards: readonly PlantedHazard[] = [
  {
    check: "probe-pods-admitted",
    title: "a Pod Security level that refuses the network probe pods (F59)",
    plant: (fixture) => refuse(fixture, /^openbao-raft-probe/, RESTRICTED),
    found:
      /^Pod openbao-raft-probe-0: HTTP 403 Forbidden pods "x" is forbidden: violates PodSecurity "restricted:latest": seccompProfile; the same applies to Pod openbao-raft-probe-client-0/,
    remedy: /relax the namespace's label/,
  },
  {
    check: "probe-pods-admitted",
    title: "a quota with room for a single probe pod, but not for all of them at once (F59)",
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/pods`, { status: { hard: { pods: "6" }, used: { pods: "1" } } }),
    found: /^pods: pods, 5 left, 6 needed$/,
  },
  {
    check: "backup-jobs-admitted",
    title: "a LimitRange that refuses the pod of the backup Job (F59)",
    plant: (fixture) =>
      refuse(fixture, /^openbao-raft-file-copy-$/, "minimum memory usage per Container is 64Mi"),
    found: /^Pod openbao-raft-file-copy-: HTTP 403 Forbidden minimum memory usage/,
    // The cutover tests the key again, with the same Jobs.
    beside: ["cutover-jobs-admitted"],
  },
  {
    check: "cutover-jobs-admitted",
    title: "a webhook that refuses the Job that copies the data to Raft (F59)",
    plant: (fixture) =>
      refuse(fixture, /^openbao-raft-carry$/, 'admission webhook "limits" denied the request', {
        status: 400,
        reason: "",
      }),
    found: /^Job openbao-raft-carry: HTTP 400 +admission webhook "limits" denied/,
  },
  {
    check: "cutover-jobs-admitted",
    title: "a webhook that does not support dry runs (F59)",
    plant: (fixture) =>
      refuse(fixture, /^openbao-raft-carry-$/, 'admission webhook "mesh" does not support dry run', {
        status: 400,
        reason: "BadRequest",
      }),
    found: /^Pod openbao-raft-carry-: .*does not support dry run$/,
  },
  {
    check: "followers-admitted",
    title: "a Pod Security level that refuses a follower's pod (F59)",
    plant: (fixture) => refuse(fixture, /^openbao-1$/, RESTRICTED),
    found: /^Pod openbao-1: .*violates PodSecurity/,
  },
  {
    check: "followers-admitted",
    title: "a quota that refuses a follower's pod (F59)",
    plant: (fixture) => refuse(fixture, /^openbao-1$/, "exceeded quota: small"),
    found: /exceeded quota/,
    remedy: /names a quota, raise it/,
  },
  {
    check: "followers-quota",
    title: "a quota without room for the followers' claims (F37)",
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/claims`, {
        status: { hard: { "requests.storage": "30Gi" }, used: { "requests.storage": "11Gi" } },
      }),
    found: /^claims: requests\.storage, 20401094656 left, 23622320128 needed$/,
  },
  {
    check: "verify-jobs-admitted",
    title: "a policy that refuses the Jobs on the audit volumes (F35, F59)",
    plant: (fixture) =>
      refuse(fixture, /^openbao-raft-audit-volume-\d$/, 'admission webhook "volumes" denied it'),
    found:
      /^Job openbao-raft-audit-volume-0: .*denied it; the same applies to Job openbao-raft-audit-volume-1, Job/,
  },
  {
    check: "verify-jobs-admitted",
    title: "a quota with too little room for the Jobs on all audit volumes at once (F59)",
    fixture: raftFixture,
    plant: ({ kube }) =>
      kube.put(`${NS}/resourcequotas/pods`, { status: { hard: { pods: "5" }, used: { pods: "3" } } }),
    found: /^pods: pods, 2 left, 3 needed$/,
  },
];
