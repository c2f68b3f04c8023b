import assert from "node:assert/strict";
import { formatReport } from "../../../../../../components/gate/report.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  raftFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../../support/fixtures/gateFixture.ts";

describe("the gate of a migration run after an unfinished rollback (hazards F67 and F68)", () => {
  const forward = configOf({ stage: "replicas" });
  const begun = [
    ["stop", "done"],
    ["roll", "act"],
    ["rollback-begin", "act", { flipped: true }],
    ["rollback-inventory", "act"],
  ] as const;
  const stopped = [...begun, ["rollback-stop", "act"]] as const;
  const refused = [
    ["rollback-swap", "act"],
    ["rollback-swap", "refused", { moved: 0 }],
  ] as const;
  type Entry = readonly [step: string, kind: string, observed?: Record<string, unknown>];
  const found = async (
    entries: readonly Entry[],
    change: (fixture: GateFixture) => unknown = () => undefined,
  ) => {
    const fixture = raftFixture();
    fixture.kube.put(JOURNAL, journalOf(...entries));
    change(fixture);
    const { report } = await fixture.gate(forward);
    const row = report.rows.find(({ check }) => check.id === "rollback-finished")!;
    return `${row.outcome} ${row.judgement.found}`;
  };
  const down = (fixture: GateFixture) => {
    fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } });
  };

  it("lets the run cancel a rollback that has changed nothing yet", async () =>
    assert.match(await found(begun), /^PASS.*changed nothing, so it is cancelled/));

  it("blocks if the rollback has stopped the server, until OpenBao is available on Raft again", async () => {
    assert.match(await found(stopped, down), /^FAIL.*stopped the server; Raft's files are untouched/);
    assert.match(await found([...stopped, ...refused], down), /^FAIL.*Raft's files are untouched/);
    assert.match(await found([...stopped, ...refused]), /^PASS.*OpenBao is available on Raft again/);
  });

  for (const rollbackMode of ["keep-writes", "one-node"])
    it(`advises to finish an interrupted ${rollbackMode} rollback, and never to discard writes`, async () => {
      const moved = [
        ["pause", "done"],
        ["stop", "done"],
        ["roll", "done"],
        ["follower-1", "done"],
      ] as const;
      const steps: readonly Entry[] = [
        ["rollback-begin", "act", { flipped: true, way: rollbackMode }],
        ["rollback-stop", "act"],
        ["rollback-swap", "act", { keepsWrites: true }],
      ];
      for (const count of [2, 3]) {
        const fixture = raftFixture();
        fixture.kube.put(JOURNAL, journalOf(...moved, ...steps.slice(0, count)));
        down(fixture);
        const text = formatReport((await fixture.gate(forward)).report);
        assert.doesNotMatch(text, /rollback (?:to )?true|--discard-writes/);
        assert.match(
          text,
          rollbackMode === "one-node" ? /run rollback -- \w+ --one-node$/m : /run rollback -- \w+$/m,
        );
      }
    });

  it("blocks if all nodes are sealed after the rollback's stop", async () => {
    const sealed = ({ servers }: GateFixture) => {
      for (const server of Object.values(servers)) Object.assign(server, { health: 503, isLeader: false });
    };
    assert.match(await found(stopped, sealed), /^FAIL/);
  });

  it("lets the run continue once Raft is available, if a swap was killed and the next swap refused with no file moved", async () => {
    const entries = [...stopped, ["rollback-swap", "act"], ...refused] as const;
    assert.match(await found(entries, down), /^FAIL.*Raft's files are untouched/);
    assert.match(await found(entries), /^PASS.*OpenBao is available on Raft again/);
  });

  it("blocks even while Raft is available if the rollback may have moved files or changed the values", async () => {
    assert.match(await found([...stopped, ["rollback-swap", "act"]]), /^FAIL.*too much to be cancelled/);
    assert.match(
      await found([...stopped, ...refused, ["rollback-swap", "act"]]),
      /^FAIL.*too much to be cancelled/,
    );
    assert.match(await found([...begun, ["rollback-values", "act"]]), /^FAIL.*too much to be cancelled/);
    // The second attempt moves no file, because the killed attempt has moved them all.
    const again = ["rollback-swap", "act"] as const;
    const found0 = ["rollback-swap", "done", { moved: 0 }] as const;
    assert.match(await found([...stopped, again, again, found0]), /^FAIL.*too much to be cancelled/);
  });

  it("blocks if the rollback itself paused Flux before the cutover, because only its last step resumes Flux (hazard I1)", async () =>
    assert.match(await found([["rollback-begin", "act", { before: {}, flipped: false }]]), /^FAIL/));

  it("ignores a cancelled rollback once stage land has resumed the release", async () =>
    assert.match(await found([...stopped, ["resume", "act"]], down), /^PASS none/));
});
