import assert from "node:assert/strict";
import { commandsOf, remedyOf } from "../../../components/config/remedy.ts";
import { assertNotStuck } from "../../../components/server/stuckFollower.ts";
import { logShowsStuckFollower } from "../../../components/server/stuckFollowerLog.ts";
import { FollowerFixture, STUCK_FOLLOWER_LOG } from "../../support/fixtures/followerFixture.ts";
import { rejection } from "../../support/refuses.ts";

const LINES = STUCK_FOLLOWER_LOG.split("\n");
const [START, REJECTIONS] = [LINES.slice(0, 4), LINES.slice(4)];

describe("a follower that hangs without Raft's TLS keyring (F42)", () => {
  const logs: [string, string[], boolean][] = [
    ["rejects the leader's connections again and again", LINES, true],
    ["logs nothing but the rejected connections", REJECTIONS, true],
    ["was removed by the leader", [...START, "not part of stable configuration, aborting election"], true],
    ["was unsealed after all", [...LINES, "core: vault is unsealed"], false],
    ["joins for the first time", ["core: waiting for raft retry join process to complete", ...LINES], false],
    ["is still reading its Raft log", [...START.slice(0, 3), ...REJECTIONS], false],
    ["has only just started Raft", [...START.slice(0, 3), ...REJECTIONS, ...LINES.slice(3, 5)], false],
    ["logs nothing", [], false],
  ];
  for (const [what, lines, isStuck] of logs)
    it(`is ${isStuck ? "" : "not "}diagnosed from the log of a server that ${what}`, () =>
      assert.equal(logShowsStuckFollower(lines.join("\n")), isStuck));

  for (const [pod, hasLeader] of [
    ["openbao-1", false],
    ["openbao-0", true],
  ] as const)
    it(`gets no advice to delete its volume if it is ${pod} in a cluster ${hasLeader ? "with" : "without"} a leader`, async () => {
      const raft = new FollowerFixture();
      const path = `/api/v1/namespaces/openbao/pods/${pod}`;
      raft.leader.isLeader = hasLeader;
      raft.fixture.kube.put(path, {
        ...raft.fixture.kube.peek(path),
        spec: { containers: [{ name: "openbao" }] },
      });
      raft.fixture.kube.answer("text", `${path}/log`, () => STUCK_FOLLOWER_LOG);
      const remedy = remedyOf(await rejection(assertNotStuck(raft.fixture.context, pod)));
      assert.deepEqual(commandsOf(remedy), []);
      assert.match(remedy.filter((part) => typeof part === "string").join(), /^Do not delete/);
    });
});
