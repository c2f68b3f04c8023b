import assert from "node:assert/strict";
import { killServer, failoversOf, killLeaders } from "./killLeaders";
import type { Attempt } from "../../rehearsal/load/loadLog";
import { campaignOf } from "./campaignOptions";
import { summaryOf } from "./summary";

const log = () => undefined;

/** Three servers. After a kill one look finds no leader, the next one a new leader and the killed server still away. */
function election() {
  const killed: number[] = [];
  const looks = [[200, 429, 429]];
  let last: readonly number[] = [];
  return {
    killed,
    look: () => Promise.resolve((last = looks.shift() ?? last)),
    kill: (ordinal: number) => {
      assert.deepEqual([...last].sort(), [200, 429, 429], "all servers are there");
      killed.push(ordinal);
      const codes = [0, 1, 2].map((one) => (one === (ordinal + 1) % 3 ? 200 : 429));
      const away = codes.map((code, one) => (one === ordinal ? 0 : code));
      looks.push(
        away.map((code) => (code === 200 ? 429 : code)),
        away,
        codes,
      );
      return Promise.resolve();
    },
  };
}

function write(startMs: number, endMs: number, ok = true): Attempt {
  return { op: "write", sequence: startMs, try: 1, startMs, endMs, ok, code: ok ? 200 : 0 };
}

describe("leaders that are killed in a loop (F70)", () => {
  it("are killed as they come, each only once all servers are there again", async () => {
    const fixture = election();
    assert.equal((await killLeaders(fixture, 4, log)).length, 4);
    assert.deepEqual(fixture.killed, [0, 1, 2, 0]);
  });

  it("leave a time without an acknowledged write, measured by the client after each", () => {
    const attempts = [
      write(0, 10),
      write(100, 110),
      write(120, 900, false),
      write(950, 1100),
      write(1200, 1210),
    ];
    assert.deepEqual(failoversOf({ prefix: "", attempts }, [115, 1150]), [990, 110]);
  });

  it("are told of in the summary with the middle, the 95th and the longest", () => {
    const failovers = Array.from({ length: 20 }, (_, n) => (n + 1) * 1000);
    const result = { stages: [], planned: "", failures: [], acknowledged: 1, calls: [], failovers };
    const campaign = campaignOf(["--leader-kills", "20"])!;
    assert.equal(campaign.named?.size, 0);
    assert.match(
      summaryOf([{ run: 1, seconds: 5, result }], campaign).join("\n"),
      /leader killed 20 time\(s\).*: 1\.0 to 20\.0, the middle one 11\.0, 95 % within 19\.0/,
    );
    assert.throws(() => campaignOf(["--leader-kills", "5", "--carry", "reseed"]), /no client writes there/);
  });

  it("are ended by SIGKILL, and no other process is: the one of that pod whose program is bao server", () => {
    const processes: Record<number, [cgroup: string, cmdline: string]> = {
      1: ["1:pids:/obr/node-1/kubepods/poda/c1\n", "bao\0server\0-config=/tmp/storageconfig.hcl\0"],
      2: ["1:pids:/obr/node-1/kubepods/poda/c1\n", "/bin/sh\0-ec\0exec bao server\0"],
      3: ["1:pids:/obr/node-2/kubepods/podb/c2\n", "bao\0server\0-config=/tmp/storageconfig.hcl\0"],
      4: ["1:pids:/obr/node-1/kubepods/poda/c3\n", "bao\0operator\0migrate\0"],
    };
    const killed: number[] = [];
    const read = (pid: number, file: string) => processes[pid]![file === "cgroup" ? 0 : 1];
    const end = (uid: string) =>
      killServer(uid, Object.keys(processes).map(Number), read, (pid) => void killed.push(pid));
    end("a");
    assert.deepEqual(killed, [1]);
    assert.throws(() => end("c"), /no OpenBao runs in the pod with uid c/);
  });
});
