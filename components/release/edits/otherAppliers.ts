// Tells a tool that applies the chart without Helm from somebody who has applied an edited object by hand.
import { managersOf, toFieldOwner } from "../../cluster/fieldOwners.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { helmOwnerOf } from "../record/helmName.ts";

export const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const APPLIES_WITHOUT_HELM =
  /^(?:argocd-(?:application-)?controller|kustomize|kapp|pulumi-kubernetes|kubectl(?:-client-side-apply)?$)/;

/** Returns the manifest that the last client-side apply has left in an annotation of the object. */
export function lastApplied({ metadata }: KubeObject): KubeObject | undefined {
  try {
    return record(JSON.parse(metadata?.annotations?.[LAST_APPLIED] ?? ""));
  } catch {
    return undefined;
  }
}

/**
 * Returns the field manager of a tool that has taken the release over from Helm. Such a tool has applied all of the
 * objects, and at least one of them after Helm's last revision.
 * @param objects live objects that the chart renders with any values
 * @param since when Helm created its revision (RFC 3339)
 */
export function takenOverBy(objects: readonly KubeObject[], since: string): string | undefined {
  const applies = objects.map((object) =>
    managersOf(object)
      .map(toFieldOwner)
      .filter(({ manager }) => APPLIES_WITHOUT_HELM.test(manager))
      // No chart renders Helm's own annotation. A manifest that has it was saved from the cluster.
      .filter(({ manager }) => !manager.startsWith("kubectl") || !helmOwnerOf(lastApplied(object))),
  );
  if (applies.some((ofObject) => ofObject.length === 0)) return undefined;
  return applies.flat().find(({ time }) => time === "" || time >= since)?.manager;
}
