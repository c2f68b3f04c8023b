// The Helm values of the official OpenBao chart that this program reads, writes or names in a message. No other
// folder spells their paths. Some paths are also stored in clusters, so read
// docs/extending.md#when-the-chart-renames-a-value before you change one.
import { at } from "../cluster/fields.ts";

export const VALUES = {
  server: "server",

  // The modes. modes.ts says how the chart chooses between them.
  devEnabled: "server.dev.enabled",
  standalone: "server.standalone",
  standaloneEnabled: "server.standalone.enabled",
  standaloneConfig: "server.standalone.config",
  ha: "server.ha",
  haEnabled: "server.ha.enabled",
  haConfig: "server.ha.config",
  replicas: "server.ha.replicas",
  apiAddr: "server.ha.apiAddr",
  clusterAddr: "server.ha.clusterAddr",
  budgetEnabled: "server.ha.disruptionBudget.enabled",
  budgetMaxUnavailable: "server.ha.disruptionBudget.maxUnavailable",
  raft: "server.ha.raft",
  raftEnabled: "server.ha.raft.enabled",
  raftConfig: "server.ha.raft.config",
  setNodeId: "server.ha.raft.setNodeId",

  // The StatefulSet and its volumes.
  updateStrategyType: "server.updateStrategyType",
  podManagementPolicy: "server.podManagementPolicy",
  claimRetentionPolicy: "server.persistentVolumeClaimRetentionPolicy",
  dataStorage: "server.dataStorage",
  dataStorageEnabled: "server.dataStorage.enabled",
  auditStorage: "server.auditStorage",
  volumes: "server.volumes",
  volumeMounts: "server.volumeMounts",
  extraVolumes: "server.extraVolumes",

  // The pod.
  annotations: "server.annotations",
  affinity: "server.affinity",
  nodeSelector: "server.nodeSelector",
  tolerations: "server.tolerations",
  topologySpreadConstraints: "server.topologySpreadConstraints",
  priorityClassName: "server.priorityClassName",
  terminationGracePeriodSeconds: "server.terminationGracePeriodSeconds",
  hostAliases: "server.hostAliases",
  hostNetwork: "server.hostNetwork",
  securityContext: "server.statefulSet.securityContext",
  fsGroup: "server.statefulSet.securityContext.pod.fsGroup",
  seLinuxLevel: "server.statefulSet.securityContext.pod.seLinuxOptions.level",
  extraContainers: "server.extraContainers",
  extraInitContainers: "server.extraInitContainers",
  serviceDiscovery: "server.serviceAccount.serviceDiscovery",
  serviceDiscoveryEnabled: "server.serviceAccount.serviceDiscovery.enabled",

  // The server's container.
  imageRegistry: "server.image.registry",
  imageRepository: "server.image.repository",
  imageTag: "server.image.tag",
  imagePullPolicy: "server.image.pullPolicy",
  extraArgs: "server.extraArgs",
  extraEnvironmentVars: "server.extraEnvironmentVars",
  extraSecretEnvironmentVars: "server.extraSecretEnvironmentVars",
  logLevel: "server.logLevel",
  logFormat: "server.logFormat",
  postStart: "server.postStart",
  resources: "server.resources",
  cpuRequest: "server.resources.requests.cpu",
  cpuLimit: "server.resources.limits.cpu",
  memoryLimit: "server.resources.limits.memory",
  readinessProbe: "server.readinessProbe",
  readinessEnabled: "server.readinessProbe.enabled",
  readinessPath: "server.readinessProbe.path",
  livenessProbe: "server.livenessProbe",
  livenessEnabled: "server.livenessProbe.enabled",
  livenessPath: "server.livenessProbe.path",
  livenessCommand: "server.livenessProbe.execCommand",
  tlsDisable: "global.tlsDisable",

  // The Services and routes.
  service: "server.service",
  serviceEnabled: "server.service.enabled",
  serviceType: "server.service.type",
  serviceClusterIp: "server.service.clusterIP",
  serviceNodePort: "server.service.nodePort",
  serviceTrafficPolicy: "server.service.externalTrafficPolicy",
  activeService: "server.service.active",
  activeServiceEnabled: "server.service.active.enabled",
  standbyServiceEnabled: "server.service.standby.enabled",
  uiEnabled: "ui.enabled",
  uiServiceType: "ui.serviceType",
  uiNodePort: "ui.serviceNodePort",
  uiTrafficPolicy: "ui.externalTrafficPolicy",
  uiActiveOnly: "ui.activeOpenbaoPodOnly",
  ingressToActive: "server.ingress.activeService",
  routeToActive: "server.route.activeService",
  httpRouteToActive: "server.gateway.httpRoute.activeService",
  tlsRouteToActive: "server.gateway.tlsRoute.activeService",
  servicePublishesNotReady: "server.service.publishNotReadyAddresses",
  uiPublishesNotReady: "ui.publishNotReadyAddresses",
} as const;

export type HelmValues = Record<string, unknown>;

/** Returns the value that configures a claim template of the StatefulSet, such as "data" or "audit". */
export function storageValue(template: string): string {
  return `server.${template}Storage`;
}

/** Splits the dotted path of a value into its keys. */
export function pathOf(name: string): string[] {
  return name.split(".");
}

/** Returns the value with this dotted path, or undefined if the Helm values do not set it. */
export function valueIn(values: unknown, name: string): unknown {
  return at(values, ...pathOf(name));
}

/** Converts values by their dotted paths into nested Helm values. The keys keep their order. */
export function helmValues(byName: Readonly<Record<string, unknown>>): HelmValues {
  const values: HelmValues = {};
  for (const [name, value] of Object.entries(byName)) {
    const path = pathOf(name);
    const parent = path.slice(0, -1).reduce((map, key) => (map[key] ??= {}) as HelmValues, values);
    parent[path.at(-1)!] = value;
  }
  return values;
}

/**
 * Returns the caution for values that are a list or a text. Their present content is not printed, because it can
 * contain a credential or a template.
 */
export function keepRest(...names: readonly string[]): string {
  const list = names.length < 2 ? names.join() : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
  return `Helm replaces a list or a text as a whole, so keep everything else in ${list}. If you have set nothing there, start from the chart's default.`;
}
