import { mutating } from "../../cluster/failpoint.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { subcharts, withChart } from "./helmChart.ts";
import { withHelmLogin } from "./helmLogin.ts";
import { plainRelease } from "../record/helmName.ts";
import {
  deployedOf,
  helmRecord,
  helmRevisions,
  isPending,
  labelFor,
  REVISION_LABEL,
  withStatus,
  type HelmRecord,
  type HelmRevision,
} from "../record/helmRecord.ts";
import { wantsRaft } from "../release.ts";
import { merged } from "../values/mergeValues.ts";
import { hasValuesRecord } from "../values/originalValues.ts";
import { addedServiceValues, serviceLayer } from "../values/serviceValues.ts";
import { readRelease } from "../releaseReader.ts";
import { HelmError, helmVersion, runHelm, upgradeArgs, type HelmTarget } from "./runHelm.ts";
import { secretsPath } from "../../cluster/paths.ts";
import { helm } from "../../config/commands.ts";
import { repeatAfterLoss } from "../../cluster/link/linkWatch.ts";
import { settleRelease } from "./plainHelmRelease.ts";
import { MODE_DEFAULTS } from "../../chart/modes.ts";
import { readState } from "../../run/state/readState.ts";

/**
 * How long a revision that this program started may stay pending before its Helm process is considered dead.
 */
const PENDING_SECONDS = 30;
/**
 * The extra time after Helm's --timeout before a hanging Helm process is stopped. Helm's own timeout only
 * covers hooks.
 */
const GRACE_MS = 60_000;

/**
 * Runs `helm upgrade` with the chart from Helm's release record and the desired values, and labels the new
 * revision as this program's. Helm does not wait for pods, because the server is deliberately sealed or
 * stopped (hazard I8).
 * @throws Refused if Helm fails, or if somebody else's operation is in progress (hazard F54).
 */
export function upgradeRelease(ctx: StepContext): Promise<void> {
  return repeatAfterLoss(
    // Before a repetition, this run's own Helm process has ended, so its pending revision is not waited for.
    (isRepeat) => upgradeOnce(ctx, isRepeat ? 0 : PENDING_SECONDS),
    (error) => error instanceof Refused && error.hazard === "F54",
  );
}

async function upgradeOnce(ctx: StepContext, pendingSeconds: number): Promise<void> {
  const revisions = await endPending(ctx, pendingSeconds);
  const deployed = deployedOf(revisions);
  const newest = revisions.at(-1);
  if (deployed === undefined || newest === undefined) {
    throw new Refused(
      `the Helm release "${plainRelease(ctx.input).name}" is gone: somebody uninstalled it during the migration`,
      "F54",
      ["This command shows what is left of it:", helm(["history", plainRelease(ctx.input).name])],
    );
  }
  const recorded = helmRecord(deployed);
  const lost = lostSubcharts(recorded);
  if (lost !== undefined) throw new Refused(lost, "F54");
  const release = await readRelease(ctx.kube, ctx.input);
  const { values } = release;
  const chart =
    hasValuesRecord(release) && !wantsRaft(release)
      ? await withoutRaftDefaults(ctx, recorded.chart)
      : recorded.chart;
  await ctx.lease.assertHeld();
  const seconds = ctx.input.podTimeoutSeconds;
  const args = [
    // Keep the whole history. Helm's default limit could prune the revision that the user may want to roll
    // back to.
    "--history-max",
    "0",
    "--timeout",
    `${seconds}s`,
    "--labels",
    `${REVISION_LABEL}=${labelFor(newest.revision + 1)}`,
    "--description",
    `openbao-raft-migration: step ${ctx.input.step}`,
  ];
  try {
    const all = [...args, ...(await conflictArgs(newest, seconds * 1000))];
    const upgrade = (folder: string): Promise<string> =>
      withHelmLogin(ctx.kube.config, (login) =>
        runHelm(upgradeArgs(ctx.input, folder, all), values, seconds * 1000 + GRACE_MS, undefined, login),
      );
    await withChart(chart, (folder) =>
      mutating(
        `helm upgrade ${plainRelease(ctx.input).name}`,
        () => upgrade(folder),
        (message) => new HelmError(message, message),
      ),
    );
  } catch (error) {
    if (!(error instanceof HelmError)) throw error;
    // Leave out Helm's own message. It may quote a rendered secret value, and this error goes to the journal
    // and Pulumi's log.
    throw new Refused(`Helm could not upgrade the release: ${error.summary}`, "F54", [
      "Fix the cause, which this command shows:",
      helm(["history", plainRelease(ctx.input).name]),
    ]);
  }
}

/**
 * Restores the official chart's defaults for a return to the old storage. `helm upgrade --reuse-values` records the release's
 * values as the chart's defaults, so after such an upgrade on Raft, removing the migration's values would change nothing.
 */
async function withoutRaftDefaults(
  { journal }: StepContext,
  chart: HelmRecord["chart"],
): Promise<HelmRecord["chart"]> {
  const values = record(chart["values"]);
  if (!wantsRaft({ values })) return chart;
  const services = serviceLayer(addedServiceValues(await readState({ journal })), true);
  return { ...chart, values: merged(merged(values, MODE_DEFAULTS), services) };
}

/**
 * Returns the manifest that an upgrade with these values would apply, from a server-side dry run.
 * @throws HelmError
 */
export async function renderManifest(
  target: HelmTarget,
  chart: HelmRecord["chart"],
  values: object,
  timeoutMs: number,
): Promise<string> {
  const printed = await withChart(chart, (folder) =>
    runHelm(upgradeArgs(target, folder, ["--dry-run=server", "--output", "json"]), values, timeoutMs),
  );
  const { manifest } = record(JSON.parse(printed));
  return typeof manifest === "string" ? manifest : "";
}

/**
 * Explains why the chart cannot be rebuilt from Helm's release record if it has subcharts. Returns undefined
 * if it has none.
 */
export function lostSubcharts(recorded: Pick<HelmRecord, "chart" | "manifest">): string | undefined {
  const lost = subcharts(recorded);
  if (lost.length === 0) return undefined;
  return (
    `the chart has subcharts (${lost.join(", ")}). Helm does not record them, so this program cannot upgrade the release. ` +
    `Nothing is changed. Such a chart needs delivery external`
  );
}

/**
 * Returns --force-conflicts if Helm 4 uses server-side apply for this release. Stopping the server made this
 * program the manager of the StatefulSet's replica count, and Helm would fail on that conflict while the
 * server is down. Helm 3 does not know the flag, and Helm 4 rejects it with client-side apply.
 */
async function conflictArgs(newest: HelmRevision, timeoutMs: number): Promise<string[]> {
  return helmRecord(newest).serverSide && (await knowsServerSideApply(timeoutMs))
    ? ["--force-conflicts"]
    : [];
}

/** Returns true if the Helm on the PATH is version 4 or newer. Helm 3 patches the objects, whatever the record says. */
export async function knowsServerSideApply(timeoutMs: number): Promise<boolean> {
  const [, major] = /^v?(\d+)\./.exec(await helmVersion(timeoutMs)) ?? [];
  return Number(major) >= 4;
}

/**
 * Waits until no Helm operation is pending, and returns the revisions. If this program started a pending
 * revision and its Helm process was killed, the revision is marked as failed, as Helm itself does when it is
 * interrupted. Otherwise Helm would refuse every later upgrade.
 */
export async function endPending(ctx: StepContext, waitSeconds = PENDING_SECONDS): Promise<HelmRevision[]> {
  const readRevisions = () => helmRevisions(ctx.kube, plainRelease(ctx.input));
  const first = await readRevisions();
  if (pendingOf(first) === undefined) return first;
  const limit = Math.min(waitSeconds, ctx.input.podTimeoutSeconds);
  try {
    return await until<HelmRevision[]>("Helm to finish its work on the release", limit, async () => {
      const seen = await readRevisions();
      const pending = pendingOf(seen);
      return pending === undefined
        ? { value: seen }
        : { seen: `revision ${pending.revision} ${pending.status}` };
    });
  } catch {
    // Ignore the failed wait. The code below handles a revision that is still pending.
  }
  const revisions = await readRevisions();
  const pending = pendingOf(revisions);
  if (pending !== undefined) {
    if (!pending.ours) {
      throw new Refused(
        `somebody else is changing the Helm release: revision ${pending.revision} is ${pending.status}, and Helm refuses other upgrades until it ends`,
        "F54",
        settleRelease(ctx.input, pending, deployedOf(revisions)),
      );
    }
    const ended = withStatus(pending, "failed", "openbao-raft-migration: the run that began it was killed");
    await ctx.kube.replace(`${secretsPath(ctx.input.namespace)}/${ended.metadata?.name}`, ended);
  }
  return readRevisions();
}

/** As in Helm, only the newest revision counts. One that a rollback has replaced keeps its pending status for ever. */
function pendingOf(revisions: readonly HelmRevision[]): HelmRevision | undefined {
  return revisions.slice(-1).find(isPending);
}
