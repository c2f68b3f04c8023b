import type { V1Pod } from "@kubernetes/client-node";
import { KubeError, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { CLIENT_LABEL } from "../../../rehearsal/objects/clientObjects.ts";
import { KEY_SECRET, openBaoImage } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";

/**
 * A Job like that of devantler-tech/platform#1982: it initialises an empty server, and overwrites the stored
 * keys.
 */
export const INIT_JOB = "vault-init";
const ENDED_SECONDS = 60;

/** The results that the Job can log. */
const INIT_JOB_WORDS = ["initialised", "found-initialised", "refused"] as const;
export type InitJobWord = (typeof INIT_JOB_WORDS)[number];

/**
 * The script also uses `bao` to patch the Secret, because the image has no other HTTP client for Kubernetes.
 */
const SCRIPT = `set -eu
umask 077
cd /work
finish() { printf '%s' "$1" > /dev/termination-log; echo "$1"; exit 0; }
until bao status -format=json > status 2> /dev/null || [ $? = 2 ]; do sleep 0.2; done
! grep -q '"initialized": true' status || finish found-initialised
bao operator init -key-shares=1 -key-threshold=1 -format=json > keys || finish refused
encoded() { tr -d '\\n ' < keys | sed "s/.*\\"$1\\":\\[*\\"\\([^\\"]*\\)\\".*/\\1/" | tr -d '\\n' | base64 -w 0; }
account=/var/run/secrets/kubernetes.io/serviceaccount
printf '{"data":{"unseal-key":"%s","root-token":"%s"}}' "$(encoded unseal_keys_b64)" "$(encoded root_token)" |
  BAO_ADDR=https://kubernetes.default.svc/api BAO_CACERT=$account/ca.crt \\
  bao patch -header="Authorization=Bearer $(cat $account/token)" namespaces/${SOURCE_NAMESPACE}/secrets/${KEY_SECRET.name} - > /dev/null
finish initialised
`;

/**
 * Returns the Job and the objects that it needs, each with its collection's path, in the order of creation.
 */
function objects(): readonly (readonly [collection: string, object: KubeObject])[] {
  const metadata = { name: INIT_JOB };
  const within = (group: string, plural: string) => `${group}/namespaces/${SOURCE_NAMESPACE}/${plural}`;
  const rbac = "rbac.authorization.k8s.io";
  return [
    [
      within("/apis/networking.k8s.io/v1", "networkpolicies"),
      {
        apiVersion: "networking.k8s.io/v1",
        kind: "NetworkPolicy",
        metadata,
        spec: {
          podSelector: { matchLabels: { app: INIT_JOB } },
          policyTypes: ["Egress"],
          egress: [{ ports: [{ port: 8200, protocol: "TCP" }] }],
        },
      } as KubeObject,
    ],
    [within("/api/v1", "serviceaccounts"), { apiVersion: "v1", kind: "ServiceAccount", metadata }],
    [
      within(`/apis/${rbac}/v1`, "roles"),
      {
        apiVersion: `${rbac}/v1`,
        kind: "Role",
        metadata,
        rules: [
          { apiGroups: [""], resources: ["secrets"], resourceNames: [KEY_SECRET.name], verbs: ["patch"] },
        ],
      } as KubeObject,
    ],
    [
      within(`/apis/${rbac}/v1`, "rolebindings"),
      {
        apiVersion: `${rbac}/v1`,
        kind: "RoleBinding",
        metadata,
        roleRef: { apiGroup: rbac, kind: "Role", name: INIT_JOB },
        subjects: [{ kind: "ServiceAccount", name: INIT_JOB, namespace: SOURCE_NAMESPACE }],
      } as KubeObject,
    ],
    [
      within("/apis/batch/v1", "jobs"),
      {
        apiVersion: "batch/v1",
        kind: "Job",
        metadata,
        spec: {
          backoffLimit: 0,
          template: { metadata: { labels: { app: INIT_JOB, ...CLIENT_LABEL } }, spec: podSpec() },
        },
      } as KubeObject,
    ],
  ];
}

function podSpec(): object {
  return {
    restartPolicy: "Never",
    serviceAccountName: INIT_JOB,
    terminationGracePeriodSeconds: 0,
    securityContext: { runAsUser: 100, runAsGroup: 1000, runAsNonRoot: true, fsGroup: 1000 },
    containers: [
      {
        name: INIT_JOB,
        image: openBaoImage(),
        imagePullPolicy: "IfNotPresent",
        command: ["/bin/sh", "-c", SCRIPT],
        env: [{ name: "BAO_ADDR", value: `http://openbao.${SOURCE_NAMESPACE}.svc:8200` }],
        volumeMounts: [{ name: "work", mountPath: "/work" }],
      },
    ],
    volumes: [{ name: "work", emptyDir: { medium: "Memory" } }],
  };
}

export async function startInitJob(kube: KubeClient): Promise<void> {
  for (const [collection, object] of objects()) await kube.create(collection, object);
}

/**
 * Waits for the Job's result. @throws Error if the Job failed before it could try, which would prove nothing
 */
export async function initJobSaid(kube: KubeClient): Promise<InitJobWord> {
  const which = { labelSelector: `job-name=${INIT_JOB}` };
  const pod = await kube.waitFor<V1Pod & KubeObject>(podsPath(SOURCE_NAMESPACE), which, hasEnded, {
    what: `Job ${INIT_JOB} to have tried to initialise a server`,
    timeoutSeconds: ENDED_SECONDS,
  });
  const message = pod?.status?.containerStatuses?.[0]?.state?.terminated?.message;
  const said = INIT_JOB_WORDS.find((word) => word === message);
  if (said === undefined) throw new Error(`Job ${INIT_JOB} broke off, and its log says why`);
  return said;
}

function hasEnded(pod: V1Pod | undefined): boolean {
  return ["Succeeded", "Failed"].includes(pod?.status?.phase ?? "");
}

/** Removes the Job and its objects, including those that a killed campaign has left. */
export async function removeInitJob(kube: KubeClient): Promise<void> {
  for (const [collection] of [...objects()].reverse())
    await kube
      .remove(`${collection}/${INIT_JOB}`, { propagationPolicy: "Background" })
      .catch((error: unknown) => {
        if (!(error instanceof KubeError) || error.status !== 404) throw error;
      });
}
