import * as pulumi from "@pulumi/pulumi";
import type { ConfigResult } from "../config/readConfig.ts";
import { type KubeReader, kubeReader } from "../cluster/kubeClient.ts";
import { grpcDebugWarning } from "../local/nodeEnvironment.ts";
import { outlastLease } from "./abandonedLease.ts";
import type { Row } from "./checks/check.ts";
import { endsOutage } from "./derived/progress.ts";
import { hasExpired } from "./waivers.ts";
import { withDefaultBackup } from "./derived/defaultBackup.ts";
import { evaluate, type Gate } from "./evaluate.ts";
import { valueOr } from "./read/observed.ts";
import { bindPlan, boundPlanFile, noteRefusal } from "./approval/boundPlan.ts";
import { screenOf } from "./approval/screen.ts";
import { finalStage } from "./approval/finalStage.ts";
import { readableConfig } from "../config/readableConfig.ts";
import { contextOf, located, withLiveAccess } from "./read/liveAccess.ts";
import { readRehearsal, readStackTarget } from "./read/backup/readRehearsal.ts";
import { blocks, formatReport, shortReport, STOPPED, VERBOSE, type GateReport } from "./report.ts";
import { readClusterState, type ClusterAccess } from "./read/clusterState.ts";
import { placeOf, statusOf } from "./status/status.ts";
import { targetLine } from "./status/statusText.ts";
import { readNamespaceUid } from "../access/provenTarget.ts";

/**
 * The result of the preflight gate when nothing blocks the run. The cluster was reachable, so the client is
 * always present.
 */
export interface PassedGate extends Gate {
  readonly kube: KubeReader;
}

/**
 * Reads the cluster, runs the checks, prints the report, and returns only if the run may continue.
 * @param access replaces the cluster of the kubeconfig in tests
 * @throws pulumi.RunError if anything blocks the run. Nothing has been changed in that case.
 */
export async function passGate(result: ConfigResult, access?: ClusterAccess): Promise<PassedGate> {
  const gate = await runGate(result, access);
  const { config, kube, state } = gate;
  const run = { preview: pulumi.runtime.isDryRun(), stack: pulumi.getStack() };
  const status = statusOf(state, config, { stack: run.stack, context: contextOf(config, gate) });
  const report = { ...gate.report, status, place: placeOf(config, status), isUpdate: !run.preview };
  // The `stage` command saves its preview in a file, together with the screen that it shows for approval.
  const needsApprovalScreen = run.preview && boundPlanFile() !== undefined;
  const screen = needsApprovalScreen
    ? await screenOf({ ...gate, report }, readableConfig(result), targetLine(status))
    : undefined;
  // An update reports each fact that has changed since its preview. If a server has stopped answering, nearly
  // every fact has changed, so the update reports only that cause.
  const isBlockedByMissingAnswers = !run.preview && blocks(report) && hasMissingAnswers(report);
  const changesSincePreview = isBlockedByMissingAnswers
    ? []
    : bindPlan({ ...gate, report }, { ...run, ...(screen && { screen }) });
  const verdict = { ...report, config: [...report.config, ...changesSincePreview] };
  if (!run.preview && blocks(verdict)) noteRefusal(shortReport(verdict));
  await assertGate(verdict);
  if (kube === undefined) throw new Error("the gate passed without a cluster; this is a bug");
  // Each step reads the kubeconfig again, and must find the namespace that was approved here.
  const namespaceUid = valueOr(state.namespace, undefined)?.uid ?? config.namespaceUid;
  // The checks tolerate an expired waiver that has done its job, but no step may act on it. A run that is urgent keeps it.
  const isUrgent = config.rollback !== false || endsOutage(state, config);
  const waivers = config.waivers.filter((waiver) => isUrgent || !hasExpired(waiver, state.takenAt));
  return { ...gate, config: { ...config, namespaceUid, waivers }, kube };
}

/** Returns true if the server is unhealthy, or if a check could not read the data that it needs. */
function hasMissingAnswers({ unhealthy, rows }: GateReport): boolean {
  const isUnread = ({ outcome, judgement }: Row): boolean =>
    outcome === "UNKNOWN" && judgement.unread !== undefined;
  return unhealthy !== undefined || rows.some(isUnread);
}

/**
 * Reads the cluster and runs the checks. Problems are returned in the report and not thrown.
 * @param access replaces the cluster of the kubeconfig in tests
 */
export async function runGate(result: ConfigResult, access?: ClusterAccess): Promise<Gate> {
  const asked = readableConfig(result);
  const judge = async (used: ClusterAccess, kube: KubeReader | undefined): Promise<Gate> => {
    const config = await located(asked, used);
    const first = await readClusterState(config, used);
    // A Lease cannot expire while the clock is fixed.
    const hasWaited =
      used.kube && used.now === undefined && (await outlastLease(used.kube, config.namespace, first));
    const state = hasWaited === true ? await readClusterState(config, used) : first;
    const gate = evaluate(result, withDefaultBackup(config, state), state, undefined, finalStage(config));
    return { ...gate, ...(kube && { kube }) };
  };
  if (access !== undefined) return judge(access, access.kube);
  let lastTarget: ReturnType<typeof readStackTarget> | undefined;
  const stackTarget: typeof readStackTarget = () => (lastTarget ??= readStackTarget());
  const ofStack = { rehearsal: () => readRehearsal(asked.rehearsal), stackTarget };
  // The client that the preflight gate reads with is closed when the gate ends, so the program gets a new
  // client.
  return withLiveAccess(
    asked,
    (live) => judge({ ...live, ...ofStack }, live.kube && kubeReader(live.kube.config)),
    // A stack that has recorded no namespace belongs to the one in which it first runs.
    (kube) =>
      stackTarget().then(
        (target) => target?.namespaceUid ?? readNamespaceUid(kube, asked.namespace),
        () => undefined,
      ),
  );
}

/**
 * Prints the report in `pulumi preview` and `pulumi up`.
 * @throws pulumi.RunError if anything blocks the run.
 */
export async function assertGate(report: GateReport): Promise<void> {
  const warning = grpcDebugWarning();
  if (warning !== undefined) await pulumi.log.warn(warning);
  const text = formatReport(report, process.env[VERBOSE] === "1");
  if (!blocks(report)) {
    await pulumi.log.info(text);
    return;
  }
  await pulumi.log.error(text);
  throw new pulumi.RunError(STOPPED);
}
