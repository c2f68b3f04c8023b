import { isDeepStrictEqual } from "node:util";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { hasAutoSync } from "../../components/release/argocd/argoApplications.ts";
import { isSynced, PARENT_APPLICATION, refresh, SERVER_APPLICATION } from "../argoCd/applications.ts";
import { commitsIn } from "../argoCd/gitRepository.ts";
import { hasBranch, squashMerge } from "../flux/reviewedRepository.ts";
import { APPLICATIONS } from "../objects/gitOps.ts";
import type { PulumiRun } from "../pulumi/pulumiStack.ts";
import type { Application } from "../standins/argoCd/argoCd.ts";
import { syncedClaim } from "./argoCdClaims.ts";
import type { Claim } from "./claim.ts";
import { readServerPods } from "./driftClaims.ts";
import { LANDED_BRANCH } from "./landedClaims.ts";

/**
 * Simulates the person who reviews the one commit of a migration with `delivery: argocd`, and checks Argo CD
 * and Git before and after the merge.
 */
export class ArgoCdReview {
  private readonly earlierClaims: Claim[] = [];
  private merged: { readonly commit: string; readonly pods: Readonly<Record<string, string>> } | undefined;
  private readonly kube: KubeClient;
  private readonly bare: string;
  private readonly log: (line: string) => void;
  private readonly oldCommits: readonly string[];

  private constructor(
    kube: KubeClient,
    bare: string,
    log: (line: string) => void,
    oldCommits: readonly string[],
  ) {
    this.kube = kube;
    this.bare = bare;
    this.log = log;
    this.oldCommits = oldCommits;
  }

  /** Records the commits that exist before the migration. */
  static async begin(kube: KubeClient, bare: string, log: (line: string) => void): Promise<ArgoCdReview> {
    return new ArgoCdReview(kube, bare, log, await commitsIn(bare));
  }

  /** Checks the state after a rollback to the old store, and returns those claims. */
  async rolledBack(): Promise<Claim[]> {
    const claims = [
      await this.commitsClaim("the rollback needed no commit", 0),
      await syncedClaim(this.kube, "after the rollback"),
    ];
    this.earlierClaims.push(...claims);
    return claims;
  }

  /**
   * Checks the state while stage land waits, and then merges its branch. It does not tell Argo CD about the
   * merge, so stage land has to request the refresh itself.
   * @param waitingRun the first `pulumi up` of stage land
   * @throws Error if the branch was not pushed
   */
  async merge(waitingRun: PulumiRun): Promise<void> {
    if (!(await hasBranch(this.bare, LANDED_BRANCH)))
      throw new Error(`stage land did not push branch ${LANDED_BRANCH}: ${waitingRun.output.slice(-3000)}`);
    const parent = await this.parentClaims();
    const application = await this.kube.get<Application>(`${APPLICATIONS}/${SERVER_APPLICATION}`);
    const isPaused = !hasAutoSync(application);
    const isWaiting = waitingRun.code !== 0 && waitingRun.output.includes("Argo CD stays paused until");
    this.earlierClaims.push(
      await this.commitsClaim("the whole migration took one commit", 1),
      {
        claim: "automatic sync stayed off until that commit was merged (F69)",
        holds: isPaused && isWaiting,
        seen: `automatic sync ${isPaused ? "off" : "on"}; stage land ${isWaiting ? "waited for the merge" : `ended with exit code ${waitingRun.code}, without waiting`}`,
      },
      ...parent,
    );
    const pods = await readServerPods(this.kube);
    this.merged = { commit: await squashMerge(this.bare, LANDED_BRANCH), pods };
    this.log(`the reviewer merged ${LANDED_BRANCH} as ${this.merged.commit.slice(0, 12)}`);
  }

  /** Returns all claims of the review, including those about the end state. */
  async claims(): Promise<Claim[]> {
    if (this.merged === undefined) throw new Error("no review took place: this is a bug");
    const synced = await syncedClaim(this.kube, "at the end");
    const { spec, status } = await this.kube.get<Application>(`${APPLICATIONS}/${SERVER_APPLICATION}`);
    const pods = await readServerPods(this.kube);
    const isSamePods = isDeepStrictEqual(pods, this.merged.pods);
    return [
      ...this.earlierClaims,
      synced,
      {
        claim: "the Application follows the merged commit, and has no Helm values of its own",
        holds: status?.sync?.revision === this.merged.commit && spec.source.helm === undefined,
        seen: `at ${status?.sync?.revision}, ${spec.source.helm === undefined ? "without" : "with"} inline values`,
      },
      {
        claim: "stage land restarted no server pod",
        holds: Object.keys(pods).length > 0 && isSamePods,
        seen: `${Object.keys(pods).join(", ")}: ${isSamePods ? "the same" : "replaced or restarted"}`,
      },
    ];
  }

  private async commitsClaim(claim: string, expected: number): Promise<Claim> {
    const added = (await commitsIn(this.bare)).filter((commit) => !this.oldCommits.includes(commit));
    return { claim, holds: added.length === expected, seen: `new commits on all branches: ${added.length}` };
  }

  /** Returns no claim with the stand-in for Argo CD, which knows no app of apps. */
  private async parentClaims(): Promise<Claim[]> {
    if ((await this.kube.find(`${APPLICATIONS}/${PARENT_APPLICATION}`)) === undefined) return [];
    const parent = await refresh(this.kube, PARENT_APPLICATION);
    return [
      {
        claim: "the app of apps kept its automatic sync, and stayed Synced while its child was paused",
        holds: isSynced(parent) && parent.spec.syncPolicy?.automated !== undefined,
        seen: `${parent.status?.sync?.status}; policy ${JSON.stringify(parent.spec.syncPolicy)}`,
      },
    ];
  }
}
