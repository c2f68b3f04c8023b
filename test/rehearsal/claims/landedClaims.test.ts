import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { replicaFloorEdit } from "../../../components/checkout/replicaFloorEdit.ts";
import { networkPolicyObject } from "../../../components/cluster/raftPolicyObjects.ts";
import {
  judgeLandedPolicies,
  LANDED_BRANCH,
  otherClusterClaim,
} from "../../../rehearsal/claims/landedClaims.ts";
import { gitAs, makePlatformCheckout } from "../../../rehearsal/source/platformCheckout.ts";
import {
  HELM_RELEASE_FILE,
  OVERLAY_FILES,
  PLATFORM_TREE,
  REPLICA_FLOOR_FILE,
} from "../../../rehearsal/source/platformFiles.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const place = { namespace: "openbao", release: "openbao" };
const live = networkPolicyObject(place, ["Ingress", "Egress"]);
const LISTED = "resources:\n  - networkpolicy-raft.yaml\n";
const FLOOR = readFileSync(join(PLATFORM_TREE, REPLICA_FLOOR_FILE), "utf8");
const LANDED = replicaFloorEdit(FLOOR, { ...place, file: REPLICA_FLOOR_FILE });
const held = (policy: object, kustomization: string, floor: string) =>
  judgeLandedPolicies(live, stringify(policy), kustomization, floor).map(({ holds }) => holds);

describe("the rehearsal's claims about the policies that stage land commits beside the release (F69)", () => {
  it("hold if the committed NetworkPolicy equals the live one and is listed, and the minimum-replicas policy no longer exempts OpenBao", () => {
    assert.deepEqual(held(live, LISTED, LANDED), [true, true]);
  });

  it("fail if the NetworkPolicy's rules differ, if no kustomization lists its file, or if the minimum-replicas policy still exempts OpenBao", () => {
    assert.deepEqual(held(networkPolicyObject(place, ["Ingress"]), LISTED, FLOOR), [false, false]);
    assert.deepEqual(held(live, "resources: []\n", ""), [false, false]);
    assert.deepEqual(judgeLandedPolicies(undefined, "", "", LANDED)[0]!.holds, false);
  });
});

describe("the rehearsal's claim that stage land changes no file of another cluster in the same repository", () => {
  async function claimAfterCommitsTo(...files: string[]) {
    const [checkout, git] = [tempFolder("platform"), gitAs("Operator")];
    await makePlatformCheckout(checkout, {}, "prod and local");
    await git(checkout, "switch", "--quiet", "--create", LANDED_BRANCH);
    for (const file of files) {
      appendFileSync(join(checkout, file), "# changed\n");
      await git(checkout, "commit", "--quiet", "--all", "--message=Change a file");
    }
    return otherClusterClaim(checkout);
  }

  it("holds if only prod's overlay has changed", async () => {
    assert.equal((await claimAfterCommitsTo(OVERLAY_FILES.patch)).holds, true);
  });

  it("fails and names the file if the shared base has changed", async () => {
    const { holds, seen } = await claimAfterCommitsTo(HELM_RELEASE_FILE, OVERLAY_FILES.patch);
    assert.deepEqual([holds, seen], [false, `2 files changed; the cluster local reads ${HELM_RELEASE_FILE}`]);
  });

  it("fails if nothing was committed", async () => {
    assert.equal((await claimAfterCommitsTo()).holds, false);
  });
});
