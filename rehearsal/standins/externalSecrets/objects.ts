import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { CLIENT_LABEL, LOAD_NAMESPACE, programSpec } from "../../objects/clientObjects.ts";

/** The name of the stand-in operator's pod, ServiceAccount, Role and RoleBinding. */
export const OPERATOR = "external-secrets";
/** The sample ExternalSecret that the rehearsal lists in the migration's config. */
export const SAMPLE = { namespace: LOAD_NAMESPACE, name: "sample" };
/**
 * The KV v2 secret in the mount `secret` that the sample ExternalSecret reads. The client load's token may
 * read and write this path.
 */
export const SAMPLE_KEY = "load/external-secret";
/** The role of OpenBao's Kubernetes auth method that the operator's ServiceAccount logs in with. */
export const SAMPLE_ROLE = "external-secrets-sample";
/**
 * Returns the definition of the operator's Kubernetes auth role. `policy` must allow reading the secret at
 * SAMPLE_KEY.
 */
export const sampleRole = (policy: string) => ({
  bound_service_account_names: [OPERATOR],
  bound_service_account_namespaces: [LOAD_NAMESPACE],
  token_policies: [policy],
  token_ttl: "20m",
});

/** The API path of a collection, and a Kubernetes object to create in it. */
export type Placed = readonly [collection: string, object: KubeObject & Record<string, unknown>];

const SPACE = `namespaces/${LOAD_NAMESPACE}`;
const RBAC = "rbac.authorization.k8s.io";

/**
 * Returns a SecretStore and the sample ExternalSecret, as a user of the External Secrets operator would write
 * them.
 */
export function sampleObjects(address: string): Placed[] {
  const group = `/apis/external-secrets.io/v1/${SPACE}`;
  return [
    [
      `${group}/secretstores`,
      {
        apiVersion: "external-secrets.io/v1",
        kind: "SecretStore",
        metadata: { name: "openbao" },
        spec: {
          provider: {
            vault: {
              // Use the main Service, which has endpoints both before and after the migration. The Service
              // for the active node exists only with Raft.
              server: `http://${address}`,
              path: "secret",
              version: "v2",
              auth: {
                kubernetes: {
                  mountPath: "kubernetes",
                  role: SAMPLE_ROLE,
                  serviceAccountRef: { name: OPERATOR },
                },
              },
            },
          },
        },
      },
    ],
    [
      `${group}/externalsecrets`,
      {
        apiVersion: "external-secrets.io/v1",
        kind: "ExternalSecret",
        metadata: { name: SAMPLE.name },
        spec: {
          refreshInterval: "1h",
          secretStoreRef: { kind: "SecretStore", name: "openbao" },
          target: { name: SAMPLE.name },
          data: [{ secretKey: "value", remoteRef: { key: SAMPLE_KEY, property: "value" } }],
        },
      },
    ],
  ];
}

/**
 * Returns the stand-in operator's ServiceAccount, and the Role and RoleBinding with the permissions that it
 * needs.
 */
export function accountObjects(): Placed[] {
  const rule = (group: string, resources: string[], verbs: string[]) => ({
    apiGroups: [group],
    resources,
    verbs,
  });
  return [
    [
      `/api/v1/${SPACE}/serviceaccounts`,
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: OPERATOR } },
    ],
    [
      `/apis/${RBAC}/v1/${SPACE}/roles`,
      {
        apiVersion: `${RBAC}/v1`,
        kind: "Role",
        metadata: { name: OPERATOR },
        rules: [
          rule("", ["secrets"], ["get", "create", "patch"]),
          rule("external-secrets.io", ["externalsecrets", "secretstores"], ["get", "list"]),
          rule("external-secrets.io", ["externalsecrets/status"], ["patch"]),
        ],
      },
    ],
    [
      `/apis/${RBAC}/v1/${SPACE}/rolebindings`,
      {
        apiVersion: `${RBAC}/v1`,
        kind: "RoleBinding",
        metadata: { name: OPERATOR },
        roleRef: { apiGroup: RBAC, kind: "Role", name: OPERATOR },
        subjects: [{ kind: "ServiceAccount", name: OPERATOR, namespace: LOAD_NAMESPACE }],
      },
    ],
  ];
}

/**
 * Returns the pod of the stand-in operator.
 * @param parts the names of the ConfigMaps that contain the operator's binary
 * @param image an image with a shell, cat, gunzip and chmod
 */
export function operatorPod(parts: readonly string[], image: string): Placed {
  return [
    `/api/v1/${SPACE}/pods`,
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: OPERATOR, labels: { ...CLIENT_LABEL, app: OPERATOR } },
      spec: { ...programSpec(OPERATOR, parts, image), serviceAccountName: OPERATOR },
    },
  ];
}
