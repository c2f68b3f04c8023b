/** The checks that read the HelmRelease, and so have no verdict if it is missing. */
export const OF_THE_RELEASE: readonly string[] = [
  "chart-around-openbao",
  "disruption-budget-value",
  "field-owners",
  "flux-remediation",
  "immutable-fields",
  "raft-services",
  "release-settled",
  "replicas-numeric",
  "resumed-by-git",
  "server-config",
  "values-from",
  "values-from-secret",
  "values-preserved",
  "values-match-store",
  "values-written-win",
  "version-pinned",
];

/** These build a patch for a HelmRelease, a patch for a StatefulSet, and the spec of a Job. */
export const server = (values: object) => ({ spec: { values: { server: values } } });
export const template = (spec: object) => ({ spec: { template: { spec } } });
export const job = (container: object) => ({ template: { spec: { containers: [container] } } });
