import { at, nameOf, textAt } from "../../cluster/fields.ts";

/** The namespace and name of the StatefulSet that a HelmRelease installs. */
export interface InstalledName {
  readonly namespace: string;
  readonly statefulSet: string;
  /**
   * Explains why these differ from the HelmRelease's own namespace and name. Undefined if they are the same.
   */
  readonly why?: string;
}

/**
 * Derives the StatefulSet's namespace and name from a HelmRelease, by the naming rules of Flux and of the
 * official chart.
 */
export function installedName(object: unknown): InstalledName {
  return installedBy(
    nameOf(object),
    textAt(object, "metadata", "namespace") ?? "",
    at(object, "spec", "values"),
    at(object, "spec"),
  );
}

/**
 * Derives the StatefulSet's namespace and name from the name, the namespace and the Helm values of a release.
 * @param spec the `spec` of its HelmRelease, if it has one
 */
export function installedBy(own: string, home: string, values: unknown, spec?: unknown): InstalledName {
  const [target, named] = [textAt(spec, "targetNamespace") ?? "", textAt(spec, "releaseName") ?? ""];
  const release = named || (target === "" ? own : `${target}-${own}`);
  const chart = textAt(values, "nameOverride") || "openbao";
  const full = textAt(values, "fullnameOverride");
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
