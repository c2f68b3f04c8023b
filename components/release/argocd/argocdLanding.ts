// Argo CD compares the live objects with what Git renders. So its verdict shows whether Git has the values
// that are running, without reading any file.
import { Refused, type Obstacle, type StepContext } from "../../run/step.ts";
import type { OverrideLanding } from "../landing.ts";
import { applicationError } from "./applicationProblems.ts";
import { refreshParents } from "./applicationRequests.ts";
import { blockSyncs } from "./blockSyncs.ts";
import { compareWithGit } from "./comparison.ts";
import { describeApplication } from "./argoApplications.ts";
import { overrideValues, readApplication } from "./pinnedRelease.ts";
import { serverApplication } from "./serverApplication.ts";
import { unsyncedObjects } from "./serverObjects.ts";
import { valuesSource } from "./valuesSource.ts";
import { amount } from "../../text/text.ts";
import { liveRelease, noServer } from "../liveRelease.ts";
import { wantedReplicas, wantsRaft, type DesiredValues } from "../release.ts";
import { hasMigrationValues } from "../values/originalValues.ts";
import { whyPauseIsBroken } from "./brokenPause.ts";
import { NotMerged } from "../../run/awaitedMerge.ts";
import { docsPath } from "../../config/commands.ts";
import { UNLESS_SHARED } from "../deliveryAdvice.ts";
import { askForPins } from "../oldServer/askForPins.ts";
import { readLiveServer } from "../oldServer/liveServer.ts";
import { readState } from "../../run/state/readState.ts";

const NEW_DEFAULTS =
  "If the diff selects another storage, or OpenBao 2.7 or later, do not sync yet. A newer chart has these defaults, and the server would not open its files.";

export const argocdLanding: OverrideLanding = {
  source: async (kube, name) => valuesSource(await serverApplication(kube, name)),

  async read(kube, name) {
    const source = await argocdLanding.source(kube, name);
    return source.overrideFor(await overrideValues(kube, name));
  },

  async whyGitIsOutdated(ctx) {
    const difference = await differenceFromGit(ctx);
    if (difference === undefined) return refuseOldValues(ctx);
    if (!difference.isCompared) return `the automatic sync stays off, because ${difference.text}`;
    // Only after the user was asked for the merge can the difference have another cause.
    const wasAsked = (await readState(ctx)).step("resume").refusals.length > 0;
    const detail = `. ${difference.text}. If you have merged the values already, see ${docsPath("delivery.md#if-the-stage-still-waits")}`;
    throw new NotMerged(
      `Argo CD stays paused until it finds the new values in Git. Do not press Sync${wasAsked ? detail : ""}`,
    );
  },

  async whyGitIsNotStandalone(ctx) {
    const difference = await differenceFromGit(ctx);
    if (difference === undefined) return whySyncedValuesFail(ctx);
    const ifChartHasChanged = ctx.input.method.keepsStore
      ? []
      : [NEW_DEFAULTS, ...(await askForPins(ctx, true))];
    return {
      why: `${difference.text}, so Git may select Raft or another chart`,
      remedy: [
        `Open the diff in Argo CD. If it switches the server to Raft, revert that commit. ${UNLESS_SHARED}`,
        ...ifChartHasChanged,
        "Once the diff keeps the server's storage and version, terminate the operation that blocks syncs, and sync the Application.",
      ],
    };
  },
};

/** Examines what Git has rendered, once Argo CD reports the server's objects as Synced after a rollback. */
async function whySyncedValuesFail(ctx: StepContext): Promise<Obstacle | undefined> {
  const { kube, input } = ctx;
  if (hasMigrationValues(await runningValues(ctx), input.method))
    return {
      why: "Git selects Raft, and somebody has synced it. The server would not survive a restart",
      remedy: `Revert that commit, and sync the Application. ${UNLESS_SHARED}`,
    };
  const fault = input.method.keepsStore ? undefined : (await readLiveServer(kube, input)).fault;
  if (fault === undefined) return undefined;
  return {
    why: `somebody has synced the Application, and now ${fault}. DO NOT RESTART the server`,
    remedy: [...(await askForPins(ctx, true)), "Commit that, and sync the Application."],
  };
}

/**
 * Synced proves nothing if somebody has synced a revision without the migration's values.
 * @throws Refused if the live objects lack those values (F53)
 */
async function refuseOldValues(ctx: StepContext): Promise<undefined> {
  const running = await runningValues(ctx);
  if (wantsRaft(running) && wantedReplicas(running) === ctx.input.replicas) return undefined;
  const broken = await whyPauseIsBroken(ctx.kube, ctx.input);
  throw new Refused(
    broken?.why ?? `Git and the live objects do not select Raft with ${amount(ctx.input.replicas, "node")}`,
    "F53",
    broken?.remedy ?? "Merge the values of this stage. Sync the Application only once Git has them.",
  );
}

async function runningValues({ kube, input }: StepContext): Promise<DesiredValues> {
  return (await liveRelease(kube, input)) ?? noServer(input);
}

/** Describes how the server's objects differ from the newest revision of the Application and its sources. */
async function differenceFromGit(
  ctx: StepContext,
): Promise<{ readonly text: string; readonly isCompared: boolean } | undefined> {
  await blockSyncs(ctx);
  const paused = await readApplication(ctx.kube, ctx.input);
  await refreshParents(ctx, paused);
  const application = await compareWithGit(ctx, paused);
  const name = describeApplication(application);
  const error = applicationError(application);
  if (error !== undefined)
    return { text: `${name} cannot be compared with Git (${error})`, isCompared: false };
  const unsynced = unsyncedObjects(application, ctx.input);
  return unsynced.length === 0
    ? undefined
    : { text: `${name} does not report ${unsynced.join(", ")} as Synced with Git`, isCompared: true };
}
