// Tells when a follower has outlived its liveness and startup probes as a standby. The kubelet does not report that a
// liveness probe has passed, and events can be dropped. So the proof is that the container still runs after the longest
// time that a failing probe needs to stop it.
import type { V1Container, V1Pod, V1Probe } from "@kubernetes/client-node";
import { failsStandby, isHealthPath } from "../../cluster/readinessProbe.ts";
import { lastingContainers, serverContainer, statusOfContainer } from "../../cluster/serverContainer.ts";

/** The time that the kubelet gets to act on a probe's result, and to report the stopped container. */
const KUBELET_SECONDS = 5;
/** The server's API port, and the chart's names for it. */
const API_PORTS: readonly (number | string)[] = [8200, "http", "https"];

/** Returns the containers that a probe can stop. */
export function probedContainers(spec: V1Pod["spec"]): V1Container[] {
  return lastingContainers(spec).filter((one) => (one.livenessProbe ?? one.startupProbe) !== undefined);
}

export class ProbeWatch {
  /** The longest time until every probe has either passed or stopped its container. */
  readonly seconds: number;
  /** The restart count of each container when it was first seen running. */
  private readonly restartCounts = new Map<string, number>();
  /** When the liveness probe of each container could first run against a standby. */
  private readonly probedSince = new Map<string, number>();
  private isFirstLook = true;
  private readonly spec: V1Pod["spec"];
  private readonly standbySince: number;

  /** @param standbySince the time (`performance.now()`) at which the pod's server was first seen unsealed */
  constructor(spec: V1Pod["spec"], standbySince: number) {
    this.spec = spec;
    this.standbySince = standbySince;
    const sums = probedContainers(spec).map(
      (one) => this.secondsToStop(one.startupProbe) + this.livenessSeconds(one),
    );
    this.seconds = Math.max(0, ...sums);
  }

  /**
   * Judges the pod's present state.
   * @returns the name of a container that has stopped, or else what is still to be waited for, if anything
   */
  look(pod: V1Pod | undefined): { readonly stopped?: string; readonly pending?: string } {
    const now = performance.now();
    let pending: string | undefined;
    for (const container of probedContainers(this.spec)) {
      const { name, startupProbe } = container;
      const { state, started, restartCount = 0 } = statusOfContainer(pod, name) ?? {};
      const isRunning = state?.running !== undefined;
      const before = this.restartCounts.get(name);
      if (before !== undefined && (!isRunning || restartCount !== before)) return { stopped: name };
      if (isRunning) this.restartCounts.set(name, restartCount);
      if (!isRunning) pending ??= `container ${name} does not run`;
      else if (startupProbe !== undefined && started !== true)
        pending ??= `the startup probe of container ${name} has not passed`;
      else if (now < this.livenessStart(container, restartCount) + this.livenessSeconds(container) * 1000)
        pending ??= `the liveness probe of container ${name} could still stop it`;
    }
    this.isFirstLook = false;
    return { pending };
  }

  /**
   * Returns the time since which the liveness probe has run against a standby. That is the time of the unseal if the
   * container has no startup probe and has never restarted. Otherwise it is the time at which it was first seen started.
   */
  private livenessStart({ name, startupProbe }: V1Container, restartCount: number): number {
    const wasProbed = this.isFirstLook && startupProbe === undefined && restartCount === 0;
    const since = this.probedSince.get(name) ?? (wasProbed ? this.standbySince : performance.now());
    this.probedSince.set(name, since);
    return since;
  }

  private livenessSeconds(container: V1Container): number {
    const isServer = container.name === serverContainer(this.spec?.containers)?.name;
    return isServer && acceptsStandby(container.livenessProbe)
      ? 0
      : this.secondsToStop(container.livenessProbe);
  }

  /** Returns the longest time that a probe which always fails needs to stop its container. The defaults are Kubernetes'. */
  private secondsToStop(probe: V1Probe | undefined): number {
    if (probe === undefined) return 0;
    const { initialDelaySeconds = 0, periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 } = probe;
    const untilFirstRun = initialDelaySeconds + periodSeconds;
    const runs = (failureThreshold - 1) * Math.max(periodSeconds, timeoutSeconds) + timeoutSeconds;
    const grace = probe.terminationGracePeriodSeconds ?? this.spec?.terminationGracePeriodSeconds ?? 30;
    return untilFirstRun + runs + grace + KUBELET_SECONDS;
  }
}

/**
 * Returns true if the kubelet asks the server itself for its health in a way that a standby answers with success, as
 * the chart's own liveness probe does. Such a probe treats a standby like the leader, so it is not waited for.
 */
function acceptsStandby(probe: V1Probe | undefined): boolean {
  const { host, port = 0, path } = probe?.httpGet ?? {};
  return !host && API_PORTS.includes(port) && isHealthPath(path) && !failsStandby(path);
}
