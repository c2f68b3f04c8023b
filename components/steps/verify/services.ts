// Before: all nodes of the Raft cluster are running.
// After: the active Service, if there is one, has one endpoint, and each node has answered a read. Each data volume has 32 MiB
// free, and each audit log can be written: a full audit volume blocks every request, although the health
// endpoint still returns 200. A ReadWriteOncePod volume cannot be tested.
import { lookUpToken, unexpected } from "../../openbao/openBaoStatus.ts";
import { testVolumes } from "../auditVolumes.ts";
import type { Facts, Step, Observation } from "../../run/step.ts";
import { untilServer } from "../../server/crashLog.ts";
import { podsBehind, listEndpointSlices, listServices } from "../../server/endpoints.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { until } from "../../run/until.ts";
import { activeService } from "../../chart/objects.ts";
import { VALUES } from "../../chart/values.ts";
import { exposureOf } from "../../cluster/exposure.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    services: {
      file: "services";
      facts: Record<"auditVolumes" | "dataVolumes", string | readonly string[]> & {
        activeService: string;
        endpoints: readonly string[];
        replicas: number;
      };
    };
  }
}

const SETTLE_SECONDS = 60;

export const services: Step<"services", [], Facts<"services">> = {
  id: "services",
  reads: [],

  async observe(ctx): Promise<Observation<"services">> {
    const done = await resultOf(ctx, "services");
    // The user may have raised `replicas` since this step was done.
    const { replicas } = ctx.input;
    return done !== undefined && (done.observed.replicas ?? replicas) === replicas
      ? { state: "done", observed: done.observed }
      : { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"services">> {
    const rootToken = await ctx.token();
    const { statefulSet } = await readServerState(ctx);
    const volumes = await testVolumes(ctx, statefulSet);
    const pods = podNames(statefulSet);
    await Promise.all(
      pods.map(async (pod) => {
        const timeoutSeconds = Math.min(SETTLE_SECONDS, ctx.input.podTimeoutSeconds);
        const what = `${pod} to answer a read that is audited (is an audit volume full? [I34])`;
        // Up to OpenBao 2.4, a standby forwards the request to the active node, which the failover test has
        // just changed. So a single failure is retried, and a success proves nothing about the standby's own
        // audit volume.
        await untilServer(ctx, pod, what, timeoutSeconds, async () => {
          const read = (path: string) => ctx.bao(pod).request("GET", path, { token: rootToken });
          const reply = await lookUpToken(ctx.bao(pod), { token: rootToken });
          if (reply.status === 200) return { value: true };
          // A token without the policy "default" may not look itself up, but the program's token may read the
          // mounts.
          if (reply.status === 403 && (await read("/v1/sys/mounts")).status === 200) return { value: true };
          throw unexpected(ctx.bao(pod), "an audited read", reply);
        });
      }),
    );
    return volumes;
  },

  async verify(ctx, volumes): Promise<Facts<"services">> {
    const { release, replicas } = ctx.input;
    const name = activeService(release);
    const existing = new Map((await listServices(ctx)).map((one) => [one.metadata?.name, one]));
    // The active Service would be a second way in from outside, so the user may have disabled it.
    if (!existing.has(name) && exposureOf(existing.get(release)) !== undefined)
      return { replicas, ...volumes };
    const timeoutSeconds = Math.min(SETTLE_SECONDS, ctx.input.podTimeoutSeconds);
    const endpoints = await until("the active Service to have one endpoint", timeoutSeconds, async () => {
      const slices = await listEndpointSlices(ctx, name);
      // Every Service has an EndpointSlice, even without endpoints, so the Service itself is probably
      // missing.
      if (slices.length === 0)
        return {
          seen: `no EndpointSlice: is there a Service ${name} (chart value ${VALUES.activeServiceEnabled})?`,
        };
      const names = podsBehind(slices);
      return names.length === 1 ? { value: names } : { seen: names.join(", ") || "none" };
    });
    return { activeService: name, endpoints, replicas, ...volumes };
  },
};
