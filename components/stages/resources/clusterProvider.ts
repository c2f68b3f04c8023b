import * as k8s from "@pulumi/kubernetes";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";

/**
 * Creates the provider for all Kubernetes resources of the program. It uses the cluster that the preflight
 * gate has checked.
 */
export function clusterProvider({
  context,
  ...name
}: Pick<MigrationConfig, "context" | "delivery">): k8s.Provider {
  return new k8s.Provider("cluster", {
    // With an empty value, the plugin reads KUBECONFIG itself, as kubectl does. With any other value,
    // including the SDK's default, it leaves a copy of the kubeconfig, with the client's key, in the
    // temporary folder on every run.
    kubeconfig: "",
    // Our objects may exist before Pulumi creates them: a rollback leaves the network policies and the alerts in
    // the cluster, and a new stack finds everything that the migration has created so far. The checks policy-name-free
    // and alert-name-free protect the user's own objects.
    upsertExistingObjects: true,
    // Pulumi applies each resource under a random field manager, so the earlier one would own such an object's fields.
    enablePatchForce: true,
    ...(context !== undefined && { context }),
    // The ConfigMaps that contain our Helm values must be updated in place, not replaced.
    ...(deliveryOf(name).patched === undefined && { enableConfigMapMutable: true }),
  });
}
