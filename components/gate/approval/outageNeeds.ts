// Words what the user may rely on during an outage, and will then not have.
import { at, nameOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { describeExpiry, loginExpiry } from "../../cluster/loginExpiry.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { liveServerObjects } from "../../release/edits/liveObject.ts";
import { clean } from "../../text/text.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { activeService } from "../../chart/objects.ts";
import { briefingRow } from "./briefingRow.ts";

/** Returns further rows for the question before a cutover or a rollback. */
export async function outageNeeds(
  kube: KubeReader,
  state: ClusterState,
  config: MigrationConfig,
): Promise<string[]> {
  const [login, routes] = await Promise.all([describeLogin(kube), describeRoutes(kube, state, config)]);
  return [...briefingRow("Login", login), ...briefingRow("Unsealing", routes)];
}

async function describeLogin({ config }: KubeReader): Promise<string | undefined> {
  const expires = describeExpiry(await loginExpiry(config));
  if (expires === undefined) return undefined;
  return config.getCurrentUser()?.exec === undefined
    ? `${expires}, and this run cannot renew it. Log in again first`
    : `${expires}. The run asks your credential plugin again directly before the stop, but may get the same login. If that plugin needs this OpenBao, have another kubeconfig ready for a longer outage`;
}

/** On Raft, the chart points its routes at the Service for the active node, which has no sealed server. */
async function describeRoutes(
  kube: KubeReader,
  { raftWrites }: ClusterState,
  { namespace, release }: MigrationConfig,
): Promise<string | undefined> {
  const live = (await liveServerObjects(kube, namespace, release))
    .filter(
      (one) =>
        /Ingress|Route/.test(one.kind ?? "") &&
        JSON.stringify(at(one, "spec")).includes(`"${activeService(release)}"`),
    )
    .map((one) => `${one.kind} ${nameOf(one)}`);
  const names = [...new Set([...live, ...(valueOr(raftWrites, undefined)?.routes?.names ?? [])])];
  if (names.length === 0) return undefined;
  return `with the values for Raft, ${clean(names.join(" and "), 300)} cannot reach a sealed server, not even its UI. The command status shows how to unseal`;
}
