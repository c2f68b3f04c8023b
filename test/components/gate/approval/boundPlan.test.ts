import assert from "node:assert/strict";
import { printed } from "../../../support/printed.ts";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bindPlan, readBoundPlan } from "../../../../components/gate/approval/boundPlan.ts";
import type { Gate } from "../../../../components/gate/evaluate.ts";
import { factDifferences, previewedState } from "../../../../components/gate/approval/previewedState.ts";
import { encodingsOf } from "../../../../rehearsal/claims/leaks/leakScan.ts";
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
} from "../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

async function gateOf(fixture: GateFixture, values: Record<string, unknown> = {}): Promise<Gate> {
  return fixture.gate(configOf(values));
}

/** Each entry changes one fact between the preview and the update. */
const MOVES: readonly { fact: string; title: string; move: (fixture: GateFixture) => unknown }[] = [
  {
    fact: "pod openbao-0",
    title: "a pod was replaced by one of the same name",
    move: (fixture) => fixture.patch(`${NS}/pods/openbao-0`, { metadata: { uid: "another" } }),
  },
  {
    fact: "HelmRelease",
    title: "the HelmRelease has a new generation",
    move: (fixture) => fixture.patch(RELEASE, { spec: { values: { server: { logLevel: "debug" } } } }),
  },
  {
    fact: "key Secret",
    title: "the key Secret was modified",
    move: (fixture) => fixture.patch(SECRET, { metadata: { labels: { a: "b" } } }),
  },
  {
    fact: "StatefulSet",
    title: "the StatefulSet has another image",
    move: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { template: { spec: { containers: [{ name: "openbao", image: "x/openbao:2.4.9" }] } } },
      }),
  },
  {
    fact: "server openbao-0",
    title: "the server was sealed",
    move: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { sealed: true }),
  },
  {
    fact: "server openbao-0",
    title: "the server reports another storage type (I1)",
    move: ({ servers }) => Object.assign(servers["openbao-0"]!.seal, { storage_type: "raft" }),
  },
  {
    fact: "claim data-openbao-0",
    title: "the data claim has another volume",
    move: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, { spec: { volumeName: "pv-other" } }),
  },
  {
    fact: "network policies",
    title: "a NetworkPolicy was deleted",
    move: ({ kube }) => kube.drop(`${POLICIES}/default-deny`),
  },
  {
    fact: "writer infra",
    title: "somebody has suspended the Kustomization",
    move: (fixture) => fixture.patch(OWNER, { spec: { suspend: true } }),
  },
  {
    fact: "journal",
    title: "another run has recorded a step in the journal",
    move: ({ kube }) =>
      kube.put(`${NS}/configmaps/openbao-raft-migration-journal`, {
        data: { x: '{"time":"2026-11-24T09:00:00Z","step":"stop","beat":"act","observed":{}}' },
      }),
  },
  {
    fact: "rehearsal",
    title: "the rehearsal evidence has changed",
    move: (fixture) => {
      fixture.rehearsal = { fault: "gone" };
    },
  },
  {
    fact: "check nodes-for-replicas",
    title: "a check has a different verdict",
    move: (fixture) => fixture.patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } }),
  },
];

describe("an update that is bound to the plan file of its preview", () => {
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

  it("is allowed if nothing has changed since the preview", async () => {
    const fixture = standaloneFixture();
    assert.deepEqual(await preview(fixture), []);
    assert.deepEqual(await update(fixture), []);
  });

  it("is allowed if a crashing server only gives a different error than in the preview", async () => {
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
    it(`is refused, with the changed fact and its old and new value, if ${title} (F64)`, async () => {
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

  it("is refused if an earlier update has used the plan, and is allowed again after a new preview (F64)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture);
    assert.deepEqual(await update(fixture), []);
    const [again] = await update(fixture);
    assert.match(again!.found, /an update already used at 2026-11-24T09:00:00\.000Z/);
    assert.match(again!.expected, /a new preview for each update, also after a run that was killed/);
    await preview(fixture);
    assert.deepEqual(await update(fixture), []);
  });

  it("is refused if the preview is more than 24 hours old (F64)", async () => {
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

  it("is refused if the config was edited after the preview (F66)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture);
    const keys = (await update(fixture, { podTimeoutSeconds: 20 })).map((finding) => finding.key);
    assert.deepEqual(keys, ["changed since the preview: config"]);
  });

  it("is refused if the plan file is for another stage or stack, unreadable or missing (F64)", async () => {
    const fixture = standaloneFixture();
    await preview(fixture, { stage: "backup" });
    assert.match((await update(fixture))[0]!.found, /stack prod, stage backup/);
    bindPlan(await gateOf(fixture), { preview: true, stack: "dev", file });
    assert.match((await update(fixture))[0]!.found, /stack dev, stage verify/);
    for (const text of ["", "{}", "null", "[1]", '{"format":1,"facts":{}}']) {
      writeFileSync(file, text);
      assert.match((await update(fixture))[0]!.found, /cannot be read/);
    }
    rmSync(file);
    assert.match((await update(fixture))[0]!.found, /cannot be read/);
  });

  it("uses a plan file that only the user can read, and that contains no secret", async () => {
    await preview(standaloneFixture());
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const text = readFileSync(file, "utf8");
    for (const form of [UNSEAL_KEY, ROOT_TOKEN].flatMap(encodingsOf)) assert.ok(!text.includes(form));
  });

  it("is not compared with anything if no plan file is named, as in a plain pulumi preview and up", async () => {
    const gate = await gateOf(standaloneFixture());
    assert.deepEqual(bindPlan(gate, { preview: true, stack: "prod", file: "" }), []);
    assert.deepEqual(bindPlan(gate, { preview: false, stack: "prod", file: "" }), []);
  });

  it("lists the facts that have appeared or disappeared since the preview", () => {
    assert.deepEqual(factDifferences({ a: "1", b: "2" }, { b: "2", c: "3" }), [
      { fact: "a", before: "1", now: "absent" },
      { fact: "c", before: "absent", now: "3" },
    ]);
  });

  it("records only short texts in the plan, even if the cluster returns a very long image name", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, {
      spec: { template: { spec: { containers: [{ name: "openbao", image: "x".repeat(100_000) }] } } },
    });
    for (const [fact, text] of Object.entries(previewedState(await gateOf(fixture)))) {
      assert.ok(fact.length < 300 && text.length < 600, fact);
    }
  });
});
