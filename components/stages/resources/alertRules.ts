/** The OpenBao installation that the alerting rules watch. */
export interface AlertRuleOptions {
  readonly namespace: string;
  /**
   * The release's name, which is part of the names of its pods and PersistentVolumeClaims. It is a DNS label,
   * so it needs no escaping in a PromQL expression.
   */
  readonly release: string;
  /** The number of Raft nodes after the migration. */
  readonly replicas: number;
}

/** One alerting rule of a PrometheusRule. */
export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for: string;
  readonly labels: { readonly severity: "critical" | "warning" };
  readonly annotations: { readonly summary: string; readonly description: string };
}

/**
 * Returns the spec of the PrometheusRule. The metric names are those that OpenBao 2.4.0 reports at
 * sys/metrics.
 */
export function alertRules(options: AlertRuleOptions): { groups: { name: string; rules: AlertRule[] }[] } {
  const groups = [
    { name: "openbao-volumes", rules: volumeRules(options) },
    { name: "openbao-raft", rules: serverRules(options) },
  ];
  return { groups };
}

/**
 * Returns the alerts for volumes that fill up. A full audit volume blocks every request, although the health
 * endpoint still returns 200 (I34). A full data volume blocks every write (F34).
 */
function volumeRules({ namespace, release }: AlertRuleOptions): AlertRule[] {
  const claims = `{namespace="${namespace}",persistentvolumeclaim=~"(data|audit)-${release}-[0-9]+"}`;
  const free = `kubelet_volume_stats_available_bytes${claims} / kubelet_volume_stats_capacity_bytes${claims}`;
  const volume = "{{ $labels.persistentvolumeclaim }}";
  return [
    rule("OpenBaoVolumeFilling", `${free} < 0.25`, "15m", "warning", {
      summary: `less than a quarter of ${volume} is free`,
      description: "Make the volume larger or move old audit logs away before it is full.",
    }),
    rule("OpenBaoVolumeNearlyFull", `${free} < 0.1`, "5m", "critical", {
      summary: `less than a tenth of ${volume} is free`,
      description: "A full audit volume stops every request of its node, a full data volume every write.",
    }),
  ];
}

/**
 * Returns the alerts for the servers and for Raft. OpenBao 2.4.0 keeps reporting stale gauges: an unsealed
 * server still reports "sealed" under another `cluster` label, and a former leader keeps its last autopilot
 * values. So the rules use each pod's maximum, and read the autopilot metrics only from the current leader.
 * A gauge that is set only once disappears after `prometheus_retention_time`, for which the chart suggests 30 s.
 */
function serverRules({ namespace, release, replicas }: AlertRuleOptions): AlertRule[] {
  const pods = `{namespace="${namespace}",pod=~"${release}-[0-9]+"}`;
  const leader = `(max by (namespace, pod) (vault_core_active${pods}) == 1)`;
  const onLeader = (metric: string): string =>
    `max by (namespace) (${metric}${pods} and on (namespace, pod) ${leader})`;
  const active = (metric: string): string => `max by (namespace) (${metric}) == 1`;
  // The chart's ServiceMonitor scrapes only the active server. Without a leader the metric disappears instead
  // of becoming 0, so the rule checks whether there was a leader during the last day.
  const hadLeader = active(`max_over_time(vault_core_active${pods}[1d])`);
  // A sealed server sets its gauge only once, and refuses a scrape with a token. So the rule looks for a target that
  // does not report "unsealed". Only jobs that have had this gauge count, because others may scrape a sidecar.
  const unsealed = `vault_core_unsealed${pods}`;
  const targets = `up${pods} and on (namespace, job) max_over_time(${unsealed}[1d])`;
  const sealed = `max by (namespace, pod) (${targets}) unless max by (namespace, pod) (${unsealed}) == 1`;
  // The leader sets vault_raft_peers only when it takes over or the peers change. Autopilot reports each node all the
  // time, but the gauge of a removed node stays for the retention time. So one of the two shows a lost voter.
  const nodes = `count by (namespace) (max by (namespace, node_id) (vault_autopilot_node_healthy${pods} and on (namespace, pod) ${leader}))`;
  const lostVoter = `${onLeader("vault_raft_peers")} < ${replicas} or ${nodes} < ${replicas}`;
  const rules = [
    rule("OpenBaoSealed", sealed, "5m", "critical", {
      summary: "{{ $labels.pod }} is sealed, or does not answer",
      description:
        "If it is sealed, unseal it with the stored key. Never initialise it: the store has its keys.",
    }),
    rule("OpenBaoNoLeader", `${hadLeader} unless ${active(`vault_core_active${pods}`)}`, "2m", "critical", {
      summary: "OpenBao has no active node",
      description: "Look for lost voters, and for 8200 and 8201 between the server's pods.",
    }),
    rule("OpenBaoVoterUnhealthy", `${onLeader("vault_autopilot_healthy")} == 0`, "5m", "warning", {
      summary: "autopilot finds a Raft node unhealthy",
      description: "bao operator raft autopilot state names it. One more loss can cost the quorum.",
    }),
    rule("OpenBaoVoterLost", lostVoter, "5m", "critical", {
      summary: `fewer than ${replicas} nodes are in the Raft configuration`,
      description: "bao operator raft list-peers shows who is left; the lost pod joins again by itself.",
    }),
    rule("OpenBaoMetricsAbsent", `absent(${unsealed})`, "15m", "warning", {
      summary: "no metrics of OpenBao arrive, so that the alerts above are blind",
      description: "They need the telemetry stanza and a ServiceMonitor or PodMonitor for sys/metrics.",
    }),
  ];
  // A single node needs no voter alerts: if it fails, OpenBaoNoLeader fires.
  return rules.filter(({ alert }) => replicas > 1 || !alert.startsWith("OpenBaoVoter"));
}

function rule(
  alert: string,
  expr: string,
  duration: string,
  severity: "critical" | "warning",
  annotations: AlertRule["annotations"],
): AlertRule {
  return { alert, expr, for: duration, labels: { severity }, annotations };
}
