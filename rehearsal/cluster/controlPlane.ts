import { mkdirSync, writeFileSync } from "node:fs";
import { stringify } from "yaml";
import { toolPath } from "../tools/tools.ts";
import { componentKubeconfig } from "./kubeconfigs.ts";
import {
  API_PORT,
  auditLogPath,
  CLUSTER_DOMAIN,
  clusterDir,
  ETCD_CLIENT_URL,
  ETCD_PEER_URL,
  HOST_ADDRESS,
  SERVICE_CIDR,
} from "./layout.ts";
import { pkiFile } from "./pki.ts";
import type { ProcessSpec } from "./processes.ts";

/**
 * Controllers that no rehearsal uses. They are disabled because each would keep watches open on the API
 * server.
 */
const CONTROLLERS_OFF = [
  "horizontal-pod-autoscaler-controller",
  "certificatesigningrequest-signing-controller",
  "certificatesigningrequest-approving-controller",
  "certificatesigningrequest-cleaner-controller",
  "node-ipam-controller",
  "replicationcontroller-controller",
  "storageversion-garbage-collector-controller",
  "validatingadmissionpolicy-status-controller",
  "volumeattributesclass-protection-controller",
];

/**
 * The API server's audit policy. Every request is logged once, at Metadata level. Writes to the resources
 * that the migration changes are logged with their body, because the leak tests search this log for secrets.
 */
const AUDIT_POLICY = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [
    // Logging the request body lets the leak scan see objects that are deleted before the run ends. The body
    // of a Secret is never logged.
    {
      level: "Request",
      verbs: ["create", "update", "patch"],
      namespaces: ["openbao"],
      resources: [
        {
          group: "",
          resources: ["pods", "pods/*", "events", "configmaps", "services", "persistentvolumeclaims"],
        },
        { group: "batch" },
        { group: "apps" },
        { group: "events.k8s.io" },
        { group: "helm.toolkit.fluxcd.io" },
      ],
    },
    { level: "Metadata" },
  ],
};

/** Writes the files that the control plane reads. */
export function writeControlPlaneFiles(): void {
  mkdirSync(clusterDir("audit"), { recursive: true, mode: 0o700 });
  mkdirSync(clusterDir("etcd"), { recursive: true, mode: 0o700 });
  writeFileSync(clusterDir("audit-policy.yaml"), stringify(AUDIT_POLICY));
}

export function etcdSpec(): ProcessSpec {
  const flags = {
    name: "rehearsal",
    "data-dir": clusterDir("etcd"),
    "listen-client-urls": ETCD_CLIENT_URL,
    "advertise-client-urls": ETCD_CLIENT_URL,
    "listen-peer-urls": ETCD_PEER_URL,
    "initial-advertise-peer-urls": ETCD_PEER_URL,
    "initial-cluster": `rehearsal=${ETCD_PEER_URL}`,
    "cert-file": pkiFile("etcd.crt"),
    "key-file": pkiFile("etcd.key"),
    "trusted-ca-file": pkiFile("ca.crt"),
    "client-cert-auth": "true",
    // The cluster is disposable, so losing data in a power failure is acceptable and etcd need not wait for
    // the disk.
    "unsafe-no-fsync": "true",
    // The gRPC gateway would connect to etcd with the server certificate, which is not valid for client
    // authentication.
    "enable-grpc-gateway": "false",
    "log-level": "warn",
  };
  return { name: "etcd", argv: [toolPath("etcd"), ...toArgs(flags)] };
}

export function apiServerSpec(): ProcessSpec {
  const flags = {
    "bind-address": HOST_ADDRESS,
    "advertise-address": HOST_ADDRESS,
    "secure-port": String(API_PORT),
    "etcd-servers": ETCD_CLIENT_URL,
    "etcd-cafile": pkiFile("ca.crt"),
    "etcd-certfile": pkiFile("apiserver-etcd-client.crt"),
    "etcd-keyfile": pkiFile("apiserver-etcd-client.key"),
    "tls-cert-file": pkiFile("apiserver.crt"),
    "tls-private-key-file": pkiFile("apiserver.key"),
    "client-ca-file": pkiFile("ca.crt"),
    "kubelet-certificate-authority": pkiFile("ca.crt"),
    "kubelet-client-certificate": pkiFile("apiserver-kubelet-client.crt"),
    "kubelet-client-key": pkiFile("apiserver-kubelet-client.key"),
    "kubelet-preferred-address-types": "InternalIP",
    "service-account-issuer": `https://kubernetes.default.svc.${CLUSTER_DOMAIN}`,
    "service-account-key-file": pkiFile("sa.pub"),
    "service-account-signing-key-file": pkiFile("sa.key"),
    "service-cluster-ip-range": SERVICE_CIDR,
    "authorization-mode": "Node,RBAC",
    "enable-admission-plugins": "NodeRestriction",
    "allow-privileged": "true",
    "audit-policy-file": clusterDir("audit-policy.yaml"),
    "audit-log-path": auditLogPath(),
    // The limit is large enough that the log is never rotated during a run. The leak scan would miss a secret
    // in a rotated file.
    "audit-log-maxsize": "4096",
    // This feature requests consistent reads from the watch cache. etcd before 3.4.31 cannot support them, so
    // they time out repeatedly.
    "feature-gates": "SizeBasedListCostEstimate=false",
    profiling: "false",
    v: "0",
  };
  return { name: "kube-apiserver", argv: [toolPath("kube-apiserver"), ...toArgs(flags)] };
}

export function controllerManagerSpec(): ProcessSpec {
  const flags = {
    kubeconfig: componentKubeconfig("kube-controller-manager"),
    "root-ca-file": pkiFile("ca.crt"),
    "service-account-private-key-file": pkiFile("sa.key"),
    "use-service-account-credentials": "true",
    controllers: ["*", ...CONTROLLERS_OFF.map((name) => `-${name}`)].join(","),
    // By default the controller manager would create this folder outside the project's cache.
    "flex-volume-plugin-dir": clusterDir("volume-plugins"),
    "leader-elect": "false",
    "secure-port": "0",
    profiling: "false",
    v: "0",
  };
  return { name: "kube-controller-manager", argv: [toolPath("kube-controller-manager"), ...toArgs(flags)] };
}

export function schedulerSpec(): ProcessSpec {
  const flags = {
    kubeconfig: componentKubeconfig("kube-scheduler"),
    "leader-elect": "false",
    "secure-port": "0",
    profiling: "false",
    v: "0",
  };
  return { name: "kube-scheduler", argv: [toolPath("kube-scheduler"), ...toArgs(flags)] };
}

function toArgs(flags: Record<string, string>): string[] {
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}
