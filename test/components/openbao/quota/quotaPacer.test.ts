import assert from "node:assert/strict";
import { setImmediate as nextTick } from "node:timers/promises";
import { QuotaPacer } from "../../../../components/openbao/quota/quotaPacer.ts";

describe("the pacing of requests, if one mount has a tight rate limit quota,", () => {
  it("lets requests to other mounts overtake the waiting ones within the parallel limit, and rejects the waiting ones on abort", async () => {
    const quota = {
      name: "slow",
      path: "slow/",
      rate: 2,
      intervalSeconds: 3600,
      blockSeconds: 0,
      inheritable: false,
    };
    const pacer = new QuotaPacer({ quotas: [quota], exemptPaths: [] }, { parallel: 3, expected: [] });
    let [running, most, sent] = [0, 0, 0];
    const send = async (): Promise<void> => {
      most = Math.max(most, ++running);
      await nextTick();
      running--;
      sent++;
    };
    const twenty = (path: string) =>
      Promise.all(Array.from({ length: 20 }, () => pacer.inTurn({ namespace: "", path }, false, send)));
    const slow = twenty("slow/a");
    await twenty("fast/a");
    const { requests } = pacer.longestBacklog();
    pacer.abort(new Error("sealed"));
    await assert.rejects(slow, /sealed/);
    assert.deepEqual({ most, sent, requests }, { most: 3, sent: 21, requests: 19 });
  });

  it("sends a request to that mount as soon as its quota allows, ahead of queued requests to other mounts", async () => {
    const limits = { intervalSeconds: 1, blockSeconds: 0, inheritable: false };
    const quotas = [
      { name: "loose", path: "fast/", rate: 1e6, ...limits },
      { name: "tight", path: "slow/", rate: 40, ...limits },
    ];
    const pacer = new QuotaPacer({ quotas, exemptPaths: [] }, { parallel: 1, expected: [] });
    const sent: string[] = [];
    const request = (path: string) =>
      pacer.inTurn({ namespace: "", path }, false, () => nextTick(void sent.push(path)));
    await Promise.all(["fast/a", "fast/a", "fast/a", "slow/a"].map(request));
    assert.deepEqual(sent, ["fast/a", "slow/a", "fast/a", "fast/a"]);
  });
});
