import assert from "node:assert/strict";
import { isLeader, raftPeers } from "../../../../components/openbao/openBaoStatus.ts";
import { withThrottledPolls } from "../../../../components/openbao/quota/throttledPolls.ts";

describe("a step that polls the Raft leader", () => {
  it("stays within a rate limit quota of 15 requests per second", async () => {
    const times: number[] = [];
    const bao = withThrottledPolls({
      where: "openbao-0",
      close: () => undefined,
      stream: () => Promise.resolve(200),
      request() {
        times.push(performance.now());
        return Promise.resolve({ status: 200, body: { data: { keys: ["everyone"], rate: 15 } } });
      },
    });
    for (let poll = 0; poll < 10; poll++) await Promise.all([isLeader(bao), raftPeers(bao, "token")]);
    assert.equal(times.length, 23);
    assert.ok(times.slice(15).every((time, index) => time - times[index]! > 990));
  });
});
