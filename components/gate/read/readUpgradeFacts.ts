// Reads what the advice on an upgrade of OpenBao depends on. It writes nothing, and needs no OpenBao token.
import type { V1StatefulSet } from "@kubernetes/client-node";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { configBlocks, field } from "../../openbao/config/configBlocks.ts";
import { readAdditionalConfig } from "../../openbao/config/configFiles.ts";
import { logsInConfig } from "../../openbao/neededFiles.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import type { ChartSource } from "../../release/upgradeAdvice.ts";
import { detectWrapper } from "../../release/values/wrapperChart.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { readApplicationSource } from "../deliveries/argocd/readApplication.ts";
import { valueOr, type Observed } from "./observed.ts";
import type { Reader } from "./reader.ts";

/** What the server's config files use. */
export interface ConfigUse {
  /** The types of all seal blocks. A server also sets up a disabled one. */
  readonly seals: readonly string[];
  /** The types of seal for which the config has a plugin. */
  readonly sealPlugins: readonly string[];
  readonly logFiles: readonly string[];
  /** The config files that only the pod can read. */
  readonly unreadFiles: readonly string[];
}

export interface UpgradeFacts {
  readonly set: V1StatefulSet;
  readonly configUse: Observed<ConfigUse>;
  readonly source: ChartSource;
}

export async function readUpgradeFacts(reader: Reader): Promise<Observed<UpgradeFacts>> {
  const { config } = reader;
  const set = await reader.read("the StatefulSet", (kube) => readStatefulSet({ kube, input: config }));
  if (!set.known) return set;
  const [configUse, source] = await Promise.all([
    reader.read("the server config", (kube) => readConfigUse(kube, config, set.value)),
    reader.read("the Argo CD Application", (kube) => readChartSource(kube, config, set.value)),
  ]);
  const configured = { dependency: config.helmRelease?.dependency };
  return { known: true, value: { set: set.value, configUse, source: valueOr(source, configured) } };
}

async function readConfigUse(
  kube: KubeReader,
  input: MigrationConfig,
  set: V1StatefulSet,
): Promise<ConfigUse> {
  const [config, { files }] = await Promise.all([
    serverConfig({ kube, input }),
    readAdditionalConfig(kube, input.namespace, set),
  ]);
  const plugins = configBlocks(config, "plugin").map(({ labels, fields }) => ({
    type: labels[0] ?? field(fields, "type"),
    name: labels[1] ?? field(fields, "name"),
  }));
  return {
    seals: configBlocks(config, "seal").flatMap(({ labels }) => labels[0]?.toLowerCase() ?? []),
    sealPlugins: plugins.filter(({ type }) => type === "kms").map(({ name }) => String(name)),
    logFiles: logsInConfig(config),
    unreadFiles: files.filter(({ text }) => text === undefined).map(({ path }) => path),
  };
}

async function readChartSource(
  kube: KubeReader,
  config: MigrationConfig,
  set: V1StatefulSet,
): Promise<ChartSource> {
  const ofApplication = await readApplicationSource(kube, config);
  if (ofApplication !== undefined) return ofApplication;
  // If the program reads the values, it has found any parent chart, and has put it into the config.
  const { dependency } = config.helmRelease ?? {};
  if (dependency !== undefined || deliveryInfo(config).readsValues) return { dependency };
  const wrapper = detectWrapper(set);
  return wrapper?.isCertain === true ? { dependency: wrapper.dependency } : {};
}
