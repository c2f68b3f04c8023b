import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { peerOf, raftPeers, sealStatus, unseal } from "../../components/openbao/openBaoStatus.ts";
import {
  markNonVoter,
  marksOnlyMembers,
  canControlVotes,
  memberHealth,
  unmarkNonVoter,
  removePeer,
} from "../../components/openbao/raftVotes.ts";
import { until } from "../../components/run/until.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, PLAIN, RealBao } from "../support/realServer/realBao.ts";
import { promoteAfter, QUICK_AUTOPILOT } from "./autopilot.ts";

/**
 * The test sends every request to the first server, so that server must stay the leader even if a busy
 * machine stalls it.
 */
const withStorage = (lines: string) =>
  PLAIN.replace("performance_multiplier = 1", `performance_multiplier = 5\n ${lines}`);
const holds = (what: string, look: () => Promise<boolean>) =>
  until(what, 60, async () => ((await look()) ? { value: true } : { seen: "not yet" }));

describe("a joining Raft follower, with the real OpenBao and the documented policy (F42),", function () {
  this.timeout(180_000);
  const folder = mkdtempSync(join(tmpdir(), "votes-"));
  const [first, second] = [0, 1].map((n) => new RealBao(join(folder, String(n)), `openbao-${n}`)) as [
    RealBao,
    RealBao,
  ];
  before(ensureBao);
  after(async () => {
    await Promise.all([first.stop(), second.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  it("stays a non-voter while it is marked as one, becomes a voter once the mark is removed, and can be removed from the cluster", async () => {
    await first.start(withStorage(QUICK_AUTOPILOT));
    const { key, token: root } = await initialised(first);
    const write = (path: string, body: object) =>
      first.bao.request("POST", `/v1/${path}`, { token: root, body });
    await promoteAfter("1s", first, root);
    await write("sys/policies/acl/move", {
      policy: readFileSync(join(PROJECT_ROOT, "docs/openbao-policy.hcl"), "utf8"),
    });
    const tokenOf = async (policy: string) =>
      ((await write("auth/token/create", { policies: [policy] })).body as { auth: { client_token: string } })
        .auth.client_token;
    const token = await tokenOf("move");
    assert.deepEqual(
      [await canControlVotes(first.bao, token), await canControlVotes(first.bao, await tokenOf("default"))],
      [true, false],
    );
    assert.equal(await unmarkNonVoter(first.bao, token, "openbao-1"), true);
    await holds("the hold", () => markNonVoter(first.bao, token, "openbao-1"));
    // OpenBao 2.7 stores no mark for a node that is not yet a member.
    const isLate = await marksOnlyMembers(first.bao, token);
    if (isLate) await promoteAfter("4s", first, root);

    await second.start(withStorage(`retry_join { leader_api_addr = "${first.address}" }`));
    await holds("the challenge", async () => (await sealStatus(second.bao)).initialized);
    await unseal(second.bao, key);
    const isVoter = async () => peerOf(await raftPeers(first.bao, token), "openbao-1")?.voter === true;
    if (isLate) {
      await holds(
        "its membership",
        async () => peerOf(await raftPeers(first.bao, token), "openbao-1") !== undefined,
      );
      await holds("the late hold", () => markNonVoter(first.bao, token, "openbao-1"));
    }
    await holds("its health", async () => (await memberHealth(first.bao, token))?.get("openbao-1") === true);
    await assert.rejects(
      until("a vote", isLate ? 8 : 5, async () => ((await isVoter()) ? { value: true } : { seen: "none" })),
      { reason: "Timeout" },
    );

    await holds("the release", () => unmarkNonVoter(first.bao, token, "openbao-1"));
    await holds("its vote", isVoter);
    await removePeer(first.bao, token, "openbao-1");
    await holds("its end", async () => (await memberHealth(first.bao, token))?.has("openbao-1") === false);
  });
});
