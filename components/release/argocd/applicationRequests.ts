// Asks Argo CD's application controller to refresh or sync an Application, and waits for the result.
import { randomUUID } from "node:crypto";
import { kubectl } from "../../config/commands.ts";
import { at, listAt, nameOf, textAt } from "../../cluster/fields.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { adviseOnTimeout, until } from "../../run/until.ts";
import {
  allApplications,
  applicationPath,
  childEntry,
  describeApplication,
  findParent,
} from "./argoApplications.ts";
import { isEntryFor } from "./serverObjects.ts";
import { isSyncing, startPatch } from "./syncBlock.ts";
import { operationId, ownOperation, type Sync } from "./syncOperation.ts";
import { withoutLeaseCheck } from "../../access/uncheckedWriter.ts";

const REFRESH = "argocd.argoproj.io/refresh";
const IS_CONTROLLER_RUNNING = "Check that Argo CD's application controller and repo server are running.";

/** A kubectl command for the Application. The full resource name is needed, because other APIs have Applications too. */
function kubectlFor(application: KubeObject, verb: string, ...args: readonly string[]) {
  const namespace = application.metadata?.namespace ?? "";
  return kubectl([verb, "applications.argoproj.io", nameOf(application), ...args], { namespace });
}

/** Has Argo CD compare the live objects with the newest revision of the Application's spec, and returns the result. */
export async function refreshApplication(ctx: StepContext, application: KubeObject): Promise<KubeObject> {
  const path = applicationPath(application);
  await ctx.kube.mergePatch(path, { metadata: { annotations: { [REFRESH]: "normal" } } });
  return until<KubeObject>(
    `${describeApplication(application)} to be refreshed`,
    ctx.input.podTimeoutSeconds,
    async () => {
      const seen = await ctx.kube.get<KubeObject>(path);
      const isPending = seen.metadata?.annotations?.[REFRESH] !== undefined;
      return isPending ? { seen: "Argo CD has not refreshed the Application yet" } : { value: seen };
    },
  ).catch(adviseOnTimeout(IS_CONTROLLER_RUNNING));
}

/**
 * Has the Applications above this one read Git, from the top down, and waits until each has applied the next. An
 * Application's own refresh does not show a merge that changes its manifest, such as its inline Helm values. A parent
 * that cannot be refreshed, or whose sync does not end in time, is left to Argo CD's polling.
 * @param others the Applications that may be a parent. An Application can be its own, so none is visited twice.
 */
export async function refreshParents(
  ctx: StepContext,
  child: KubeObject,
  others?: readonly KubeObject[],
): Promise<void> {
  const all = others ?? (await allApplications(ctx.kube));
  const parent = findParent(all, child);
  if (parent === undefined) return;
  await refreshParents(ctx, parent, all.toSpliced(all.indexOf(parent), 1));
  try {
    await refreshApplication(ctx, parent);
    // Argo CD requests the automatic sync before it ends the refresh.
    await until(`${describeApplication(parent)} to sync`, ctx.input.podTimeoutSeconds, async () => {
      const seen = await ctx.kube.get<KubeObject>(applicationPath(parent));
      const isApplied = textAt(childEntry(seen, child), "status") === "Synced";
      return isApplied || !isSyncing(seen) ? { value: true } : { seen: progressOf(seen) };
    });
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    ctx.log(error.message);
  }
}

/** Waits until no sync is requested or running, and returns the Application. */
export function waitForRunningSync(ctx: StepContext, application: KubeObject): Promise<KubeObject> {
  return until<KubeObject>(
    `${describeApplication(application)} to end its sync`,
    ctx.input.podTimeoutSeconds,
    async () => {
      const seen = await ctx.kube.get<KubeObject>(applicationPath(application));
      return isSyncing(seen) ? { seen: progressOf(seen) } : { value: seen };
    },
  ).catch(adviseOnTimeout(`${IS_CONTROLLER_RUNNING} If the sync is stuck, terminate it in Argo CD.`));
}

/**
 * Requests a sync, and waits until it has succeeded. A sync that an earlier run left is awaited first.
 * @throws Refused if the sync fails (F54); KubeError with reason Timeout
 */
export async function runSync(ctx: StepContext, application: KubeObject, sync: Sync): Promise<void> {
  const id = randomUUID();
  const name = describeApplication(application);
  await patchWhenIdle(ctx, application, (idle) => startPatch(idle, ownOperation(sync, id)));
  const ended = await until<KubeObject>(`${name} to sync`, ctx.input.podTimeoutSeconds, async () => {
    const seen = await ctx.kube.get<KubeObject>(applicationPath(application));
    const isRunning = operationId(at(seen, "operation")) === id;
    return isRunning ? { seen: progressOf(seen) } : { value: seen };
  }).catch(async (error: unknown) => {
    await withdrawSync(ctx, application, id);
    return adviseOnTimeout(`${IS_CONTROLLER_RUNNING} A sync window must allow manual syncs.`)(error);
  });
  const state = at(ended, "status", "operationState");
  // An automatic sync may replace the result of a dry run, which is made before the pause.
  const isReplaced = operationId(at(state, "operation")) !== id;
  if (isReplaced && sync.dryRun) return;
  const why = isReplaced ? "another operation has replaced this program's sync" : failureOf(state, sync);
  if (why === undefined) return;
  throw new Refused(
    `${sync.dryRun ? "a dry run of the sync" : "the sync"} of ${name} failed: ${why}`,
    "F54",
    ["Remove the cause. The Application's status may say more:", kubectlFor(application, "describe")],
  );
}

/** Returns a merge patch for the Application as it was just read, or undefined if there is nothing to change. */
type PatchFor = (seen: KubeObject) => object | undefined;

/** Waits until no sync is running, and patches the Application. */
export function patchWhenIdle(ctx: StepContext, application: KubeObject, patchFor: PatchFor): Promise<void> {
  return patchLatest(ctx, application, () => waitForRunningSync(ctx, application), patchFor);
}

/** The resourceVersion ensures that the patch does not overwrite a sync that somebody has just requested. */
async function patchLatest(
  ctx: StepContext,
  application: KubeObject,
  read: () => Promise<KubeObject>,
  patchFor: PatchFor,
): Promise<void> {
  const what = `${describeApplication(application)} to accept a change`;
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    const seen = await read();
    const [patch, resourceVersion] = [patchFor(seen), seen.metadata?.resourceVersion];
    if (patch === undefined) return { value: true };
    try {
      await ctx.kube.mergePatch(applicationPath(application), { metadata: { resourceVersion }, ...patch });
      return { value: true };
    } catch (error) {
      if (error instanceof KubeError && error.status === 409)
        return { seen: "the Application keeps changing" };
      throw error;
    }
  });
}

/** Asks Argo CD to end the running sync, if there is one, as its button Terminate does. */
export async function terminateSync(ctx: StepContext, application: KubeObject): Promise<void> {
  const path = applicationPath(application);
  await patchLatest(
    ctx,
    application,
    () => ctx.kube.get<KubeObject>(path),
    (seen) =>
      isSyncing(seen) && textAt(seen, "status", "operationState", "phase") === "Running"
        ? { status: { operationState: { phase: "Terminating" } } }
        : undefined,
  );
}

/** Removes this program's unfinished sync, so that Argo CD does not apply it at a time when no run expects it. */
async function withdrawSync(ctx: StepContext, application: KubeObject, id: string): Promise<void> {
  const kube = withoutLeaseCheck(ctx.kube);
  const path = applicationPath(application);
  const seen = await kube.get<KubeObject>(path);
  if (operationId(at(seen, "operation")) === id)
    await kube.mergePatch(path, { operation: null, status: { operationState: null } });
}

function progressOf(application: KubeObject): string {
  const state = at(application, "status", "operationState");
  return clean(textAt(state, "message") ?? textAt(state, "phase") ?? "a sync is requested", 300);
}

/** Returns undefined if the sync has succeeded. Argo CD also reports success if it has skipped every object. */
function failureOf(state: unknown, { resources }: Sync): string | undefined {
  const results = listAt(state, "syncResult", "resources");
  if (textAt(state, "phase") === "Succeeded") {
    const set = resources.find(({ kind }) => kind === "StatefulSet");
    if (set === undefined || results.some((one) => isEntryFor(one, set))) return undefined;
    return `Argo CD reports success, but has not applied StatefulSet ${set.name}`;
  }
  const message = textAt(state, "message") ?? "";
  const objects = results
    .filter((one) => textAt(one, "status") === "SyncFailed")
    .map((one) => `${textAt(one, "kind")} ${textAt(one, "name")}: ${textAt(one, "message")}`);
  // kubectl quotes the whole rejected patch, which may contain the server's config.
  const reasons = (objects.length > 0 ? objects : [message]).map((text) =>
    text.replace(/(?<=error when applying patch):[^]*?(?:\nfor: "[^"]*"|$)/, ""),
  );
  return clean(reasons.slice(0, 3).join("; "), 900);
}
