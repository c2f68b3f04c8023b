import assert from "node:assert/strict";
import { join } from "node:path";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { SYNC_POLICY } from "../../../rehearsal/argoCd/applications.ts";
import { publishForArgoCd } from "../../../rehearsal/argoCd/gitRepository.ts";
import { ArgoCdReview } from "../../../rehearsal/claims/argoCdReview.ts";
import { LANDED_BRANCH } from "../../../rehearsal/claims/landedClaims.ts";
import { APPLICATIONS, REFRESH } from "../../../rehearsal/objects/gitOps.ts";
import { gitAs, makePlatformCheckout } from "../../../rehearsal/source/platformCheckout.ts";
import { chartFor } from "../../../rehearsal/source/sourceChart.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const git = gitAs("Migration");
const APPLICATION = `${APPLICATIONS}/openbao`;
const POD = "/api/v1/namespaces/openbao/pods/openbao-0";
const WAITING = {
  code: 1,
  seconds: 1,
  output: "resume: waiting: Argo CD stays paused until Git has the values",
};
const PAUSED = { syncOptions: SYNC_POLICY.syncOptions };

async function reviewed() {
  const folder = tempFolder("argo-cd-review");
  const checkout = join(folder, "platform");
  await makePlatformCheckout(checkout, { delivery: "argocd" });
  const { bare } = await publishForArgoCd(checkout, chartFor(undefined, folder), folder);
  const kube = new FakeKube();
  kube.onWrite(() => {
    const seen = kube.peek<KubeObject>(APPLICATION);
    if (seen?.metadata?.annotations?.[REFRESH] !== undefined)
      kube.put(APPLICATION, { ...seen, metadata: { ...seen.metadata, annotations: {} } });
  });
  const startPod = (uid: string) => kube.put(POD, { metadata: { uid, labels: { component: "server" } } });
  startPod("first");
  const review = await ArgoCdReview.begin(kube, bare, () => undefined);
  return {
    review,
    startPod,
    async report(syncPolicy: object, status: string) {
      const sync = { status, revision: await git(bare, "rev-parse", "main") };
      kube.put(APPLICATION, { spec: { source: {}, syncPolicy }, status: { sync } });
    },
    async push(branch: string) {
      await git(checkout, "commit", "--quiet", "--allow-empty", "--message=Change the values");
      await git(checkout, "push", "--quiet", "origin", `HEAD:refs/heads/${branch}`);
    },
    failed: async () => (await review.claims()).filter(({ holds }) => !holds).map(({ claim }) => claim),
  };
}

describe("the rehearsal's claims about a migration with Argo CD", () => {
  it("hold if the rollback needs no commit, the migration needs one, and automatic sync stays off until the merge", async () => {
    const run = await reviewed();
    await run.report(SYNC_POLICY, "Synced");
    await run.review.rolledBack();
    await run.report(PAUSED, "OutOfSync");
    await run.push(LANDED_BRANCH);
    await run.review.merge(WAITING);
    await run.report(SYNC_POLICY, "Synced");
    assert.deepEqual(await run.failed(), []);
  });

  it("fail for an extra commit, automatic sync before the merge, a changed sync policy and a replaced server pod", async () => {
    const run = await reviewed();
    await run.push("main");
    await run.report(SYNC_POLICY, "OutOfSync");
    await run.review.rolledBack();
    await run.push(LANDED_BRANCH);
    await run.review.merge(WAITING);
    await run.report({ ...SYNC_POLICY, automated: {} }, "Synced");
    run.startPod("second");
    assert.deepEqual(await run.failed(), [
      "the rollback needed no commit",
      "after the rollback, the Application is Synced and has its original sync policy",
      "the whole migration took one commit",
      "automatic sync stayed off until that commit was merged (F69)",
      "at the end, the Application is Synced and has its original sync policy",
      "stage land restarted no server pod",
    ]);
  });

  it("end the review with an error if stage land has pushed no branch to merge", async () => {
    const { review } = await reviewed();
    await assert.rejects(review.merge(WAITING), /stage land did not push branch openbao-raft/);
  });
});
