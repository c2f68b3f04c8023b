import { configMapName } from "../../chart/objects.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { configMapsPath, statefulSetsPath } from "../../cluster/paths.ts";
import { configValue } from "../../openbao/config/configValue.ts";
import { clean } from "../../text/text.ts";
import { renderedConfig, renderedStorage } from "../liveRelease.ts";
import type { ReleaseName } from "../release.ts";
import { serverTag } from "./imageTags.ts";
import type { SourceKind } from "../../sources/sourceKind.ts";
import { readSourceKind } from "../../run/state/releaseJournal.ts";

/** What the live ConfigMap and StatefulSet give to the server's next pod. */
export interface LiveServer {
  /** The kind of the old store. */
  readonly kind: SourceKind;
  readonly storage: string | undefined;
  readonly tag: string | undefined;
  /** The Helm value for the server's config, if that selects the old storage. */
  readonly fileConfig: string | undefined;
  /** Says why that pod would not open the old store, as a clause. */
  readonly fault: string | undefined;
}

export async function readLiveServer(kube: KubeReader, name: ReleaseName): Promise<LiveServer> {
  const [kind, configMap, statefulSet] = await Promise.all([
    readSourceKind(kube, name),
    kube.find<KubeObject>(configMapsPath(name.namespace, configMapName(name.release))),
    kube.find<KubeObject>(`${statefulSetsPath(name.namespace)}/${name.release}`),
  ]);
  const [storage, tag] = [configMap && renderedStorage(configMap), serverTag(statefulSet)];
  const fileConfig = configMap && storage === kind.type ? configValue(renderedConfig(configMap)) : undefined;
  return { kind, storage, tag, fileConfig, fault: faultOf(kind, storage, tag) };
}

function faultOf(kind: SourceKind, storage: string | undefined, tag: string | undefined): string | undefined {
  if (storage === undefined) return "the server's ConfigMap has no storage that this program can read";
  if (storage !== kind.type) return `the server's ConfigMap selects storage "${clean(storage)}"`;
  return kind.isMissingIn(tag)
    ? `the StatefulSet has OpenBao ${clean(tag ?? "")}, which has no ${kind.name}`
    : undefined;
}
