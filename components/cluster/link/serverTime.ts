import { textAt } from "../fields.ts";
import type { KubeReader } from "../kubeClient.ts";
import type { KubeObject } from "../kubeObject.ts";
import { configMapsPath } from "../paths.ts";

/**
 * Returns the API server's time. It creates a ConfigMap in a dry run, which stores nothing, and reads the
 * creation timestamp.
 */
export async function serverTime(kube: KubeReader, namespace: string): Promise<string> {
  const made = await kube.create<KubeObject>(
    configMapsPath(namespace),
    {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "openbao-raft-migration-clock" },
    },
    { dryRun: "All" },
  );
  return String(textAt(made, "metadata", "creationTimestamp") ?? "");
}
