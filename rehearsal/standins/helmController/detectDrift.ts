import type { KubernetesObject, KubernetesObjectApi } from "@kubernetes/client-node";
import type { IgnoreRule } from "./helmRelease.ts";

type Json = Record<string, unknown>;

const CONTROLLER = "helm-controller";
/**
 * The dry run has a field manager of its own. From version 1.5 on, the real controller applies Helm's annotations
 * along with the manifest, so a dry run of the manifest in its name would remove them, which looks like drift.
 */
const OBSERVER = "drift-detection";

/**
 * Splits the manifest of a Helm release into the YAML text of each object. The manifest does not include
 * hooks.
 */
export function manifestTexts(manifest: string): string[] {
  return manifest.split(/^---$/m).filter((text) => /^kind:/m.test(text));
}

/**
 * Returns true if two objects differ, disregarding the fields that the API server manages and the paths in
 * `ignored`.
 */
export function differs(live: KubernetesObject, wanted: KubernetesObject, ignored: string[]): boolean {
  const withoutIgnoredFields = (object: KubernetesObject) => {
    const copy = structuredClone(object) as unknown as Json;
    delete copy["status"];
    for (const key of ["managedFields", "resourceVersion", "generation"])
      delete (copy["metadata"] as Json)[key];
    for (const path of ignored) removeAt(copy, path);
    return JSON.stringify(copy);
  };
  return withoutIgnoredFields(live) !== withoutIgnoredFields(wanted);
}

/** Removes the field at a JSON pointer such as `/spec/replicas`, if it exists. */
function removeAt(object: Json, pointer: string): void {
  const parts = pointer
    .split("/")
    .slice(1)
    .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"));
  const last = parts.pop();
  let at: unknown = object;
  for (const part of parts) at = (at as Json | undefined)?.[part];
  if (last !== undefined && typeof at === "object" && at !== null) delete (at as Json)[last];
}

/**
 * Lists the objects of the manifest that have been changed or deleted in the cluster. If `correct` is true,
 * also applies them again.
 */
export async function detectDrift(
  objects: KubernetesObjectApi,
  manifest: string,
  namespace: string,
  ignore: IgnoreRule[],
  correct: boolean,
): Promise<string[]> {
  const { loadAllYaml, PatchStrategy } = await import("@kubernetes/client-node");
  const drifted: string[] = [];
  // Use the client library's YAML loader, so that the objects have the same form as those that the client
  // sends and receives.
  for (const wanted of manifestTexts(manifest).flatMap((text) => loadAllYaml(text) as KubernetesObject[])) {
    const paths = ignore.filter((rule) => targets(rule, wanted)).flatMap((rule) => rule.paths);
    if (paths.includes("")) continue;
    const body = {
      ...wanted,
      metadata: { ...wanted.metadata, namespace: wanted.metadata?.namespace ?? namespace },
    };
    const apply = (fieldManager: string, dryRun?: string) =>
      objects.patch(body, undefined, dryRun, fieldManager, true, PatchStrategy.ServerSideApply);
    const live = await objects
      .read(body as Parameters<KubernetesObjectApi["read"]>[0])
      .catch((error: { code?: number }) => (error.code === 404 ? undefined : Promise.reject(error)));
    if (live && !differs(live, await apply(OBSERVER, "All"), paths)) continue;
    drifted.push(
      `${wanted.kind}/${body.metadata.namespace}/${wanted.metadata?.name} ${live ? "changed" : "removed"}`,
    );
    if (correct) await apply(CONTROLLER);
  }
  return drifted;
}

function targets({ target }: IgnoreRule, object: KubernetesObject): boolean {
  if (!target) return true;
  const matches = (pattern: string | undefined, value: string | undefined) =>
    pattern === undefined || new RegExp(`^(?:${pattern})$`).test(value ?? "");
  return matches(target.kind, object.kind) && matches(target.name, object.metadata?.name);
}
