// Derives the options and Helm values of a rehearsal from what was read of the production server (`rehearse
// --like STACK` imitates the server of that Pulumi stack). A setting that is not known to be harmless is left
// out, and is listed as not rehearsed.
import { isMap } from "../../components/cluster/fields.ts";
import { statefulSetView } from "../../components/cluster/readWorkload.ts";
import type { MigrationConfig } from "../../components/config/configSchema.ts";
import { migrationMethod } from "../../components/config/migrationMethod.ts";
import { tagOf } from "../../components/openbao/imageTag.ts";
import { field } from "../../components/openbao/config/configBlocks.ts";
import { configMap } from "../../components/openbao/config/mergedConfig.ts";
import { listenerTls, sourceStorage, storageBlock } from "../../components/openbao/config/serverConfig.ts";
import { unsealMethodOf } from "../../components/openbao/keys/unsealMethod.ts";
import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import { helmOwnerOf } from "../../components/release/record/helmName.ts";
import { namesOf, PLATFORM_NAMES } from "../objects/names.ts";
import { MOST_KEYS, RELEASE_NAME } from "../options/options.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { parseSeal, sealText, type SourceSeal } from "../options/seal.ts";
import { likePods } from "./likePods.ts";
import { likeServerConfig } from "./likeServerConfig.ts";
import type { Production } from "./production.ts";
import { amount } from "../../components/text/text.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { rehearsesHarden } from "../../components/gate/derived/rehearsableHarden.ts";

/**
 * Average number of storage entries for one generated secret. Most secrets are in KV version 2, which stores
 * metadata and versions separately.
 */
const ENTRIES_PER_KEY = 2;
const VERSION = /^\d{1,3}\.\d{1,3}\.\d{1,3}(?:-(?:alpha|beta|rc|dev)[.\d]{0,10})?$/;

const NEVER_REHEARSED = [
  "the content: the rehearsal uses generated secrets, policies and auth methods",
  "Ingress hosts, load balancers, network policies, backup tools such as Velero, and everything else outside the Helm release",
  "your own value of publishNotReadyAddresses or keepServices, and workloads that unseal through a Service",
  "nodes, storage classes, volume sizes, resources, security contexts, annotations and the image's registry",
];

/** Everything that a rehearsal takes from production, except the files of the chart. */
export interface Derived {
  /** Command-line arguments for `rehearse`. */
  readonly words: readonly string[];
  readonly openbao: string;
  readonly chart: string;
  /** Helm values. */
  readonly values: Readonly<Record<string, unknown>>;
  /** Config values for the rehearsal's Pulumi stack. */
  readonly config: Pick<MigrationConfig, "performanceMultiplier" | "waivers" | "backup">;
  readonly notRehearsed: readonly string[];
}

/**
 * Derives a rehearsal that resembles the production server.
 * @throws Error with the reason, if the rehearsal cannot imitate this server
 */
export function derive(production: Production, today = new Date().toISOString().slice(0, 10)): Derived {
  const { config, statefulSet, serverConfig, entries, unreadFiles } = production;
  const pods = likePods(statefulSet, config.replicas);
  const server = likeServerConfig(serverConfig, pods.hasAuditVolume);
  const { seal, harden, notRehearsed: ofSeal } = likeSeal(production);
  const [openbao, chart] = [openBaoVersion(production), chartVersion(production)];
  const release = likeRelease(production);
  const method = migrationMethod(config).name;
  const storage = REHEARSED_METHODS[method].storages.find((one) => one === sourceStorage(serverConfig).type);
  const keys =
    entries === undefined
      ? undefined
      : Math.min(MOST_KEYS, Math.max(10, Math.round(entries / ENTRIES_PER_KEY)));
  const chartMode = production.hasActiveService ? "ha" : "standalone";
  const flags = {
    openbao,
    delivery: config.delivery,
    release,
    carry: method,
    storage,
    mode: migrationMethod(config).keepsStore ? chartMode : undefined,
    "random-ids": storage === "raft" && !hasNamedNode(production),
    replicas: config.replicas,
    tls: listenerTls(serverConfig).enabled,
    probe: pods.probe,
    seal: sealText(seal),
    hook: seal.kind === "shamir" ? pods.hook : undefined,
    harden,
    sops: migrationMethod(config).makesNewKeys && config.git?.keySecret !== undefined,
    keys,
  };
  const waivers = config.waivers
    .filter(
      ({ check, expires }) => /^[-a-z]+$/.test(check) && check !== "rehearsal-evidence" && expires >= today,
    )
    .map(({ check, expires }) => ({ check, expires, reason: "production waives it" }));
  const lines: [boolean, string][] = [
    [keys === undefined, "the number of entries, which could not be counted: set it with --keys"],
    [keys === MOST_KEYS, `more than ${MOST_KEYS} secrets`],
    [
      unreadFiles > 0,
      `${amount(unreadFiles, "config file")} in a Secret or in the pod. If one declares an audit device, add it to the values`,
    ],
    [namesOf(release ?? PLATFORM_NAMES.helm).statefulSet !== config.release, "the name of the StatefulSet"],
    [!usesDelivery("helm", config), `the settings of ${deliveryInfo(config).who}, and your Git repository`],
  ];
  return {
    words: Object.entries(flags).flatMap(([name, value]) =>
      value === undefined || value === false
        ? []
        : value === true
          ? [`--${name}`]
          : [`--${name}`, String(value)],
    ),
    openbao,
    chart,
    values: { server: { ...pods.values, standalone: { config: server.text } } },
    config: { performanceMultiplier: config.performanceMultiplier, waivers, ...likeBackup(config) },
    notRehearsed: [
      ...ofSeal,
      ...server.notRehearsed,
      ...pods.notRehearsed,
      ...lines.flatMap(([applies, line]) => (applies ? [line] : [])),
      ...NEVER_REHEARSED,
    ],
  };
}

function hasNamedNode({ statefulSet, serverConfig }: Production): boolean {
  const configured = field(storageBlock(serverConfig).fields, "node_id");
  return statefulSetView(statefulSet).setsNodeId || configured !== undefined;
}

/**
 * Returns the backups that production takes, under names in the rehearsal's own workspace. Production's paths are not
 * copied, because they may name its real backups.
 */
function likeBackup({ backup }: MigrationConfig): Pick<MigrationConfig, "backup"> {
  if (backup === undefined) return {};
  return {
    backup: {
      ...(backup.file !== undefined && { file: "rehearsal-backup.tar.gz" }),
      ...(backup.snapshotFile !== undefined && { snapshotFile: "rehearsal-backup.snap" }),
    },
  };
}

/**
 * Determines the OpenBao version in the same way as the migration's plan: from the image tag, or else from
 * the version that the server reports.
 */
function openBaoVersion({ statefulSet, seal }: Production): string {
  const found = [tagOf(statefulSetView(statefulSet).image), tagOf(`:${seal?.version}`)];
  const version = found.find((one) => one !== undefined && VERSION.test(one));
  if (version === undefined)
    throw new Error(
      "its OpenBao version is unknown: the image tag is not a full version number, and the server does not answer",
    );
  return version;
}

/**
 * Reads the chart version from the pod label helm.sh/chart. As a dependency of another chart, OpenBao's chart
 * may have a different name in that label.
 */
function chartVersion({ statefulSet, config }: Production): string {
  const label = statefulSetView(statefulSet).podLabels["helm.sh/chart"] ?? "";
  const start = `${config.helmRelease?.dependency ?? "openbao"}-`;
  const version = label.slice(start.length).replace(/^v|_.*$/g, "");
  if (label.startsWith(start) && VERSION.test(version)) return version;
  throw new Error(
    "the label helm.sh/chart of its pods names no version of the official chart. If your own chart has it as a dependency with an alias, set the config key helmRelease.dependency to that alias",
  );
}

/**
 * Returns production's Helm release name if the rehearsal can use the same name, which is possible only for a
 * plain Helm release.
 */
function likeRelease({ statefulSet, config }: Production): string | undefined {
  const name = helmOwnerOf(statefulSet);
  return usesDelivery("helm", config) && name !== undefined && RELEASE_NAME.test(name) ? name : undefined;
}

function likeSeal(production: Production): {
  seal: SourceSeal;
  harden?: string | undefined;
  notRehearsed: string[];
} {
  const { config, seal: status } = production;
  const type = status?.type ?? configuredSeal(production);
  const unsealMethod = unsealMethodOf(config.unseal, { ...status, type });
  if (unsealMethod === "itself") {
    const kind = type === "transit" ? "transit" : "static";
    const what =
      type === "static" ? [] : [`the key service of your seal: the rehearsal uses its own ${kind} seal`];
    return { seal: parseSeal(kind)!, notRehearsed: what };
  }
  const hardens = config.harden !== undefined && rehearsesHarden(config, unsealMethod);
  const kind =
    config.keyFile !== undefined ? "file" : config.unseal === "people" && !hardens ? "people" : "shamir";
  const same = migrationMethod(config).makesNewKeys
    ? undefined
    : parseSeal(`${kind}:${status?.shares}/${status?.threshold}`);
  const seal = same ?? parseSeal(kind === "shamir" ? "shamir:1/1" : `${kind}:5/3`)!;
  const shares = config.harden?.shares;
  const harden = shares === undefined ? "static" : `shares:${shares.pgpKeys.length}/${shares.needed}`;
  return {
    seal,
    harden: hardens ? harden : undefined,
    notRehearsed: [
      ...(same === undefined ? [`the number of key shares: the rehearsal uses ${seal.shares}`] : []),
      ...(config.harden === undefined
        ? []
        : [hardens ? "your own keys and seal of stage harden" : "stage harden"]),
    ],
  };
}

/** Reads the seal type from the server config, for a server that does not answer. */
function configuredSeal({ serverConfig }: Production): string {
  const [first] = [field(configMap(serverConfig), "seal")].flat();
  return isMap(first) ? (Object.keys(first)[0] ?? "shamir") : "shamir";
}
