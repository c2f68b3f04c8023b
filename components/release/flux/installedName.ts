import { at, nameOf, textAt } from "../../cluster/fields";

/** Where a HelmRelease puts the server. */
export interface InstalledName {
  readonly namespace: string;
  readonly statefulSet: string;
  /** Why that is another place than the HelmRelease's own, in words; undefined where it is not. */
  readonly why?: string;
}

/** As Flux names a release, and the official chart its StatefulSet. */
export function installedName(object: unknown): InstalledName {
  const spec = at(object, "spec");
  const [own, home] = [nameOf(object), textAt(object, "metadata", "namespace") ?? ""];
  const [target, named] = [textAt(spec, "targetNamespace") ?? "", textAt(spec, "releaseName") ?? ""];
  const release = named || (target === "" ? own : `${target}-${own}`);
  const chart = textAt(spec, "values", "nameOverride") || "openbao";
  const full = textAt(spec, "values", "fullnameOverride");
  const rendered = full || (release.includes(chart) ? release : `${release}-${chart}`);
  const statefulSet = rendered.slice(0, 63).replace(/-$/, "");
  const namespace = target || home;
  if (statefulSet === own && namespace === home) return { namespace, statefulSet };
  const reasons = [
    ...(target === "" ? [] : [`targetNamespace ${target}${named === "" ? " and no releaseName" : ""}`]),
    ...(named === "" || named === own ? [] : [`releaseName ${named}`]),
    ...(full ? [`fullnameOverride ${full}`] : []),
  ];
  const why = reasons.join(" and ") || `a name without "${chart}"`;
  return { namespace, statefulSet, why };
}
