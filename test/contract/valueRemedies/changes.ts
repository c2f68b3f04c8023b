// Lists, for each Helm value that a message or the manual names, the advised change and the fields that it
// may affect.
import { stringify } from "yaml";
import { mergedChanges } from "../../../components/release/values/mergeValues.ts";

export type Values = Record<string, unknown>;

/** Converts values with dotted names into nested values. */
export function nested(flat: Values): Values {
  const nest = ([name, value]: [string, unknown]): Values =>
    name.split(".").reduceRight((inner, key) => ({ [key]: inner }), value) as Values;
  return Object.entries(flat)
    .map(nest)
    .reduce((all, one) => mergedChanges(all, one), {});
}

/** The values that the chart also takes as text. */
const MAP_OR_TEXT: Values = {
  "server.annotations": { owner: "platform" },
  "server.nodeSelector": { disk: "ssd" },
  "server.tolerations": [{ key: "own", operator: "Exists" }],
  "server.topologySpreadConstraints": [{ topologyKey: "own" }],
  "server.statefulSet.securityContext.pod": {
    runAsUser: 0,
    supplementalGroups: [7],
    seLinuxOptions: { user: "no" },
  },
  "server.statefulSet.securityContext.container": { capabilities: { drop: ["ALL"] } },
};

const OTHERS: Values = {
  "server.volumes": [{ name: "own", emptyDir: { medium: "Memory" } }],
  "server.volumeMounts": [{ name: "own", mountPath: "/own" }],
  "server.extraVolumes": [{ type: "secret", name: "own" }],
  "server.extraInitContainers": [{ name: "own-init", image: "own" }],
  "server.extraContainers": [{ name: "own-sidecar", image: "own" }],
  "server.extraSecretEnvironmentVars": [{ envName: "OWN", secretName: "own", secretKey: "own" }],
  "server.extraEnvironmentVars": { TZ: "UTC" },
  "server.hostAliases": [{ ip: "127.0.0.1", hostnames: ["own"] }],
  "server.postStart": ["sh", "-c", "own"],
  "server.resources": { requests: { cpu: "1", memory: "1Gi" }, limits: { cpu: "2", memory: "2Gi" } },
  "server.readinessProbe.periodSeconds": 7,
  "server.ingress.enabled": true,
};

/** The users' values to which each change is applied. */
export const USERS: Readonly<Record<string, Values>> = {
  "the chart's defaults": {},
  "own maps and lists": nested({ ...OTHERS, ...MAP_OR_TEXT }),
  "own texts": nested({
    ...OTHERS,
    ...Object.fromEntries(
      Object.entries(MAP_OR_TEXT).map(([name, value]) => [name, stringify(value, { version: "1.1" })]),
    ),
  }),
};

export const RAFT: Values = {
  "server.ha.enabled": true,
  "server.ha.raft.enabled": true,
  "server.ha.replicas": 1,
};
export const HA_MODE =
  /^\+\.(?:Service\/openbao-(?:active|standby)|PodDisruptionBudget|Role)|^.\.(?:ConfigMap|Ingress.*service\.name)/;

export interface Change {
  /** The new value. Null removes it. */
  readonly to: unknown;
  /** Matches every difference that the change is meant to cause. */
  readonly affects: RegExp;
  /** The values, with dotted names, that the user has when the advice is given. */
  readonly given?: Values;
  /** True if setting only this value drops something else, so that the advice has to prevent that. */
  readonly replaces?: boolean;
}

const set = (to: unknown, affects: RegExp, given: Values = {}): Change => ({ to, affects, given });
const add = (to: unknown, given: Values = {}): Change => ({
  to,
  affects: /^\+.*added/,
  given,
  replaces: true,
});
const LIVENESS: Values = { "server.livenessProbe.enabled": true };
const UI: Values = { "ui.enabled": true };
const SERVICE_TYPE = /Service\/.*spec\.(?:type|externalTrafficPolicy)=/;

export const CHANGES: Readonly<Record<string, Change>> = {
  "global.tlsDisable": set(false, /env\[BAO_(?:API_)?ADDR\]|\.ports\[|httpGet\.scheme=/, LIVENESS),
  "server.authDelegator.enabled": set(true, /^\+\.ClusterRoleBinding/, {
    "server.authDelegator.enabled": false,
  }),
  "server.affinity": add({ nodeAffinity: { added: true } }),
  "server.topologySpreadConstraints": add([{ topologyKey: "added" }]),
  "server.annotations": add({ added: "true" }),
  "server.dataStorage.enabled": set(true, /^\+.*(?:volumeClaimTemplates|volumeMounts\[data\])/, {
    "server.dataStorage.enabled": false,
  }),
  "server.dataStorage.size": set("20Gi", /volumeClaimTemplates.*requests\.storage=/),
  "server.auditStorage.size": set("20Gi", /volumeClaimTemplates.*requests\.storage=/, {
    "server.auditStorage.enabled": true,
  }),
  "server.extraArgs": set(null, /containers\[openbao\]\.args/, { "server.extraArgs": "-config=/more.hcl" }),
  "server.extraContainers": add([{ name: "added" }]),
  "server.extraEnvironmentVars": set({ NO_PROXY: ".openbao-internal" }, /^\+.*env\[NO_PROXY\]/),
  "server.extraInitContainers": add([{ name: "added" }]),
  "server.extraSecretEnvironmentVars": add([{ envName: "added", secretName: "a", secretKey: "b" }]),
  "server.extraVolumes": add([{ type: "secret", name: "added" }]),
  "server.ha.apiAddr": set("https://$(BAO_K8S_POD_NAME).openbao-internal:8200", /env\[BAO_API_ADDR\]/),
  "server.ha.clusterAddr": set(null, /env\[BAO_CLUSTER_ADDR\]/, {
    "server.ha.clusterAddr": "https://bao:8201",
  }),
  "server.ha.config": set({}, /^.\.ConfigMap/, RAFT),
  "server.ha.disruptionBudget.enabled": set(false, /^-\.PodDisruptionBudget/, RAFT),
  "server.ha.disruptionBudget.maxUnavailable": set(null, /maxUnavailable=/, {
    ...RAFT,
    "server.ha.replicas": 3,
    "server.ha.disruptionBudget.maxUnavailable": 2,
  }),
  "server.ha.enabled": set(true, HA_MODE, { ...RAFT, "server.ha.enabled": false }),
  "server.ha.raft.config": add("# added", RAFT),
  "server.ha.raft.enabled": set(true, /^.\.ConfigMap|^\+.*(?:volumeClaimTemplates|volumeMounts\[data\])/, {
    "server.ha.enabled": true,
  }),
  "server.ha.raft.setNodeId": set(true, /^\+.*env\[BAO_RAFT_NODE_ID\]/, RAFT),
  "server.ha.replicas": set(3, /spec\.(?:replicas|maxUnavailable)=/, RAFT),
  "server.hostAliases": add([{ hostnames: ["added"] }]),
  "server.hostNetwork": set(false, /hostNetwork=/, { "server.hostNetwork": true }),
  "server.image.tag": set("2.5.1", /containers\[openbao\]\.image=/),
  "server.livenessProbe.enabled": set(false, /^-.*livenessProbe/, LIVENESS),
  "server.livenessProbe.execCommand": set(["added"], /livenessProbe\.(?:exec|httpGet)/, LIVENESS),
  "server.livenessProbe.path": set(
    "/v1/sys/health?standbyok=true&sealedcode=204",
    /livenessProbe\.httpGet\.path=/,
    LIVENESS,
  ),
  "server.ingress.activeService": set(false, /^.\.Ingress.*service\.name/, {
    ...RAFT,
    "server.ingress.enabled": true,
  }),
  "server.nodeSelector": add({ added: "true" }),
  "server.podManagementPolicy": set("Parallel", /podManagementPolicy=/),
  "server.postStart": add(["added"]),
  "server.readinessProbe.path": set("/v1/sys/health?standbyok=true", /readinessProbe\.(?:exec|httpGet)/),
  "server.readinessProbe.timeoutSeconds": set(9, /readinessProbe\.timeoutSeconds=/),
  "server.resources.limits.cpu": set("4", /limits\.cpu=/),
  "server.resources.limits.memory": set("4Gi", /limits\.memory=/),
  "server.resources.requests.cpu": set("2", /requests\.cpu=/),
  "server.service.active.enabled": set(true, /^\+\.Service\/openbao-active/, {
    ...RAFT,
    "server.service.active.enabled": false,
  }),
  "server.service.clusterIP": set(null, /^-.*clusterIP=10/, { "server.service.clusterIP": "10.96.0.9" }),
  "server.service.publishNotReadyAddresses": set(
    false,
    /openbao(?:-active|-standby)?\.spec\.publishNotReady/,
    RAFT,
  ),
  "server.service.standby.enabled": set(false, /^-\.Service\/openbao-standby/, RAFT),
  "server.service.type": set("ClusterIP", SERVICE_TYPE, { "server.service.type": "LoadBalancer" }),
  "server.serviceAccount.serviceDiscovery.enabled": set(true, /^\+\.Role/, {
    ...RAFT,
    "server.serviceAccount.serviceDiscovery.enabled": false,
  }),
  "server.standalone.config": add("# added"),
  "server.standalone.enabled": set(true, /^\+/, { "server.standalone.enabled": false }),
  "server.statefulSet.securityContext": add({ container: { added: true } }),
  "server.statefulSet.securityContext.pod": add({ added: true }),
  "server.statefulSet.securityContext.pod.fsGroup": add("added"),
  "server.statefulSet.securityContext.pod.seLinuxOptions.level": add("added"),
  "server.tolerations": add([{ key: "added" }]),
  "server.updateStrategyType": set("OnDelete", /updateStrategy\.type=/, {
    "server.updateStrategyType": "RollingUpdate",
  }),
  "server.volumeMounts": add([{ name: "added" }]),
  "server.volumes": add([{ name: "added" }]),
  "ui.enabled": set(true, /^\+\.Service\/openbao-ui/),
  "ui.publishNotReadyAddresses": set(false, /openbao-ui\.spec\.publishNotReady/, UI),
  "ui.serviceType": set("LoadBalancer", SERVICE_TYPE, UI),
};
