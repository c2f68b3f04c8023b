// Derives the Helm values that make the rehearsal's pods resemble production's. Only numbers, booleans and
// values from fixed lists are copied, so that no credential can be.
import { at, listAt, numberAt, textAt, textsAt } from "../../components/cluster/fields.ts";
import { statefulSetView } from "../../components/cluster/readWorkload.ts";
import { hookView } from "../../components/cluster/postStartHook.ts";
import { serverContainer } from "../../components/cluster/serverContainer.ts";
import type { Hook } from "../options/seal.ts";
import { notRehearsedLine } from "./likeServerConfig.ts";
import { amount } from "../../components/text/text.ts";

const PROBE_NUMBERS = [
  "initialDelaySeconds",
  "periodSeconds",
  "timeoutSeconds",
  "failureThreshold",
  "successThreshold",
];
const HEALTH_PATH =
  /^\/v1\/sys\/health(?:[?&](?:(?:perf)?standbyok(?:=(?:true|false))?|(?:active|standby|sealed|uninit|drsecondary|performancestandby)code=\d{3}))*$/;
/** Environment variables that the chart sets itself. */
const CHART_VARIABLES =
  /^(?:HOME|HOSTNAME|HOST_IP|POD_IP|SKIP_\w+|(?:BAO|VAULT)_(?:ADDR|API_ADDR|CLUSTER_ADDR|K8S_\w+|RAFT_NODE_ID))$/;
/**
 * A postStart hook that can run for this many seconds or more delays a follower, as the rehearsal's hook
 * "retry" does.
 */
const LONG_HOOK_SECONDS = 60;
/** Number of nodes on which the rehearsal's cluster can run servers. */
const NODES = 3;

export interface LikePods {
  /** The Helm values below the key `server`. */
  readonly values: Record<string, unknown>;
  readonly probe: "http" | "exec";
  /**
   * The rehearsal's own unseal hook that is closest to production's. Production's hook is not copied, because
   * its text may contain a key.
   */
  readonly hook: Hook;
  readonly hasAuditVolume: boolean;
  readonly notRehearsed: string[];
}

/**
 * Derives the pod settings from production's StatefulSet.
 * @throws Error if the rehearsal cannot imitate these pods
 */
export function likePods(statefulSet: unknown, replicas: number): LikePods {
  const view = statefulSetView(statefulSet);
  const pod = at(statefulSet, "spec", "template", "spec");
  const server = serverContainer(listAt(pod, "containers"));
  const claims = view.claimTemplates
    .map(({ name }) => name)
    .sort()
    .join(" ");
  if (claims !== "data" && claims !== "audit data")
    throw new Error(
      "its StatefulSet has other volume claim templates than the chart's data, or data and audit",
    );
  if (view.readiness === "tcp")
    throw new Error("its readiness probe is a tcpSocket, which the chart cannot render");
  const hasAuditVolume = claims !== "data";
  const [readiness, liveness] = [at(server, "readinessProbe"), at(server, "livenessProbe")];
  const hookText = textsAt(server, "lifecycle", "postStart", "exec", "command").join(" ");
  const isLong = (hookView(server)?.seconds ?? 0) >= LONG_HOOK_SECONDS;
  const values = {
    ...(/\/openbao(?:-hsm)?-ubi[:@]/.test(view.image) && { image: { repository: "openbao/openbao-ubi" } }),
    podManagementPolicy: view.podManagementPolicy === "Parallel" ? "Parallel" : "OrderedReady",
    updateStrategyType: view.updateStrategy === "OnDelete" ? "OnDelete" : "RollingUpdate",
    ...numbersOf(pod, ["terminationGracePeriodSeconds"]),
    readinessProbe: readiness === undefined ? { enabled: false } : probeValues(readiness),
    ...(healthPath(liveness) !== undefined && { livenessProbe: probeValues(liveness) }),
    auditStorage: { enabled: hasAuditVolume },
    ...(replicas > NODES && { affinity: "" }),
  };
  const variables = listAt(server, "env").map((one) => textAt(one, "name") ?? "");
  const mounts = view.mounts.filter(({ path }) => !["/openbao/config", "/home/openbao"].includes(path));
  const lines: [boolean, string][] = [
    [view.readiness === "http" && healthPath(readiness) === undefined, "the path of the readiness probe"],
    [liveness !== undefined && healthPath(liveness) === undefined, "the liveness probe"],
    [at(server, "lifecycle", "postStart") !== undefined, "the text of the postStart hook"],
    [listAt(server, "envFrom").length > 0, "variables from whole Secrets or ConfigMaps (envFrom)"],
    [view.helpers.length > 0, `sidecars and init containers: ${view.helpers.length}`],
    [
      mounts.length > 0,
      `${amount(mounts.length, "more mount")}, such as Secrets: the rehearsal generates its own keys and certificates`,
    ],
    [view.hostNetwork, "the host's network"],
    [
      replicas > NODES,
      `a node for each of the ${replicas} servers: in the rehearsal they share ${NODES} nodes`,
    ],
  ];
  return {
    values,
    probe: view.readiness === "http" ? "http" : "exec",
    hook: !hookText.includes("unseal") ? "none" : isLong ? "retry" : "once",
    hasAuditVolume,
    notRehearsed: [
      ...notRehearsedLine(
        "environment variables",
        variables.filter((name) => !CHART_VARIABLES.test(name)),
      ),
      ...lines.flatMap(([applies, line]) => (applies ? [line] : [])),
    ],
  };
}

function probeValues(probe: unknown): Record<string, unknown> {
  const path = healthPath(probe);
  return { enabled: true, ...(path !== undefined && { path }), ...numbersOf(probe, PROBE_NUMBERS) };
}

function healthPath(probe: unknown): string | undefined {
  const path = textAt(probe, "httpGet", "path");
  return path !== undefined && HEALTH_PATH.test(path) ? path : undefined;
}

function numbersOf(object: unknown, names: readonly string[]): Record<string, number> {
  const entries = names.flatMap((name) => {
    const value = numberAt(object, name);
    return value === undefined ? [] : [[name, value] as const];
  });
  return Object.fromEntries(entries);
}
