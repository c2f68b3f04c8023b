import { randomBytes } from "node:crypto";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath } from "../../components/cluster/paths.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { baoSession } from "./baoSession.ts";
import { KEY_SERVER } from "../objects/names.ts";
import { OWN_LABELS } from "../objects/namespaces.ts";
import { waitUntilActive, isReady, type Pod } from "./sourceServer.ts";
import { openBaoInPod } from "../cluster/servers.ts";

const { namespace, release: name, mount, key } = KEY_SERVER;
const POD = `${name}-0`;
const POD_SECONDS = 120;

/**
 * The configuration of the key server. It uses Raft storage, which every OpenBao version supports, and a
 * static seal, so that it unseals itself after every restart.
 */
export const CONFIG = `
listener "tcp" {
  address     = "0.0.0.0:8200"
  tls_disable = 1
}

listener "tcp" {
  address     = "0.0.0.0:6443"
  tls_disable = 1
}

storage "raft" {
  path                   = "/openbao/data"
  node_id                = "${POD}"
  performance_multiplier = 1
}

api_addr     = "http://127.0.0.1:8200"
cluster_addr = "https://127.0.0.1:8201"

seal "static" {
  current_key_id = "kms-1"
  current_key    = "file:///openbao/kms/key"
}
`;

/** The policy that OpenBao's documentation prescribes for the token of a transit seal. */
const POLICY = ["encrypt", "decrypt"]
  .map((verb) => `path "${mount}/${verb}/${key}" {\n  capabilities = ["update"]\n}\n`)
  .join("");

/**
 * Starts the key server: a second OpenBao in its own namespace, with a transit key that other servers can use
 * for auto-unseal.
 * @returns a periodic token for that key, which stays valid as long as a server renews it
 */
export async function installKeyServer(kube: KubeClient, image: string): Promise<string> {
  for (const [collection, object] of objects(image)) await kube.create(collection, object);
  await kube.waitFor<Pod>(podsPath(namespace), POD, isReady, {
    what: `pod ${POD} to be ready`,
    timeoutSeconds: POD_SECONDS,
  });
  const bao = openBaoInPod(kube, { namespace, release: name }, POD);
  return await transitKey(bao).finally(() => bao.close());
}

/**
 * Initialises a new key server and creates its transit key.
 * @returns a token that may use the key
 */
export async function transitKey(bao: OpenBao): Promise<string> {
  // Initialise without recovery keys, because the rehearsal never needs them.
  const answer = await bao.request("PUT", "/v1/sys/init", { body: {}, timeoutMs: 60_000 });
  const { root_token: token } = (answer.body ?? {}) as { root_token?: string };
  if (answer.status !== 200 || token === undefined)
    throw new Error(`${bao.where} answered ${answer.status} to init, expected 200 with a root token`);
  await waitUntilActive(bao);
  const root = baoSession(bao, token);
  await root.call("POST", `sys/mounts/${mount}`, { type: "transit" });
  await root.call("POST", `${mount}/keys/${key}`, {});
  await root.call("PUT", "sys/policies/acl/unseal", { policy: POLICY });
  const tokenReply = await root.reply("POST", "auth/token/create-orphan", {
    policies: ["unseal"],
    period: "72h",
  });
  await root.call("POST", "auth/token/revoke-self");
  return (tokenReply.body as { auth: { client_token: string } }).auth.client_token;
}

function objects(image: string): [collection: string, object: KubeObject & Record<string, unknown>][] {
  const metadata = { name, namespace };
  const app = { app: name };
  const labels = { ...OWN_LABELS, "pod-security.kubernetes.io/enforce": "baseline" };
  const stringData = { key: newKey(), "server.hcl": CONFIG };
  const ports = [{ port: 6443, targetPort: 6443 }];
  return [
    ["/api/v1/namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace, labels } }],
    [`/api/v1/namespaces/${namespace}/secrets`, { apiVersion: "v1", kind: "Secret", metadata, stringData }],
    [
      `/api/v1/namespaces/${namespace}/services`,
      { apiVersion: "v1", kind: "Service", metadata, spec: { selector: app, ports } },
    ],
    [
      `/apis/apps/v1/namespaces/${namespace}/statefulsets`,
      { apiVersion: "apps/v1", kind: "StatefulSet", metadata, spec: statefulSet(image, app) },
    ],
  ];
}

/** Returns a random 32-byte key in base64, as the static seal requires. */
export function newKey(): string {
  return randomBytes(32).toString("base64");
}

function statefulSet(image: string, labels: { readonly app: string }): object {
  return {
    serviceName: name,
    replicas: 1,
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        terminationGracePeriodSeconds: 5,
        securityContext: { runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000, fsGroup: 1000 },
        containers: [
          {
            name: "openbao",
            image,
            imagePullPolicy: "IfNotPresent",
            command: ["/bin/sh", "-ec", "exec bao server -config=/openbao/kms/server.hcl"],
            resources: { requests: { cpu: "20m", memory: "64Mi" } },
            securityContext: { allowPrivilegeEscalation: false },
            readinessProbe: {
              httpGet: { path: "/v1/sys/health?uninitcode=200", port: 8200 },
              periodSeconds: 1,
            },
            volumeMounts: [
              { name: "kms", mountPath: "/openbao/kms", readOnly: true },
              { name: "data", mountPath: "/openbao/data" },
            ],
          },
        ],
        volumes: [{ name: "kms", secret: { secretName: name, defaultMode: 0o440 } }],
      },
    },
    volumeClaimTemplates: [
      {
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      },
    ],
  };
}
