import type { V1ConfigMap } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { parsedConfig, type ServerConfig } from "../openbao/config/configBlocks.ts";
import { readAdditionalConfig } from "../openbao/config/configFiles.ts";
import { hasStorage, mergedConfig } from "../openbao/config/mergedConfig.ts";
import { withPodNameInAudit } from "../openbao/config/chartPlaceholders.ts";
import { sourceStorage } from "../openbao/config/serverConfig.ts";
import type { ServerAccess, StepContext } from "../run/step.ts";
import { readStatefulSet } from "./serverPods.ts";
import { ServerConfigError } from "../openbao/config/hclTokens.ts";
import { CONFIG_KEY, configMapName } from "../chart/objects.ts";

/**
 * Returns true if the server config that the chart has rendered selects Raft storage. If the chart's config
 * has no storage block, the other config files are read too, because a server that already uses Raft may have
 * that block in a separate file.
 */
export async function rendersRaft(ctx: StepContext): Promise<boolean> {
  const text = await renderedText(ctx);
  try {
    return sourceStorage(hasStorage(text) ? text : await serverConfig(ctx)).type === "raft";
  } catch (error) {
    // A Raft config that the chart has made unreadable must still get OpenBao's verdict, and be taken back.
    if (error instanceof ServerConfigError && text.includes('"raft"') && text.includes("retry_join"))
      return true;
    throw error;
  }
}

/**
 * Reads the full config of the first server: the chart's config, merged with the other config files that the
 * server is started with.
 */
export async function serverConfig(ctx: ServerAccess): Promise<ServerConfig> {
  const { namespace, release } = ctx.input;
  const set = await readStatefulSet(ctx);
  const { files } = await readAdditionalConfig(ctx.kube, namespace, set);
  const text = withPodNameInAudit(parsedConfig(await renderedText(ctx)), `${release}-0`);
  return mergedConfig([text, ...files.flatMap((file) => file.text ?? [])]);
}

/**
 * Reads the server config exactly as the chart has rendered it into the server's ConfigMap.
 * @throws Error if the ConfigMap does not contain the config
 */
export async function renderedText({ kube, input }: ServerAccess): Promise<string> {
  const name = configMapName(input.release);
  const map = await kube.get<V1ConfigMap & KubeObject>(
    `/api/v1/namespaces/${input.namespace}/configmaps/${name}`,
  );
  const text = map.data?.[CONFIG_KEY];
  if (text !== undefined) return text;
  throw new Error(`ConfigMap "${name}" has no key "${CONFIG_KEY}"; expected the chart's server config`);
}
