import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ApiextensionsV1Api, KubeConfig, V1CustomResourceDefinition } from "@kubernetes/client-node";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { OWN_LABELS } from "../../objects/namespaces.ts";

const establishedMs = 20_000;
const pollMs = 100;
const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

/**
 * Installs the CustomResourceDefinitions in `folder` that the cluster lacks, and waits up to 20 s for each to
 * be established. The default folder contains the stand-ins for Flux's definitions. An existing definition,
 * in particular a real one, is left unchanged.
 * @returns the names of the definitions that were created
 * @throws Error if a definition is not established in time
 */
export async function installCrds(config: KubeConfig, folder = import.meta.dirname): Promise<string[]> {
  // Import the client library lazily. It takes a second to load, and most importers of this file never call
  // this function.
  const { ApiException, ApiextensionsV1Api, loadYaml } = await import("@kubernetes/client-node");
  const api = config.makeApiClient(ApiextensionsV1Api);
  const created: string[] = [];
  for (const file of readdirSync(folder).filter((name) => name.endsWith(".yaml"))) {
    // Use the client library's YAML loader, because it renames fields such as x-kubernetes-validations to the
    // property names that the client expects.
    const body = loadYaml<V1CustomResourceDefinition>(readFileSync(join(folder, file), "utf8"));
    const name = body.metadata?.name ?? "";
    body.metadata = { ...body.metadata, labels: { ...body.metadata?.labels, ...OWN_LABELS } };
    try {
      await api.createCustomResourceDefinition({ body });
      created.push(name);
    } catch (error) {
      if (!(error instanceof ApiException && error.code === 409)) throw error;
    }
    await waitUntilEstablished(api, name);
  }
  return created;
}

/**
 * Returns true if the cluster has this CustomResourceDefinition and the rehearsal did not install it. In that
 * case the user's own controller is assumed to handle the resource.
 */
export async function hasRealPart(kube: KubeClient, definition: string): Promise<boolean> {
  const found = await kube.find(`${DEFINITIONS}/${definition}`);
  // Release 1.4.0 and older gave their definitions only this label.
  return found !== undefined && found.metadata?.labels?.[REHEARSAL_LABEL] === undefined;
}

async function waitUntilEstablished(api: ApiextensionsV1Api, name: string): Promise<void> {
  const end = Date.now() + establishedMs;
  for (;;) {
    const { status } = await api.readCustomResourceDefinition({ name });
    const conditions = (status?.conditions ?? []).filter((condition) => condition.status === "True");
    if (conditions.some(({ type }) => type === "Established")) return;
    if (Date.now() > end) {
      const refused = status?.conditions?.find((condition) => condition.status === "False");
      throw new Error(
        `CustomResourceDefinition "${name}" is still not established after ${establishedMs / 1000} s: ${refused?.message ?? "no reason given"}`,
      );
    }
    await delay(pollMs);
  }
}
