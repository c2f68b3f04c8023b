import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { OPERATOR, SAMPLE_KEY, SAMPLE_ROLE } from "../standins/externalSecrets/objects.ts";
import { LOAD_NAMESPACE } from "../objects/clientObjects.ts";
import { KEY_SECRET, openBaoImage, type SourceNames } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";

/**
 * The name of a CronJob that imitates a user's configuration job, which fills the new, empty store with the
 * migration method reseed. The job uses the root token from the key Secret to configure OpenBao, including
 * the login for the External Secrets operator.
 */
export const RESEED_JOB = "vault-config";
/**
 * The secret that the CronJob recreates: its path as the migration lists it when comparing content, and the
 * API path for reading it.
 */
export const REBUILT = { path: "secret/app/rebuilt", read: "secret/data/app/rebuilt" };

/**
 * The CronJob's script. It reads the token from a file and never from an environment variable, because the
 * leak scan reads the environment of every process that a rehearsal starts, which may include the pods of its
 * cluster.
 */
const SCRIPT = `set -eu
umask 077
cat /keys/root-token > "$HOME/.vault-token"
bao secrets list -format=json | grep -q '"secret/"' || bao secrets enable -path=secret -version=2 kv
bao kv put -mount=secret app/rebuilt made=anew > /dev/null
bao kv put -mount=secret ${SAMPLE_KEY} value=anew > /dev/null
bao auth list -format=json | grep -q '"kubernetes/"' || bao auth enable kubernetes
bao write auth/kubernetes/config kubernetes_host=https://kubernetes.default.svc
printf 'path "secret/data/${SAMPLE_KEY}" { capabilities = ["read"] }' | bao policy write sample -
bao write auth/kubernetes/role/${SAMPLE_ROLE} bound_service_account_names=${OPERATOR} \
  bound_service_account_namespaces=${LOAD_NAMESPACE} token_policies=sample token_ttl=20m
`;

/**
 * Creates the sample CronJob that configures an empty OpenBao, and a NetworkPolicy that lets its pods reach
 * OpenBao, because the namespace denies traffic by default.
 */
export async function installReseedJob(
  kube: KubeClient,
  names: SourceNames,
  image = openBaoImage(),
): Promise<void> {
  const labels = { app: RESEED_JOB, "openbao-client": "true" };
  await kube.create<KubeObject>(`/apis/networking.k8s.io/v1/namespaces/${SOURCE_NAMESPACE}/networkpolicies`, {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { name: RESEED_JOB },
    spec: {
      podSelector: { matchLabels: { app: RESEED_JOB } },
      policyTypes: ["Egress"],
      egress: [{ ports: [{ port: 8200, protocol: "TCP" }] }],
    },
  } as KubeObject);
  await kube.create<KubeObject>(`/apis/batch/v1/namespaces/${SOURCE_NAMESPACE}/cronjobs`, {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: RESEED_JOB },
    spec: {
      // The schedule is only once a year, because the job is meant to be triggered on demand.
      schedule: "0 0 1 1 *",
      concurrencyPolicy: "Forbid",
      jobTemplate: {
        spec: { backoffLimit: 10, template: { metadata: { labels }, spec: podSpec(names, image) } },
      },
    },
  } as KubeObject);
}

function podSpec({ statefulSet }: SourceNames, image: string): object {
  return {
    restartPolicy: "Never",
    automountServiceAccountToken: false,
    securityContext: { runAsUser: 100, runAsGroup: 1000, runAsNonRoot: true },
    containers: [
      {
        name: RESEED_JOB,
        image,
        imagePullPolicy: "IfNotPresent",
        command: ["/bin/sh", "-c", SCRIPT],
        env: [{ name: "BAO_ADDR", value: `http://${statefulSet}-active.${SOURCE_NAMESPACE}.svc:8200` }],
        volumeMounts: [
          { name: "keys", mountPath: "/keys", readOnly: true },
          { name: "home", mountPath: "/home/openbao" },
        ],
      },
    ],
    volumes: [
      {
        name: "keys",
        secret: { secretName: KEY_SECRET.name, items: [{ key: KEY_SECRET.rootToken, path: "root-token" }] },
      },
      { name: "home", emptyDir: {} },
    ],
  };
}
