import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { stringify } from "yaml";
import { deliveryOf } from "../../release/deliveryOf";
import { LAYER_KEY, LAYERS } from "../../release/helm/heldRelease";
import type { ReleaseName } from "../../release/helmRelease";

export interface ValuesLayer extends ReleaseName {
  /** Field manager of the layer; named, so that a run with lost state owns the same fields again. */
  readonly manager: string;
  /** Which of the two layers it is. */
  readonly layer: keyof typeof LAYERS;
  readonly values: pulumi.Input<object>;
}

/**
 * Values over those of the release, for a step to have applied: a patch of Flux's HelmRelease, or a ConfigMap of its own
 * that step flip or apply-replicas hands to Helm (docs/adr/0009). The preview shows either.
 */
export function valuesLayer(
  name: string,
  args: ValuesLayer,
  opts: pulumi.CustomResourceOptions,
): pulumi.Resource {
  const annotations = { "pulumi.com/patchForce": "true", "pulumi.com/patchFieldManager": args.manager };
  const { namespace, values } = args;
  const patched = deliveryOf(args).patched?.(args);
  if (patched === undefined) {
    const text = pulumi.output(values).apply((layer) => stringify(layer));
    const metadata = { name: LAYERS[args.layer], namespace, annotations };
    return new k8s.core.v1.ConfigMap(name, { metadata, data: { [LAYER_KEY]: text } }, opts);
  }
  return new k8s.apiextensions.CustomResourcePatch(
    name,
    {
      apiVersion: patched.apiVersion,
      kind: patched.kind,
      metadata: { ...patched.metadata, annotations },
      spec: patched.spec(values),
    },
    // The answer is the whole HelmRelease: values that are not ours may hold a credential (docs/adr/0007).
    { ...opts, additionalSecretOutputs: ["metadata", "spec", "status"] },
  );
}
