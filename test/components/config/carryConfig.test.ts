import assert from "node:assert/strict";
import { printed } from "../../support/printed";
import { parseConfig } from "../../../config";
import { MIGRATION_METHODS, METHOD_NAMES, type MethodName } from "../../../components/config/migrationMethod";
import { coverage, covers } from "../../../components/openbao/inventory/coverage";
import { loopbackConfig } from "../../../components/openbao/config/loopbackConfig";
import { planSteps, stepsForConfig } from "../../../components/run/plan";
import { findStepFile } from "../../../components/steps/loadStep";
import { reusableSpec } from "../../../components/steps/backup/reseedTemplates";
import { planPartsOf } from "../../../components/gate/derived/planParts";
import { parseOptions } from "../../../rehearsal/options/parseOptions";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture";

function faults(values: Record<string, unknown>): string[] {
  const result = parseConfig({ stage: "network", ...values });
  return result.ok ? [] : result.findings.map((one) => one.key.replace("openbao-migration:", ""));
}

describe("the config of the migration methods", () => {
  const snapshot = { file: "/backup/one.snap" };

  it("takes what each path needs", () => {
    assert.deepEqual(faults({ carry: "migrate" }), []);
    assert.deepEqual(faults({ carry: "none", snapshot }), []);
    assert.deepEqual(faults({ carry: "restore", snapshot: { ...snapshot, from: "file" } }), []);
    assert.deepEqual(faults({ carry: "reseed", reseed: { discard: ["secret/"] } }), []);
  });

  it("names what a path lacks, and what belongs to another, all at once", () => {
    assert.deepEqual(faults({ carry: "restore" }), ["snapshot"]);
    assert.deepEqual(faults({ carry: "reseed", snapshot }), ["snapshot", "reseed"]);
    assert.deepEqual(faults({ carry: "migrate", snapshot, reseed: { discard: ["x"] } }), [
      "snapshot",
      "reseed",
    ]);
    assert.deepEqual(faults({ carry: "none", snapshot: { ...snapshot, from: "file" } }), ["snapshot.from"]);
  });

  it("refuses a way back, or a clean-up, of file storage that only migrate keeps (F67)", () => {
    const cleanup = { fileData: "data-openbao-0" };
    const reseed = { discard: ["x"] };
    assert.deepEqual(faults({ carry: "none", snapshot, rollback: true }), ["rollback"]);
    // The gate looks what the source was on.
    assert.deepEqual(faults({ carry: "reseed", reseed, rollback: true }), []);
    for (const values of [
      { carry: "none", snapshot },
      { carry: "reseed", reseed },
    ]) {
      const git = { checkout: ".", helmRelease: "a.yaml" };
      assert.deepEqual(faults({ ...values, stage: "land", git, cleanup }), ["cleanup"]);
    }
    assert.deepEqual(faults({ rollback: true }), []);
    assert.throws(
      () => parseOptions(["--carry", "none", "--rollback", "cutover"]),
      /only a migration from file storage/,
    );
  });

  it("shows every fault in one go: a broken key hides none between other keys, at any depth", () => {
    const result = parseConfig({
      carry: "restore",
      stage: "land",
      replicas: 4,
      reseed: { jobs: [{ name: "BAD NAME" }, { name: "fill", rebuild: [] }] },
      alerts: { labels: { "a.b/c": [] } },
      git: { checkout: ".", values: "values.yaml", talosPatch: "talos.yaml" },
      cleanup: { fileData: "data-openbao-0" },
      unknown: 1,
    });
    assert.ok(!result.ok);
    const found = new Map(result.findings.map((one) => [one.key.replace("openbao-migration:", ""), one]));
    assert.deepEqual([...found.keys()].sort(), [
      'alerts.labels["a.b/c"]',
      "cleanup",
      "git.helmRelease",
      "git.values",
      "replicas",
      "reseed.jobs[0].name",
      "reseed.jobs[1].rebuild",
      "snapshot",
      "talos",
      "unknown",
    ]);
    assert.equal(found.get("reseed.jobs[1].rebuild")?.expected, "one of: kind, name, rebuilds");
    assert.match(printed(found.get("reseed.jobs[0].name")?.fix), /--path '\S+:reseed\.jobs\[0\]\.name'/);
  });

  it("judges nothing between keys of which one is broken", () => {
    assert.deepEqual(faults({ carry: "everything", snapshot, rollback: true }), ["carry"]);
    assert.deepEqual(faults({ carry: "restore", snapshot: { file: {} } }), ["snapshot.file"]);
  });

  it("knows no key that it does not know", () => {
    assert.deepEqual(faults({ carry: "restore", snapshot: { ...snapshot, maxAge: 3 } }), ["snapshot.maxAge"]);
    assert.deepEqual(faults({ carry: "everything" }), ["carry"]);
  });
});

describe("the plan of each migration method", () => {
  const ids = (method: MethodName) => planSteps(3, MIGRATION_METHODS[method]).map((step) => step.id);

  it("is what the stages, the plan digest and the journal ask by: stepsOf takes the config's path", async () => {
    const config = configOf({ carry: "restore", snapshot: { file: "/one.snap", from: "file" } });
    const taken = stepsForConfig(config).map((step) => step.id);
    const left = [
      "talos-firewall",
      "ask-replicas",
      "external-secrets",
      "snapshot-drill",
      "git-keys-land",
      "rollback-one-voter",
      "rollback-one-node",
    ];
    assert.deepEqual(
      taken,
      planSteps(3, MIGRATION_METHODS["restore-file"])
        .filter(({ id, stage }) => !left.includes(id) && stage !== "harden")
        .map(({ id }) => id),
    );
    const look = await standaloneFixture().readState(config);
    const [own, other] = [config, configOf()].map((one) => planPartsOf(look, one));
    assert.notEqual(own!.steps, other!.steps);
    assert.deepEqual([own!.carry, other!.carry], ["restore-file", "migrate"]);
  });

  it("stops nothing, and starts nothing, for a source that stays where it is", () => {
    for (const step of ["stop", "carry", "set-aside", "flip", "roll", "init", "restore"])
      assert.equal(ids("none").includes(step), false, step);
  });

  it("stops only what was snapshotted, and restores before a second node starts (F22, I19)", () => {
    const plan = ids("restore");
    const order = ["snapshot", "inventory-cutover", "stop", "final-snapshot", "set-aside", "restore"];
    assert.deepEqual(
      plan.filter((step) => order.includes(step)),
      order,
    );
    assert.ok(plan.indexOf("restore") < plan.indexOf("follower-1"));
  });

  it("judges what a reseed would lose before it stops anything (I48)", () => {
    const plan = ids("reseed");
    assert.ok(plan.indexOf("reseed-check-backup") < plan.indexOf("pause"));
    assert.ok(plan.indexOf("reseed-check") < plan.indexOf("stop"));
    assert.ok(plan.indexOf("stop") < plan.indexOf("init"));
  });

  it("has a file for each step", () => {
    for (const method of METHOD_NAMES)
      for (const step of planSteps(3, MIGRATION_METHODS[method]))
        assert.ok(findStepFile(step.script), step.script);
  });
});

describe("what a reseed covers (I48)", () => {
  const entry = (name: string, kind = "kv2", mount = "secret/") =>
    ({ name, kind, mount }) as Parameters<typeof coverage>[0][number];

  it("counts by mount and kind what nobody has spoken of, without a name", () => {
    const seen = coverage(
      [entry("secret/app/a"), entry("secret/other"), entry("secret/x"), entry("kv1/y", "kv1", "kv1/")],
      ["secret/app"],
      ["kv1/"],
    );
    assert.deepEqual(seen, {
      rebuilt: 1,
      discarded: 1,
      uncovered: [{ mount: "secret/", kind: "kv2", entries: 2 }],
    });
  });

  it("does not ask for what every new store has", () => {
    const own = [
      entry("sys/policies/acl/root", "policy", "sys/"),
      entry("sys/auth/token/", "auth", "sys/"),
      entry("sys/audit/file/", "audit", "sys/"),
    ];
    assert.deepEqual(coverage(own, [], []).uncovered, []);
    assert.equal(coverage([entry("sys/policies/acl/app", "policy", "sys/")], [], []).uncovered.length, 1);
  });

  it("covers a path and what lies below it, and no other that begins alike", () => {
    assert.equal(covers("secret/app", "secret/app"), true);
    assert.equal(covers("secret/app", "secret/app/a"), true);
    assert.equal(covers("secret/app", "secret/application"), false);
    assert.equal(covers("secret/app/", "secret/app"), false);
  });
});

describe("a server that only its own pod reaches", () => {
  const options = { path: "/scratch/data", nodeId: "openbao-0", address: "openbao-0.internal:8201" };

  it("keeps the audit blocks byte for byte, and nothing else of the source", () => {
    const audit = 'audit "file" "file/" {\n  options {\n    file_path = "/openbao/audit/audit.log"\n  }\n}';
    const source = `ui = true\nlistener "tcp" { address = "[::]:8200" }\nstorage "raft" { path = "/d" }\n${audit}\nservice_registration "kubernetes" {}\n`;
    const text = loopbackConfig(source, options);
    assert.ok(text.includes(audit));
    assert.doesNotMatch(text, /\[::\]|service_registration|"\/d"|ui =/);
    assert.match(text, /address = "127\.0\.0\.1:8200"/);
  });

  it("does the same for a map", () => {
    const audit = { file: { options: { file_path: "/a" } } };
    const text = loopbackConfig({ audit, storage: { raft: { path: "/d" } }, ui: true }, options);
    const made = JSON.parse(text) as Record<string, unknown>;
    assert.deepEqual(made["audit"], audit);
    assert.deepEqual(Object.keys(made).sort(), ["api_addr", "audit", "cluster_addr", "listener", "storage"]);
  });
});

describe("a Job that is run once more", () => {
  it("loses what ties it to its first run, and keeps its own labels", () => {
    const spec = reusableSpec({
      selector: { matchLabels: { "controller-uid": "1" } },
      suspend: true,
      ttlSecondsAfterFinished: 5,
      backoffLimit: 3,
      template: {
        metadata: { labels: { app: "x", "controller-uid": "1", "batch.kubernetes.io/job-name": "old" } },
        spec: { containers: [] },
      },
    });
    assert.deepEqual(spec, {
      suspend: false,
      backoffLimit: 3,
      template: { metadata: { labels: { app: "x" } }, spec: { containers: [] } },
    });
  });
});
