// Reads the production server so that a rehearsal can imitate it (`rehearse --like STACK`). This code changes
// nothing in that cluster, and sends no token to the server.
import { PassThrough } from "node:stream";
import { Exec } from "@kubernetes/client-node";
import { listAt, textAt } from "../../components/cluster/fields.ts";
import type { KubeReader } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import { serverContainer } from "../../components/cluster/serverContainer.ts";
import type { MigrationConfig } from "../../components/config/configSchema.ts";
import type { ClusterAccess } from "../../components/gate/read/clusterState.ts";
import { located } from "../../components/gate/read/liveAccess.ts";
import { observe, valueOr } from "../../components/gate/read/observed.ts";
import type { ServerConfig } from "../../components/openbao/config/configBlocks.ts";
import { readAdditionalConfig } from "../../components/openbao/config/configFiles.ts";
import { mergedConfig } from "../../components/openbao/config/mergedConfig.ts";
import { sourceStorage } from "../../components/openbao/config/serverConfig.ts";
import { sealStatus, type SealStatus } from "../../components/openbao/openBaoStatus.ts";
import { renderedConfig } from "../../components/release/liveRelease.ts";
import { helmOwnerOf } from "../../components/release/record/helmName.ts";
import { deployedOf, helmRecord, helmRevisions } from "../../components/release/record/helmRecord.ts";

const READ_MS = 20_000;
const COUNT_MS = 120_000;
/**
 * The shell commands that count the entries of a store in the server's container. They stream their input, so they do not
 * endanger its memory limit. File storage has one file "_KEY" for each entry. The entries of a running PebbleDB cannot be
 * listed, so their number is estimated from its tables and logs, at 512 bytes for each.
 */
const COUNTS: Readonly<Record<string, string>> = {
  file: 'du -a "$1" | grep -c "/_[^/]*$"',
  pebbledb:
    'n=0; for file in "$1"/*.sst "$1"/*.log; do [ ! -f "$file" ] || n=$((n + $(stat -c %s "$file"))); done; echo $((n / 512))',
};

/**
 * What was read of the production server. It may contain credentials, so only `derive` and `likeChart` may
 * pass parts of it to a rehearsal.
 */
export interface Production {
  readonly config: MigrationConfig;
  readonly statefulSet: KubeObject;
  /** Whether the release has the Service for the active server, which the chart renders only in the mode ha. */
  readonly hasActiveService: boolean;
  /** The merged server config, without the config files that were not read. */
  readonly serverConfig: ServerConfig;
  /** Number of config files that were not read, because they are in a Secret or exist only in the pod. */
  readonly unreadFiles: number;
  /** The seal status, or undefined if the server did not answer. */
  readonly seal?: SealStatus | undefined;
  /** Number of entries in the store, or undefined if they could not be counted. */
  readonly entries?: number | undefined;
  /** The chart that is stored in the Helm release, or undefined if Helm has stored no release. */
  readonly chart?: Readonly<Record<string, unknown>> | undefined;
}

/**
 * Reads the production server. It reads at most two Secrets: the Helm release, for its chart, and the CA that
 * verifies the server's certificate.
 * @param count counts the entries of the store; tests replace it
 * @throws Error if the server's StatefulSet or ConfigMap cannot be read
 */
export async function readProduction(
  givenConfig: MigrationConfig,
  access: ClusterAccess,
  count = countEntries,
): Promise<Production> {
  const { kube } = access;
  if (kube === undefined) throw new Error(access.why);
  const config = await located(givenConfig, access);
  const { namespace, release } = config;
  const statefulSet = await kube.find(`${statefulSetsPath(namespace)}/${release}`);
  const configMap = await kube.find(`/api/v1/namespaces/${namespace}/configmaps/${release}-config`);
  if (statefulSet === undefined || configMap === undefined)
    throw new Error(
      `namespace ${namespace} has no StatefulSet ${release} with a ConfigMap ${release}-config`,
    );
  const active = await kube.find(`/api/v1/namespaces/${namespace}/services/${release}-active`);
  const { files } = await readAdditionalConfig(withoutSecrets(kube), namespace, statefulSet);
  const serverConfig = mergedConfig([renderedConfig(configMap), ...files.flatMap(({ text }) => text ?? [])]);
  const ifKnown = async <T>(ms: number, read: () => Promise<T>) =>
    valueOr(await observe("", ms, read), undefined);
  const [seal, chart, entries] = await Promise.all([
    ifKnown(READ_MS, () => sealStatus(access.openBao(`${release}-0`))),
    ifKnown(READ_MS, () => recordedChart(kube, config, statefulSet)),
    ifKnown(COUNT_MS, async () => {
      const { type, path } = sourceStorage(serverConfig);
      const container = serverContainer(listAt(statefulSet, "spec", "template", "spec", "containers"));
      const place = { namespace, pod: `${release}-0`, container: textAt(container, "name") ?? "" };
      const script = COUNTS[type ?? ""];
      return script !== undefined && path !== undefined ? await count(kube, place, path, script) : undefined;
    }),
  ]);
  const unreadFiles = files.filter(({ text }) => text === undefined).length;
  return {
    config,
    statefulSet,
    hasActiveService: active !== undefined,
    serverConfig,
    unreadFiles,
    seal,
    entries,
    chart,
  };
}

function withoutSecrets(kube: KubeReader): KubeReader {
  const find: KubeReader["find"] = async (path) =>
    /\/secrets\/[^/]+$/.test(path) ? undefined : await kube.find(path);
  return Object.assign(Object.create(kube) as KubeReader, { find });
}

/**
 * Reads the chart from the deployed Helm revision. It also searches the namespace of the HelmRelease, because
 * Flux stores the revisions there.
 */
async function recordedChart(
  kube: KubeReader,
  config: MigrationConfig,
  statefulSet: KubeObject,
): Promise<Production["chart"]> {
  const name = helmOwnerOf(statefulSet);
  if (name === undefined) return undefined;
  for (const namespace of new Set([config.namespace, config.helmRelease?.namespace ?? config.namespace])) {
    const revision = deployedOf(await helmRevisions(kube, { namespace, name }));
    if (revision !== undefined) return helmRecord(revision).chart;
  }
  return undefined;
}

/**
 * Counts the entries of the store inside the server's pod. Only the number leaves the pod, not the
 * names.
 */
async function countEntries(
  kube: KubeReader,
  { namespace, pod, container }: Readonly<Record<"namespace" | "pod" | "container", string>>,
  folder: string,
  script: string,
): Promise<number | undefined> {
  let printed = "";
  const output = new PassThrough().on("data", (chunk: Buffer) => (printed += chunk.toString("utf8")));
  const command = ["sh", "-c", script, "count", folder];
  const socket = await new Exec(kube.config).exec(
    namespace,
    pod,
    container,
    command,
    output,
    null,
    null,
    false,
  );
  const timer = setTimeout(() => socket.terminate(), COUNT_MS);
  await new Promise((resolve) => socket.once("close", resolve));
  clearTimeout(timer);
  return /^[1-9]\d*\s*$/.test(printed) ? Number(printed) : undefined;
}
