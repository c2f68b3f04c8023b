import assert from "node:assert/strict";
import { printed } from "../../../support/printed";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bindPlan, readBoundPlan } from "../../../../components/gate/approval/boundPlan";
import type { Gate } from "../../../../components/gate/evaluate";
import { factDifferences, previewedState } from "../../../../components/gate/approval/previewedState";
import { encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan";
import {
  configOf,
  NS,
  openPolicy,
  OWNER,
  POLICIES,
  RELEASE,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
  type GateFixture,
} from "../../../support/fixtures/gateFixture";
import { tempFolder } from "../../../support/tempFolder";

async function gateOf(fixture: GateFixture, values: Record<string, unknown> = {}): Promise<Gate> {
  return fixture.gate(configOf(values));
}

/** One thing moves between preview and update. */
const MOVES: readonly { fact: string; title: string; move: (fixture: GateFixture) => unknown }[] = [
  {
    fact: "pod openbao-0",
    title: "another pod of the same name",
    move: (fixture) => fixture.patch(`${NS}/pods/openbao-0`, { metadata: { uid: "another" } }),
  },
  {
    fact: "HelmRelease",
    title: "a new generation of the HelmRelease",
    move: (fixture) => fixture.patch(RELEASE, { spec: { values: { server: { logLevel: "debug" } } } }),
  },
  {
    fact: "key Secret",
    title: "a key Secret that was written",
    move: (fixture) => fixture.patch(SECRET, { metadata: { labels: { a: "b" } } }),
  },
  {
    fact: "StatefulSet",
    title: "another image",
    move: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { template: { spec: { containers: [{ name: "openbao", image: "x/openbao:2.4.9" }] } } },
      }),
  },
  {
    fact: "server openbao-0",
    title: "a server that was sealed",
    move: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { sealed: true }),
  },
  {
    fact: "server openbao-0",
    title: "another storage behind the same name (I1)",
    move: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { storage_type: "raft" }),
  },
  {
    fact: "claim data-openbao-0",
    title: "another volume",
    move: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, { spec: { volumeName: "pv-other" } }),
  },
  {
    fact: "network policies",
    title: "a policy that was dropped",
    move: ({ kube }) => kube.drop(`${POLICIES}/default-deny`),
  },
  {
    fact: "writer infra",
    title: "a Kustomization that somebody suspended",
    move: (fixture) => fixture.patch(OWNER, { spec: { suspend: true } }),
  },
  {
    fact: "journal",
    title: "another run's step",
    move: ({ kube }) =>
      kube.put(`${NS}/configmaps/openbao-raft-migration-journal`, {
        data: { x: '{"time":"2026-11-24T09:00:00Z","step":"stop","beat":"act","observed":{}}' },
      }),
  },
  {
    fact: "rehearsal",
    title: "other evidence",
    move: (fixture) => {
      fixture.rehearsal = { fault: "gone" };
    },
  },
  {
    fact: "check nodes-for-replicas",
    title: "a check with another verdict",
    move: (fixture) => fixture.patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } }),
  },
];

describe("an update that is bound to its preview", () => {
  let folder = "";
  let file = "";
  beforeEach(() => {
    folder = tempFolder("bound");
    file = join(folder, "plan.json");
  });

  const preview = async (fixture: GateFixture, values = {}) =>
    bindPlan(await gateOf(fixture, values), { preview: true, stack: "prod", file });
  const update = async (fixture: GateFixture, values = {}) =>
    bindPlan(await gateOf(fixture, values), { preview: false, stack: "prod", file });

  it("goes on in the same world", async () => {
    const fixture = standaloneFixture();
    assert.deepEqual(await preview(fixture), []);
    assert.deepEqual(await update(fixture), []);
  });

  it("goes on where a server that crashes gives another error with each look", async () => {
    const gate = await gateOf(standaloneFixture());
    const crashing = (why: string): Gate => ({
      ...gate,
      state: { ...gate.state, servers: { "openbao-0": { known: false, why } } },
    });
    bindPlan(crashing("connection refused on port 40001"), { preview: true, stack: "prod", file });
    const moved = bindPlan(crashing("socket hang up"), { preview: false, stack: "prod", file });
    assert.deepEqual(moved, []);
  });

  for (const { fact, title, move } of MOVES) {
    it(`is refused for ${title}, by name and with both values (F64)`, async () => {
      const fixture = openPolicy(standaloneFixture());
      await preview(fixture);
      move(fixture);
      const found = await update(fixture);
      const one = found.find((finding) => finding.key === `changed since the preview: ${fact}`);
      assert.ok(one !== undefined, JSON.stringify(found));
      assert.match(one.expected, /, as previewed at 2026-11-24T09:00:00\.000Z$/);
      assert.notEqual(one.expected.replace(/, as previewed at .*$/, ""), one.found);
      assert.match(printed(one.fix), /^ {2}npm run stage -- prod verify$/m);
    });
  }

  it("is refused a second time, and told that a new preview goes on with a run that was killed (F64)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture);
    assert.deepEqual(await update(fixture), []);
    const [again] = await update(fixture);
    assert.match(again!.found, /an update already used at 2026-11-24T09:00:00\.000Z/);
    assert.match(again!.expected, /a new preview for each update, also after a run that was killed/);
    await preview(fixture);
    assert.deepEqual(await update(fixture), []);
  });

  it("is refused with a preview of more than a day ago (F64)", async () => {
    const fixture = standaloneFixture();
    const previewedAt = async (takenAt: string) => {
      await preview(fixture);
      writeFileSync(file, JSON.stringify({ ...readBoundPlan(file), takenAt }));
      return update(fixture);
    };
    assert.deepEqual(await previewedAt("2026-11-23T09:00:00.000Z"), []);
    for (const old of ["2026-11-23T08:59:59.000Z", "no time"]) {
      assert.match((await previewedAt(old))[0]!.expected, /not older than 24 hours/);
    }
  });

  it("is refused for a config that was edited in between (F66)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture);
    const keys = (await update(fixture, { podTimeoutSeconds: 20 })).map((finding) => finding.key);
    assert.deepEqual(keys, ["changed since the preview: config"]);
  });

  it("is refused with the plan of another stage or stack, or with none (F64)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture, { stage: "backup" });
    assert.match((await update(fixture))[0]!.found, /stack prod, stage backup/);
    for (const text of ["", "{}", "null", "[1]", '{"format":1,"facts":{}}']) {
      writeFileSync(file, text);
      assert.match((await update(fixture))[0]!.found, /cannot be read/);
    }
    rmSync(file);
    assert.match((await update(fixture))[0]!.found, /cannot be read/);
  });

  it("writes a file for the user alone, with no secret in it", async () => {
    await preview(standaloneFixture());
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const text = readFileSync(file, "utf8");
    for (const form of [UNSEAL_KEY, ROOT_TOKEN].flatMap(encodingsOf)) assert.ok(!text.includes(form));
  });

  it("is not asked for without the environment's word: plain preview and up judge anew", async () => {
    const gate = await gateOf(standaloneFixture());
    assert.deepEqual(bindPlan(gate, { preview: true, stack: "prod", file: "" }), []);
    assert.deepEqual(bindPlan(gate, { preview: false, stack: "prod", file: "" }), []);
  });

  it("tells facts that appear and go", () => {
    assert.deepEqual(factDifferences({ a: "1", b: "2" }, { b: "2", c: "3" }), [
      { fact: "a", before: "1", now: "absent" },
      { fact: "c", before: "absent", now: "3" },
    ]);
  });

  it("holds short texts only, whatever the cluster says", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, {
      spec: { template: { spec: { containers: [{ name: "openbao", image: "x".repeat(100_000) }] } } },
    });
    for (const [fact, text] of Object.entries(previewedState(await gateOf(fixture)))) {
      assert.ok(fact.length < 300 && text.length < 600, fact);
    }
  });
});
