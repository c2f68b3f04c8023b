// Chooses how Argo CD compares the live objects with Git.
//
// With server-side apply, Argo CD before 3.6 predicts the result of a sync from its own copy of Kubernetes' types. If
// those are older than the cluster, as with Argo CD 3.1 on Kubernetes 1.34, a StatefulSet stays OutOfSync after every
// sync. This program then asks Argo CD for a server-side diff, in which the API server makes the prediction.
import { isDeepStrictEqual } from "node:util";
import { at, listAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { StepContext } from "../../run/step.ts";
import { refreshApplication, waitForRunningSync } from "./applicationRequests.ts";
import { applicationPath, applicationSetOf, type Server } from "./argoApplications.ts";
import {
  COMPARE_OPTIONS,
  diffPatch,
  usersCompareOptions,
  usesServerSideApply,
  type ServerSideDiff,
} from "./compareOptions.ts";
import { hasSeveralSources } from "./serverApplication.ts";
import { unsyncedObjects } from "./serverObjects.ts";

export const PERMANENT_DIFF_ADVICE = `If a difference remains after a sync, give the Application the annotation ${COMPARE_OPTIONS}: ServerSideDiff=true, or add the field to its ignoreDifferences.`;

/** Has Argo CD compare the live objects with the newest revision, and returns the Application with the result. */
export async function compareWithGit(ctx: StepContext, application: KubeObject): Promise<KubeObject> {
  const idle = await waitForRunningSync(ctx, application);
  const seen = await refreshApplication(ctx, await setServerSideDiff(ctx, idle, "as the user has it"));
  if (!needsServerSideDiff(seen, ctx.input)) return seen;
  const annotated = await setServerSideDiff(ctx, seen, true);
  return refreshApplication(ctx, annotated).finally(() =>
    setServerSideDiff(ctx, annotated, "as the user has it"),
  );
}

/**
 * Switches the server-side diff off until the next comparison with Git. Before each sync, that diff sends all objects
 * of the Application through the admission webhooks, also those that the sync does not select. One webhook that needs
 * OpenBao would then fail the sync that is to end the outage.
 */
export function avoidWebhooks(ctx: StepContext, application: KubeObject): Promise<KubeObject> {
  return setServerSideDiff(ctx, application, false);
}

/** @param application as it was just read */
export async function setServerSideDiff(
  { kube }: StepContext,
  application: KubeObject,
  wanted: ServerSideDiff,
): Promise<KubeObject> {
  const patch = diffPatch(application, wanted);
  return patch === undefined ? application : kube.mergePatch(applicationPath(application), patch);
}

/**
 * Names the server's objects that have changes which nobody has synced, as far as a preview can tell. It leaves the
 * StatefulSet to step pause if Argo CD has already synced the revision that it compares.
 */
export function pendingObjects(application: KubeObject, server: Server): string[] {
  const [source, revision] = hasSeveralSources(application)
    ? ["sources", "revisions"]
    : ["source", "revision"];
  const [compared, last] = [
    at(application, "status", "sync"),
    listAt(application, "status", "history").at(-1),
  ];
  const isDeployed =
    last !== undefined &&
    isDeepStrictEqual(at(last, revision), at(compared, revision)) &&
    isDeepStrictEqual(at(last, source), at(compared, "comparedTo", source));
  return isDeployed && needsServerSideDiff(application, server)
    ? []
    : unsyncedObjects(application, server, true);
}

/** An ApplicationSet would remove the annotation at once, and the user's own compare options are left alone. */
function needsServerSideDiff(application: KubeObject, server: Server): boolean {
  return (
    isDeepStrictEqual(unsyncedObjects(application, server, true), [`StatefulSet ${server.release}`]) &&
    usesServerSideApply(application) &&
    usersCompareOptions(application) === "" &&
    applicationSetOf(application) === undefined
  );
}
