import {
  currentEntries,
  readJournal,
  isEntryOf,
  type JournalEntry,
} from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { PulumiRun } from "../pulumi/pulumiStack.ts";
import type { Claim } from "./claim.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { SourceVariant } from "../source/platformFiles.ts";
import { helmReleasePath } from "../source/sourceServer.ts";
import { LANDED_BRANCH, RAFT_POLICY } from "./landedClaims.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { KUSTOMIZATIONS, SOURCE } from "../objects/gitOps.ts";
import { OWNER, PARENT } from "../flux/objects.ts";
import { driftClaims, readDrift } from "./driftClaims.ts";
import { hasBranch, MAIN, serverModeOnMain, squashMerge } from "../flux/reviewedRepository.ts";

const STATEFUL_SET = `/apis/apps/v1/namespaces/${SOURCE_NAMESPACE}/statefulsets/openbao`;
const PODS = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`;
const SETTLED_SECONDS = 180;

type FluxObject = KubeObject & {
  spec?: { suspend?: boolean };
  status?: {
    observedGeneration?: number;
    lastAppliedRevision?: string;
    lastHandledReconcileAt?: string;
    artifact?: { revision?: string };
    history?: { lastReconciled?: string }[];
    conditions?: { type: string; status: string; message?: string }[];
  };
};

/**
 * What the rehearsal observed when it merged the Git branch with the new Helm values. The merge happens
 * between the first and the second `pulumi up` of stage land.
 */
interface Review {
  readonly modeBefore: string;
  readonly waitingExitCode: number;
  readonly waitingMessage: string;
  readonly paused: boolean;
  readonly parentRan: ParentRan;
  readonly pods: readonly string[];
  /** Uid of the NetworkPolicy openbao-raft. */
  readonly policy: string;
  readonly merged: string;
}

type ParentRan = Pick<Claim, "holds" | "seen">;

/**
 * Checks that the parent Kustomization last reconciled after the migration suspended its child, the
 * Kustomization that applies OpenBao's HelmRelease. An earlier reconciliation would not show that the
 * suspension survives one.
 */
export function ranSincePause(lastRun: string | undefined, journal: readonly JournalEntry[]): ParentRan {
  const pause = currentEntries(journal).findLast(isEntryOf("pause", "done", "found"));
  return {
    holds: pause !== undefined && Date.parse(lastRun ?? "") > Date.parse(pause.time),
    seen: `paused at ${pause?.time ?? "an unknown time"}, last run at ${lastRun ?? "an unknown time"}`,
  };
}

/**
 * Simulates the person who reviews the migration's new Helm values in Git. It verifies that the migration (in
 * stage land) waits for the merge, merges the branch, and checks Flux afterwards.
 */
export class FluxReview {
  private review: Review | undefined;
  private readonly kube: KubeClient;
  private readonly bare: string;
  private readonly log: (line: string) => void;
  private readonly variant: SourceVariant;

  constructor(kube: KubeClient, bare: string, log: (line: string) => void, variant: SourceVariant = {}) {
    this.kube = kube;
    this.bare = bare;
    this.log = log;
    this.variant = variant;
  }

  /**
   * Records the state while the migration waits for its Git branch to be merged, and then merges that branch.
   * @param waitingRun the first `pulumi up` of stage land
   * @throws Error if the branch was not pushed
   */
  async merge(waitingRun: PulumiRun): Promise<void> {
    const modeBefore = await serverModeOnMain(this.bare, this.variant);
    const owner = await this.kube.get<FluxObject>(`${KUSTOMIZATIONS}/${OWNER}`);
    const release = await this.kube.get<FluxObject>(await helmReleasePath(this.kube));
    const parent = await this.kube.get<FluxObject>(`${KUSTOMIZATIONS}/${PARENT}`);
    const journal = await readJournal(this.kube, SOURCE_NAMESPACE);
    const pods = await this.podLines();
    const policy = await this.kube.get<FluxObject>(RAFT_POLICY);
    if (!(await hasBranch(this.bare, LANDED_BRANCH))) {
      throw new Error(`stage land did not push branch ${LANDED_BRANCH}: ${waitingRun.output.slice(-3000)}`);
    }
    const merged = await squashMerge(this.bare, LANDED_BRANCH);
    this.review = {
      modeBefore,
      waitingExitCode: waitingRun.code,
      waitingMessage: /resume: waiting: (.*)/.exec(waitingRun.output)?.[1] ?? "step resume did not wait",
      paused: owner.spec?.suspend === true && release.spec?.suspend === true,
      parentRan: ranSincePause(parent.status?.history?.[0]?.lastReconciled, journal),
      pods,
      policy: policy.metadata?.uid ?? "",
      merged,
    };
    this.log(
      `stage land stopped to wait for the merge (exit ${waitingRun.code}); the reviewer merged ${LANDED_BRANCH} as ${merged.slice(0, 12)}`,
    );
  }

  /**
   * Makes Flux reconcile the Git source and both Kustomizations once more, and returns the assertions about
   * the result.
   */
  async claims(): Promise<Claim[]> {
    const { review } = this;
    if (review === undefined) throw new Error("no review took place: this is a bug");
    const modeAfter = await serverModeOnMain(this.bare, this.variant);
    const owner = await this.waitUntilReady(`${KUSTOMIZATIONS}/${OWNER}`);
    const release = await this.waitUntilReady(await helmReleasePath(this.kube));
    const before = await this.generations();
    for (const path of [`${SOURCE}/${PARENT}`, `${KUSTOMIZATIONS}/${PARENT}`, `${KUSTOMIZATIONS}/${OWNER}`])
      await this.reconcile(path);
    await this.waitUntilReady(`${KUSTOMIZATIONS}/${OWNER}`);
    const after = await this.generations();
    const pods = await this.podLines();
    const revision = owner.status?.lastAppliedRevision ?? "none";
    const policy = await this.kube.get<FluxObject>(RAFT_POLICY);
    const owners = policy.metadata?.labels?.["kustomize.toolkit.fluxcd.io/name"] ?? "nobody";
    const running = owner.spec?.suspend !== true && release.spec?.suspend !== true;
    return [
      {
        claim:
          "the Helm values in Git selected standalone mode before the merge, and select Raft with three replicas after it",
        holds: review.modeBefore === "standalone" && modeAfter === "raft with 3 replicas",
        seen: `${review.modeBefore}, then ${modeAfter}`,
      },
      {
        claim: "Flux stayed paused until the change set was merged (F69)",
        holds: review.waitingExitCode !== 0 && review.paused && review.waitingMessage.includes("It follows "),
        seen: `exit ${review.waitingExitCode}: ${review.waitingMessage.slice(0, 200)}`,
      },
      {
        claim: "the parent Kustomization kept reconciling, and its child stayed suspended",
        holds: review.paused && review.parentRan.holds,
        seen: `Kustomization ${PARENT}: ${review.parentRan.seen}`,
      },
      {
        claim: "Flux runs again and is ready at the merged revision",
        holds: running && revision.endsWith(review.merged),
        seen: `Kustomization ${OWNER} ready at ${revision}`,
      },
      {
        claim: "another Flux reconciliation from Git changes nothing",
        holds: before === after,
        seen: before === after ? before : `${before}, then ${after}`,
      },
      {
        claim: "Flux took over the NetworkPolicy openbao-raft without a change",
        holds: owners === OWNER && policy.metadata?.uid === review.policy && policy.metadata.generation === 1,
        seen: `applied by ${owners}, ${policy.metadata?.uid === review.policy ? "the same" : "another"} object, generation ${policy.metadata?.generation}`,
      },
      {
        claim: "stage land restarted no server pod",
        holds: review.pods.length === 3 && review.pods.join() === pods.join(),
        seen: pods.join(", "),
      },
      ...driftClaims(
        await readDrift(this.kube, { folder: this.bare, ref: MAIN, delivery: "flux", applied: true }),
      ),
    ];
  }

  private async generations(): Promise<string> {
    const [release, set] = await Promise.all([
      this.kube.get<FluxObject>(await helmReleasePath(this.kube)),
      this.kube.get<FluxObject>(STATEFUL_SET),
    ]);
    return `HelmRelease generation ${release.metadata?.generation}, StatefulSet generation ${set.metadata?.generation}`;
  }

  /** Returns one line for each server pod, with its name, the start of its uid and its restart count. */
  private async podLines(): Promise<string[]> {
    type Pod = KubeObject & { status?: { containerStatuses?: { restartCount: number }[] } };
    const pods = await this.kube.list<Pod>(PODS, { labelSelector: "component=server" });
    return pods
      .map(({ metadata, status }) => {
        const restarts = status?.containerStatuses?.reduce((sum, one) => sum + one.restartCount, 0) ?? 0;
        return `${metadata?.name} ${metadata?.uid?.slice(0, 8)} restarts ${restarts}`;
      })
      .sort();
  }

  private waitUntilReady(path: string): Promise<FluxObject> {
    return waitFor(`${path.split("/").slice(-2).join("/")} to be ready`, SETTLED_SECONDS, async () => {
      const object = await this.kube.get<FluxObject>(path);
      const waitUntilReady = object.status?.conditions?.find((one) => one.type === "Ready");
      const current = object.status?.observedGeneration === object.metadata?.generation;
      if (waitUntilReady?.status === "True" && current) return object;
      throw new Error(`${waitUntilReady?.status} ${waitUntilReady?.message ?? ""}`);
    });
  }

  private async reconcile(path: string): Promise<void> {
    const requestedAt = new Date().toISOString();
    await this.kube.mergePatch(path, {
      metadata: { annotations: { "reconcile.fluxcd.io/requestedAt": requestedAt } },
    });
    await waitFor(`Flux to run ${path.split("/").at(-1)} again`, SETTLED_SECONDS, async () => {
      const object = await this.kube.get<FluxObject>(path);
      return object.status?.lastHandledReconcileAt === requestedAt;
    });
  }
}
