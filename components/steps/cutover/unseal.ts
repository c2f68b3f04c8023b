// Step unseal-0 unseals the first server on Raft, and checks its identity.
// Before: openbao-0 runs on the new, initialised Raft store.
// After: openbao-0 is unsealed and active, and the Services route to it. Its cluster id is the same as before
// the migration, unless a new, empty store was initialised (migration method reseed). Raft knows it by the pod's
// own address. Without a valid token, that address is checked later, together with the content.
import { ensureUnsealed } from "../../server/unseal/unseal.ts";
import { Refused, type Step, type Facts, type Observation, type StepContext } from "../../run/step.ts";
import { waitForSealStatus, waitUntilActive } from "../../server/serverWaits.ts";
import { readServerState } from "../../server/serverState.ts";
import { tokenProblem } from "../../openbao/keys/tokenProblem.ts";
import { writingIssuers } from "../issuer/writeIssuers.ts";
import { checkFirstPeer } from "../../server/firstPeer.ts";
import { waitForServices } from "../../server/endpoints.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "unseal-0": {
      file: "unseal";
      facts: {
        sealed: boolean;
        threshold: number;
        clusterId: string;
        peers: readonly object[];
        peersUnchecked: boolean;
      };
    };
  }
}

export const unseal: Step<"unseal-0"> = {
  id: "unseal-0",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"unseal-0">> {
    const current = await readServerState(ctx);
    if (current.status0 === undefined)
      return { state: "refuse", hazard: "F73", why: `${ctx.input.release}-0 does not answer` };
    if (!current.isMigrated) {
      return {
        state: "refuse",
        hazard: "I2",
        why: `${ctx.input.release}-0: storage "${current.status0.storageType}", initialized ${current.status0.initialized}; expected an initialised Raft store`,
      };
    }
    const done = await resultOf(ctx, "unseal-0");
    if (done !== undefined && !current.status0.sealed) return { state: "done", observed: done.observed };
    return {
      state: "todo",
      observed: { sealed: current.status0.sealed, threshold: current.status0.threshold },
    };
  },

  async act(ctx) {
    const pod = `${ctx.input.release}-0`;
    const status = await waitForSealStatus(ctx, pod);
    await writingIssuers(ctx, async () => {
      if (status.sealed) await ensureUnsealed(ctx, pod, status);
    });
  },

  async verify(ctx): Promise<Facts<"unseal-0">> {
    const pod = `${ctx.input.release}-0`;
    await waitUntilActive(ctx, pod);
    const [status, peerFacts, inventoried, notRouted] = await Promise.all([
      waitForSealStatus(ctx, pod),
      checkPeerIfPossible(ctx),
      resultOf(ctx, "inventory-cutover"),
      waitForServices(ctx, "raft"),
    ]);
    // A migration that starts empty instead of copying the data (reseed) initialises a new cluster, so its
    // cluster id is expected to differ.
    const before = ctx.input.method.makesNewKeys ? undefined : inventoried?.observed.clusterId;
    if (typeof before === "string" && status.clusterId !== before) {
      throw new Refused(
        `the cluster id is ${status.clusterId}, but was ${before} before the migration`,
        "F97",
      );
    }
    return { clusterId: status.clusterId, ...peerFacts, notRouted };
  },
};

async function checkPeerIfPossible(ctx: StepContext): Promise<Facts<"unseal-0">> {
  try {
    return { peers: await checkFirstPeer(ctx) };
  } catch (error) {
    if (tokenProblem(error) === undefined) throw error;
    return { peersUnchecked: true };
  }
}
