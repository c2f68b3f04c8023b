/**
 * The tools that can deploy the chart: Flux with a HelmRelease, Helm run by a person or pipeline, Argo CD with
 * a Helm source, or another tool.
 */
export const DELIVERIES = ["flux", "helm", "argocd", "external"] as const;
export type Delivery = (typeof DELIVERIES)[number];
/** The delivery of a config, or of a step's input, that names none. */
export const DEFAULT_DELIVERY: Delivery = "flux";

/**
 * For each tool that deploys the chart: the config key under `git` that names the file with the Helm values,
 * and the keys under `git` that this tool does not use.
 */
export const GIT_VALUES = {
  flux: {
    key: "helmRelease",
    what: "the file that contains the HelmRelease",
    unused: ["values", "application"],
  },
  helm: {
    key: "values",
    what: "the file that contains the Helm values, because delivery is helm",
    unused: ["helmRelease", "variables", "application"],
  },
  argocd: {
    key: "values",
    what: "the file that contains the Helm values, or git.application if they are inline in the Application",
    unused: ["helmRelease", "patch", "variables"],
  },
} as const satisfies Readonly<Record<Exclude<Delivery, "external">, object>>;

/**
 * Returns true if a config or a step's input names this delivery. Outside release/, the program may use this
 * only to declare that a check or a line of the plan exists for one delivery. All other code asks `deliveryOf`.
 */
export function usesDelivery(
  wanted: Delivery,
  { delivery = DEFAULT_DELIVERY }: { readonly delivery?: Delivery | undefined },
): boolean {
  return delivery === wanted;
}
