// Reads what the hooks and probes of the server's pod would do on a follower. Their text is not kept, because it may
// contain a key.
import type { V1Container, V1PodSpec } from "@kubernetes/client-node";
import { hookView, type HookView } from "../../../cluster/postStartHook.ts";
import { failsStandby } from "../../../cluster/readinessProbe.ts";
import { lastingContainers, serverContainer } from "../../../cluster/serverContainer.ts";
import { clean } from "../../../text/text.ts";
import { rejectsStandby, waitsForUnseal } from "../workloads/followerScripts.ts";
import { readHandler, type ReadData } from "../workloads/readScripts.ts";
import { VALUES } from "../../../chart/values.ts";

export interface StartHook {
  /** A description for messages, such as "the postStart hook". */
  readonly what: string;
  /** Absent if the hook does not sleep. */
  readonly sleep?: HookView | undefined;
  readonly waitsForUnseal: boolean;
}

/** A liveness or startup probe that is known to fail on a standby. */
export interface LeaderOnlyProbe {
  /** A description for messages, such as "the liveness probe". */
  readonly what: string;
  readonly path: string;
  /** Where the user can change the probe. */
  readonly place: string;
}

export function readHooks(pod: V1PodSpec | undefined, read: ReadData): Promise<StartHook[]> {
  const hooks = lastingContainers(pod)
    .filter(({ lifecycle }) => lifecycle?.postStart !== undefined)
    .map(async (container): Promise<StartHook> => {
      const script = await readHandler(pod, container, container.lifecycle?.postStart, read);
      return {
        what: describe("postStart hook", pod, container),
        sleep: hookView(container, script),
        // A sidecar's commands may address a Service, and so the leader.
        waitsForUnseal: isServer(pod, container) && waitsForUnseal(script),
      };
    });
  return Promise.all(hooks);
}

export async function readLeaderOnlyProbes(
  pod: V1PodSpec | undefined,
  read: ReadData,
): Promise<LeaderOnlyProbe[]> {
  const probes = lastingContainers(pod).flatMap((container) =>
    (["liveness", "startup"] as const).map(async (kind): Promise<LeaderOnlyProbe[]> => {
      const probe = container[`${kind}Probe`];
      const what = describe(`${kind} probe`, pod, container);
      const ofServer = isServer(pod, container);
      const isInChart = ofServer && kind === "liveness";
      const { path = "", port, host } = probe?.httpGet ?? {};
      if (failsStandby(path) && (ofServer || (port === 8200 && !host)))
        return [{ what, path: clean(path), place: isInChart ? VALUES.livenessPath : what }];
      if (!rejectsStandby(await readHandler(pod, container, probe, read), ofServer)) return [];
      const place = `${isInChart ? VALUES.livenessCommand : what}, or the script that it runs`;
      return [{ what, path: "sys/health without standbyok", place }];
    }),
  );
  return (await Promise.all(probes)).flat();
}

function describe(handler: string, pod: V1PodSpec | undefined, container: V1Container): string {
  return `the ${handler}${isServer(pod, container) ? "" : ` of sidecar "${clean(container.name ?? "")}"`}`;
}

function isServer(pod: V1PodSpec | undefined, container: V1Container): boolean {
  return container === serverContainer(pod?.containers);
}
