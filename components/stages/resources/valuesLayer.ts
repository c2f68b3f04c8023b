import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { ReleaseName } from "../../release/release.ts";
import { LAYER_KEY, LAYERS } from "../../release/values/layers.ts";
import { toYaml } from "../../text/toYaml.ts";

export interface ValuesLayer extends ReleaseName {
  /**
   * The field manager for server-side apply. Its name is fixed, so that a run with a new Pulumi state owns
   * the same fields again.
   */
  readonly manager: string;
  /** Which of the two sets of Helm values this is: those for Raft, or the replica count. */
  readonly layer: keyof typeof LAYERS;
  readonly values: pulumi.Input<object>;
}

/**
 * Creates the resource for a "values layer": Helm values that override those of the release, and that a step
 * later applies. It is either a patch of Flux's HelmRelease, or a ConfigMap that step flip or step
 * apply-replicas passes to Helm (docs/adr/0009). The preview shows the values in both cases.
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
    // With another line width, Pulumi would replace the ConfigMap of a migration that is under way.
    const text = pulumi.output(values).apply((layer) => toYaml(layer, { lineWidth: 80 }));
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
    // The API server responds with the whole HelmRelease, whose other values may contain a credential
    // (docs/adr/0007).
    { ...opts, additionalSecretOutputs: ["metadata", "spec", "status"] },
  );
}
