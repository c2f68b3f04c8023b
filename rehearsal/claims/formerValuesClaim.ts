// Checks that a rollback has returned a source server on Raft to the values that it had before the migration.
import { isDeepStrictEqual } from "node:util";
import { at, nameOf } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { configMapsPath, statefulSetsPath } from "../../components/cluster/paths.ts";
import { readRelease } from "../../components/release/releaseReader.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { sourceRelease } from "../source/platformFiles.ts";
import type { Claim } from "./claim.ts";

/** The Helm values and what the chart has rendered from them, by the name that the report gives each part. */
export type Installed = Readonly<Record<string, unknown>>;

export async function readInstalled(kube: KubeClient, options: RehearsalOptions): Promise<Installed> {
  const [namespace, release] = [SOURCE_NAMESPACE, options.names.statefulSet];
  const name = { namespace, release, delivery: options.delivery, helmRelease: sourceRelease(options) };
  const [{ values }, set, config, services] = await Promise.all([
    readRelease(kube, name),
    kube.get(`${statefulSetsPath(namespace)}/${release}`),
    kube.get(configMapsPath(namespace, `${release}-config`)),
    kube.list<KubeObject>(`/api/v1/namespaces/${namespace}/services`),
  ]);
  return {
    "the Helm values": values,
    "the StatefulSet": at(set, "spec"),
    "the server config": at(config, "data"),
    "the Services": Object.fromEntries(services.map((one) => [nameOf(one), at(one, "spec")])),
  };
}

export function formerValuesClaim(former: Installed, now: Installed): Claim {
  const changed = Object.keys(former).filter((part) => !isDeepStrictEqual(former[part], now[part]));
  return {
    claim: "after the rollback, the server has its former values",
    holds: changed.length === 0,
    seen:
      changed.length === 0
        ? `unchanged: ${Object.keys(former).join(", ")}`
        : `changed: ${changed.join(", ")}`,
  };
}
