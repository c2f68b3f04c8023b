import type { Chart } from "./chartFolder.ts";
import { valuesDigest, type Values } from "./composeValues.ts";
import { findCondition, removeCondition, setCondition, summarize } from "./conditions.ts";
import {
  type Condition,
  actionTimeoutMs,
  activeRemediation,
  helmReleaseApi,
  releaseName,
  releaseNamespace,
  type HelmRelease,
  type HelmReleaseStatus,
  type Snapshot,
  takeRequest,
} from "./helmRelease.ts";
import {
  decideAction,
  kindOf,
  releaseState,
  retriesExceeded,
  rollbackTargetOf,
  truncateHistory,
  type Action,
  type ReleaseState,
} from "./decideAction.ts";
import { detectDrift } from "./detectDrift.ts";
import { ReleaseStorage, snapshotOf, type StoredRelease } from "./releaseStorage.ts";
import { helmArguments, type Helm } from "./runHelm.ts";
import type { ClusterAccess } from "./clusterAccess.ts";

export interface Tools {
  cluster: ClusterAccess;
  helm: Helm;
  chartsDir: string;
}

/**
 * The result of a reconcile pass: nothing is left to do (`settled`), the pass must be repeated (`retry`), or
 * the controller gives up until the HelmRelease changes (`stalled`).
 */
export type Outcome = "settled" | "retry" | "stalled";

/**
 * One reconcile pass over a Helm release. It repeatedly determines the release's state and runs the next
 * action, until nothing is left to do or a remediation has run.
 */
export class Pass {
  private readonly storage: ReleaseStorage;
  private written: HelmReleaseStatus;
  private readonly tools: Tools;
  private readonly release: HelmRelease;
  private readonly status: HelmReleaseStatus;
  private readonly chart: Chart;
  private readonly values: Values;

  constructor(tools: Tools, release: HelmRelease, status: HelmReleaseStatus, chart: Chart, values: Values) {
    this.tools = tools;
    this.release = release;
    this.status = status;
    this.chart = chart;
    this.values = values;
    this.storage = new ReleaseStorage(tools.cluster.core, releaseNamespace(release), releaseName(release));
    this.written = release.status ?? {};
  }

  async run(): Promise<Outcome> {
    const { status } = this;
    const { spec } = this.release;
    const done = new Set<string>();
    for (;;) {
      const revisions = await this.storage.revisions();
      const state = await this.determineState(revisions);
      const forced = takeRequest(this.release, status, "force");
      if (state === "failed") status.history = truncateHistory(status.history ?? []);
      const target = rollbackTargetOf(status.history ?? []);
      const stored =
        target && revisions.some(({ version }) => version === target.version) ? target : undefined;
      const decision = decideAction(state, spec, status, forced, stored);
      if (decision.kind === "stalled") return this.stall(decision.reason, decision.message);
      if (decision.kind === "done") {
        if (state === "inSync") this.restoreAfterSync();
        removeCondition(status, "Reconciling");
        summarize(status, this.generation);
        return "settled";
      }
      const kind = kindOf[decision.action];
      if (done.has(kind)) return this.retryLater();
      if (state === "unmanaged") status.history = [];
      await this.announce(decision.action);
      if (!(await this.act(decision.action, revisions, stored))) return this.retryLater();
      if (kind === "remediate") {
        const remediation = activeRemediation(spec, status);
        if (!remediation?.exhausted || remediation.strategy === "uninstall") return this.retryLater();
        return this.stall("RetriesExceeded", retriesExceeded(spec, status));
      }
      done.add(kind);
      await this.write();
    }
  }

  /**
   * Uninstalls the release of a HelmRelease that was deleted or whose target changed. If Helm fails, records
   * the reason in the status and returns false.
   */
  async uninstallInstalled(): Promise<boolean> {
    const result = await this.helm("uninstall");
    if (result.ok) return true;
    const message = `Helm uninstall failed for release ${this.label(this.latest)}: ${result.error}`;
    this.set("Released", "False", "UninstallFailed", message);
    this.set("Ready", "False", "UninstallFailed", message);
    return false;
  }

  private get generation(): number {
    return this.release.metadata.generation;
  }

  private get latest(): Snapshot | undefined {
    return this.status.history?.[0];
  }

  private async determineState(revisions: StoredRelease[]): Promise<ReleaseState> {
    const [stored] = revisions;
    const desired = {
      chartName: this.chart.name,
      chartVersion: this.chart.version,
      configDigest: valuesDigest(this.values),
    };
    const state = releaseState(stored && snapshotOf(stored), this.latest, desired);
    const { mode = "disabled" } = this.release.spec.driftDetection ?? {};
    if (state !== "inSync" || mode === "disabled" || !stored) return state;
    return (await this.drift(stored, false)).length > 0 ? "drifted" : "inSync";
  }

  private drift(stored: StoredRelease, correct: boolean): Promise<string[]> {
    const ignore = this.release.spec.driftDetection?.ignore ?? [];
    return detectDrift(
      this.tools.cluster.objects,
      stored.manifest,
      releaseNamespace(this.release),
      ignore,
      correct,
    );
  }

  /**
   * Runs one action. Returns false if the action failed without storing a revision, because the release's
   * state would then not show the failure.
   */
  private async act(
    action: Action,
    revisions: StoredRelease[],
    target: Snapshot | undefined,
  ): Promise<boolean> {
    const [stored] = revisions;
    switch (action) {
      case "install":
      case "upgrade":
        return this.makeRelease(action, stored?.version ?? 0);
      case "rollback":
      case "uninstall":
        return this.remediate(action, stored?.version ?? 0, target);
      case "unlock": {
        const previousStatus = stored?.info.status;
        if (stored) await this.storage.unlock(stored.version);
        const name = stored && this.label(snapshotOf(stored));
        this.set(
          "Released",
          "False",
          "PendingRelease",
          `Unlocked Helm release ${name} in ${previousStatus} state`,
        );
        summarize(this.status, this.generation);
        return true;
      }
      case "correctDrift":
        if (stored) await this.drift(stored, true);
        return true;
    }
  }

  private async makeRelease(action: "install" | "upgrade", before: number): Promise<boolean> {
    const { status, chart } = this;
    status.lastAttemptedReleaseAction = action;
    if (action === "install") status.history = [];
    removeCondition(status, "Remediated");
    const started = Date.now();
    const result = await this.helm(action);
    status.lastAttemptedReleaseActionDuration = `${Date.now() - started}ms`;
    const hasNewRevision = await this.record(action, before);
    if (result.ok) await this.markOwner();
    const reason = action === "install" ? "Install" : "Upgrade";
    if (result.ok) {
      const message = `Helm ${action} succeeded for release ${this.label(this.latest)}`;
      this.set("Released", "True", `${reason}Succeeded`, message);
    } else {
      const where = `${releaseNamespace(this.release)}/${releaseName(this.release)} with chart ${chart.name}@${chart.version}`;
      this.set(
        "Released",
        "False",
        `${reason}Failed`,
        `Helm ${action} failed for release ${where}: ${result.error}`,
      );
      status.failures = (status.failures ?? 0) + 1;
      // Count the failure only if Helm stored a revision, because only then is there something to remediate.
      const counter = action === "install" ? "installFailures" : "upgradeFailures";
      if (hasNewRevision) status[counter] = (status[counter] ?? 0) + 1;
    }
    summarize(status, this.generation);
    return result.ok || hasNewRevision;
  }

  /**
   * Labels the release's StatefulSets with the name and namespace of the HelmRelease. Flux adds these labels
   * to every object of the release with a post-renderer.
   */
  private async markOwner(): Promise<void> {
    const { namespace, name } = this.release.metadata;
    const labels = {
      [`${helmReleaseApi.group}/name`]: name,
      [`${helmReleaseApi.group}/namespace`]: namespace,
    };
    await this.tools.cluster.labelStatefulSets(
      releaseNamespace(this.release),
      releaseName(this.release),
      labels,
    );
  }

  private async remediate(
    action: "rollback" | "uninstall",
    before: number,
    target: Snapshot | undefined,
  ): Promise<boolean> {
    const latest = this.latest;
    const result = await this.helm(action, target?.version);
    const hasNewRevision = await this.record(action, before, target?.configDigest);
    const done = action === "rollback" ? "RollbackSucceeded" : "UninstallSucceeded";
    const failed = action === "rollback" ? "RollbackFailed" : "UninstallFailed";
    const what =
      action === "rollback"
        ? `Helm rollback to previous release ${this.label(target)}`
        : `Helm uninstall remediation for release ${this.label(latest)}`;
    if (result.ok) this.set("Remediated", "True", done, `${what} succeeded`);
    else this.set("Remediated", "False", failed, `${what} failed: ${result.error}`);
    if (!result.ok) this.status.failures = (this.status.failures ?? 0) + 1;
    summarize(this.status, this.generation);
    return result.ok || hasNewRevision;
  }

  private helm(action: "install" | "upgrade" | "rollback" | "uninstall", rollbackTo?: number) {
    const { spec } = this.release;
    const argv = helmArguments(action, this.release, this.chart.dir, rollbackTo);
    const stdin = action === "install" || action === "upgrade" ? `${JSON.stringify(this.values)}\n` : "";
    return this.tools.helm.run(argv, stdin, actionTimeoutMs(spec, spec[action]));
  }

  /**
   * Updates `status.history` from Helm's storage. Returns true if Helm stored a revision newer than `before`.
   */
  private async record(action: string, before: number, digest = valuesDigest(this.values)): Promise<boolean> {
    const known = new Map((this.status.history ?? []).map((snapshot) => [snapshot.version, snapshot]));
    const revisions = await this.storage.revisions();
    this.status.history = revisions.flatMap((stored) => {
      if (stored.version > before) return [snapshotOf(stored, action, digest)];
      const old = known.get(stored.version);
      return old ? [snapshotOf(stored, old.action, old.configDigest)] : [];
    });
    return revisions.some(({ version }) => version > before);
  }

  /**
   * Updates the conditions of a release that is in sync. If the release was rolled back and the HelmRelease
   * now matches it again, it is reported as successful.
   * After an upgrade that failed before Helm stored a revision, Ready stays False until the next upgrade,
   * even though the release is in sync. Flux 2.7 and older (helm-controller before 1.5) behave the same way.
   */
  private restoreAfterSync(): void {
    const { status } = this;
    status.history = truncateHistory(status.history ?? []);
    removeCondition(status, "Stalled");
    if (findCondition(status, "Remediated")?.status !== "True") return;
    removeCondition(status, "Remediated");
    const message = `Helm upgrade succeeded for release ${this.label(this.latest)}`;
    this.set("Released", "True", "UpgradeSucceeded", message);
  }

  private async announce(action: Action): Promise<void> {
    const { spec } = this.release;
    const own = action === "unlock" || action === "correctDrift" ? undefined : spec[action];
    const message = `Running '${action}' action with timeout of ${actionTimeoutMs(spec, own) / 1000}s`;
    removeCondition(this.status, "Stalled");
    this.set("Reconciling", "True", "Progressing", message);
    if (kindOf[action] === "release") this.set("Ready", "Unknown", "Progressing", message);
    await this.write();
    console.error(`${this.release.metadata.namespace}/${this.release.metadata.name}: ${message}`);
  }

  private retryLater(): Outcome {
    const message = findCondition(this.status, "Ready")?.message ?? "retrying";
    this.set("Reconciling", "True", "ProgressingWithRetry", message);
    return "retry";
  }

  private stall(reason: string, message: string): Outcome {
    removeCondition(this.status, "Reconciling");
    this.set("Stalled", "True", reason, message);
    return "stalled";
  }

  private async write(): Promise<void> {
    await this.tools.cluster.writeStatus(this.release, this.written, this.status);
    this.written = structuredClone(this.status);
  }

  private set(type: string, status: Condition["status"], reason: string, message: string): void {
    setCondition(this.status, this.generation, { type, status, reason, message });
  }

  private label(snapshot: Snapshot | undefined): string {
    if (!snapshot) return `${releaseNamespace(this.release)}/${releaseName(this.release)}`;
    const { namespace, name, version, chartName, chartVersion } = snapshot;
    return `${namespace}/${name}.v${version} with chart ${chartName}@${chartVersion}`;
  }
}
