import type { V1StatefulSet } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { helmReleasePath } from "../source/sourceServer.ts";
import type { Claim } from "./claim.ts";

const OURS = /^(openbao-raft-migration|pulumi\.com\/)/;

export async function handedBackClaim(kube: KubeClient, options: RehearsalOptions): Promise<Claim> {
  const path = `${statefulSetsPath(SOURCE_NAMESPACE)}/${options.names.statefulSet}`;
  const set = await kube.get<V1StatefulSet & KubeObject>(path);
  const releases = usesDelivery("flux", options)
    ? [await kube.get<KubeObject>(await helmReleasePath(kube))]
    : [];
  const left = [set, ...releases].flatMap(
    ({ kind, metadata: { managedFields = [], annotations = {} } = {} }) =>
      [...managedFields.map(({ manager = "" }) => manager), ...Object.keys(annotations)]
        .filter((name) => OURS.test(name))
        .map((name) => `the ${kind} has ${name}`),
  );
  const { replicas, updatedReplicas = 0 } = set.status ?? {};
  return {
    claim:
      "the release has no field manager or annotation of the migration, and all its pods count as updated",
    holds: left.length === 0 && updatedReplicas === replicas,
    seen: [`${updatedReplicas} of ${replicas} updated`, ...left].join("; "),
  };
}
