/** Returns the name of the PrometheusRule that stage verify creates. */
export function alertRuleName(release: string): string {
  return `${release}-raft`;
}
