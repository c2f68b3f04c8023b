// Before: step resume has made the migration permanent.
// After: the step has printed what could still cause the loss of the store, and has recorded the versions and what an upgrade
// of OpenBao would take away. What it cannot read does not fail a completed migration.
import { textAt } from "../../cluster/fields.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import { lastVerifiedSnapshot } from "../../run/provedSnapshot.ts";
import {
  verifiedByAct,
  type Facts,
  type Observation,
  type Step,
  type StepContext,
  type Obstacle,
} from "../../run/step.ts";
import { docsPath, kubectl } from "../../config/commands.ts";
import { remedyLines } from "../../config/remedy.ts";
import { readUpgradeRecord } from "../upgradeRecord.ts";
import { retainVolume } from "../../cluster/claimUse.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    /**
     * Only earlier releases wrote `removedJobs`, and `obstacles`, a list of the known obstacles to an upgrade to OpenBao 2.7.
     */
    ending: {
      file: "ending";
      facts: {
        removedJobs: number;
        obstacles: readonly string[];
        lines: readonly string[];
        version: string;
        chart: string;
        storeUse: StoreUse;
      };
    };
  }
}

export const ending: Step<"ending", [], Facts<"ending">> = {
  id: "ending",
  reads: [],

  async observe(ctx): Promise<Observation<"ending">> {
    const done = await resultOf(ctx, "ending");
    if (done !== undefined) return { state: "done", observed: done.observed };
    if ((await resultOf(ctx, "resume")) !== undefined) return { state: "todo", observed: {} };
    return {
      state: "refuse",
      hazard: "F72",
      why: "step resume is not done, so the migration is not complete",
    };
  },

  async act(ctx): Promise<Facts<"ending">> {
    const migration = await readState(ctx);
    const lines =
      lastVerifiedSnapshot(migration) === undefined
        ? [
            `Warning: no snapshot of the new Raft store has been taken and verified. ${docsPath("backups.md")} describes how to take one`,
          ]
        : [];
    const advice = await volumeWarnings(ctx);
    for (const line of lines) ctx.log(line);
    for (const { why, remedy } of advice) ctx.log(why, remedy);
    // Plain `pulumi up` prints these lines in its summary. In a terminal, the step's log has disappeared by then.
    const adviceLines = advice.flatMap(({ why, remedy = [] }) => [why, ...remedyLines(remedy, ctx.place)]);
    return { lines: [...lines, ...adviceLines], ...(await readUpgradeRecord(ctx)) };
  },

  verify: verifiedByAct,
};

async function volumeWarnings({ kube, input }: StepContext): Promise<Obstacle[]> {
  const checkClaim = async (claim: string): Promise<string[]> => {
    const object = await kube.find(`/api/v1/namespaces/${input.namespace}/persistentvolumeclaims/${claim}`);
    const name = textAt(object, "spec", "volumeName");
    const volume = name && (await kube.find(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`));
    return name && textAt(volume, "spec", "persistentVolumeReclaimPolicy") === "Delete" ? [name] : [];
  };
  const claims = Array.from({ length: input.replicas }, (_, ordinal) =>
    ["data", "audit"].map((template) => `${template}-${input.release}-${ordinal}`),
  ).flat();
  try {
    const volumes = (await Promise.all(claims.map(checkClaim))).flat();
    const why =
      "Warning: a volume with reclaim policy Delete is deleted with its claim or namespace. To keep OpenBao's:";
    return volumes.length === 0 ? [] : [{ why, remedy: volumes.map((name) => retainVolume(name)) }];
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    return [
      {
        why: `The volumes' reclaim policy could not be read (${error.message}).`,
        remedy: ["Check that it is Retain:", kubectl(["get", "pv"], "cluster")],
      },
    ];
  }
}
