import assert from "node:assert/strict";
import { printed } from "../../support/printed.ts";
import { parseConfig } from "../../../config.ts";
import {
  MIGRATION_METHODS,
  METHOD_NAMES,
  type MethodName,
} from "../../../components/config/migrationMethod.ts";
import { coverage, covers } from "../../../components/openbao/inventory/coverage.ts";
import { loopbackConfig } from "../../../components/openbao/config/loopbackConfig.ts";
import { planSteps, stepsForConfig } from "../../../components/run/plan.ts";
import { findStepFile } from "../../../components/steps/loadStep.ts";
import { reusableSpec } from "../../../components/steps/backup/reseedTemplates.ts";
import { planPartsOf } from "../../../components/gate/derived/planParts.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture.ts";

function faults(values: Record<string, unknown>): string[] {
  const result = parseConfig({ stage: "network", ...values });
  return result.ok ? [] : result.findings.map((one) => one.key.replace("openbao-migration:", ""));
}

describe("the config of the migration methods", () => {
  const snapshot = { file: "/backup/one.snap" };

  it("is accepted if it has the keys that the chosen method needs", () => {
    assert.deepEqual(faults({ carry: "migrate" }), []);
    assert.deepEqual(faults({ carry: "none", snapshot }), []);
    assert.deepEqual(faults({ carry: "restore", snapshot: { ...snapshot, from: "file" } }), []);
    assert.deepEqual(faults({ carry: "reseed", reseed: { discard: ["secret/"] } }), []);
  });

  it("is refused with a list of all keys that the chosen method needs but that are missing, or that belong to another method", () => {
    assert.deepEqual(faults({ carry: "restore" }), ["snapshot"]);
    assert.deepEqual(faults({ carry: "reseed", snapshot }), ["snapshot", "reseed"]);
    assert.deepEqual(faults({ carry: "migrate", snapshot, reseed: { discard: ["x"] } }), [
      "snapshot",
      "reseed",
    ]);
    assert.deepEqual(faults({ carry: "none", snapshot: { ...snapshot, from: "file" } }), ["snapshot.from"]);
  });

  it("is refused if it discards the writes with carry: none, or sets cleanup for methods that keep no file storage (F67)", () => {
    const cleanup = { fileData: "data-openbao-0" };
    const reseed = { discard: ["x"] };
    assert.deepEqual(faults({ carry: "none", snapshot, rollback: "discard-writes" }), ["rollback"]);
    // The gate, and not the config, checks which storage the source had.
    assert.deepEqual(faults({ carry: "reseed", reseed, rollback: "discard-writes" }), []);
    for (const values of [
      { carry: "none", snapshot },
      { carry: "reseed", reseed },
    ]) {
      const git = { checkout: ".", helmRelease: "a.yaml" };
      assert.deepEqual(faults({ ...values, stage: "land", git, cleanup }), ["cleanup"]);
    }
    assert.deepEqual(faults({ rollback: "discard-writes" }), []);
    assert.equal(parseOptions(["--carry", "none", "--rollback", "cutover"]).rollbackMode, "one-node");
    assert.throws(
      () => parseOptions(["--carry", "restore", "--rollback", "cutover"]),
      /only a migration from file storage/,
    );
  });

  it("reports all faults at once, so that an invalid key hides no conflict between other keys", () => {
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

  it("reports only the invalid key, and no conflict between that key and others", () => {
    assert.deepEqual(faults({ carry: "everything", snapshot, rollback: "discard-writes" }), ["carry"]);
    assert.deepEqual(faults({ carry: "restore", snapshot: { file: {} } }), ["snapshot.file"]);
  });

  it("is refused with an unknown key or an unknown method", () => {
    assert.deepEqual(faults({ carry: "restore", snapshot: { ...snapshot, maxAge: 3 } }), ["snapshot.maxAge"]);
    assert.deepEqual(faults({ carry: "everything" }), ["carry"]);
  });
});

describe("the plan of each migration method", () => {
  const ids = (method: MethodName) => planSteps(3, MIGRATION_METHODS[method]).map((step) => step.id);

  it("determines the steps and the plan digest for a config, here one that restores from a file", async () => {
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

  it("has no step that stops, copies or initialises the server with carry none", () => {
    for (const step of ["stop", "carry", "set-aside", "flip", "roll", "init", "restore"])
      assert.equal(ids("none").includes(step), false, step);
  });

  it("takes a snapshot before the stop with carry restore, and restores it before a second node starts (F22, I19)", () => {
    const plan = ids("restore");
    const order = ["snapshot", "inventory-cutover", "stop", "final-snapshot", "set-aside", "restore"];
    assert.deepEqual(
      plan.filter((step) => order.includes(step)),
      order,
    );
    assert.ok(plan.indexOf("restore") < plan.indexOf("follower-1"));
  });

  it("has, with carry reseed, the steps that check what would be lost before the steps pause and stop (I48)", () => {
    const plan = ids("reseed");
    assert.ok(plan.indexOf("reseed-check-backup") < plan.indexOf("pause"));
    assert.ok(plan.indexOf("reseed-check") < plan.indexOf("stop"));
    assert.ok(plan.indexOf("stop") < plan.indexOf("init"));
  });

  it("has a script file for each step", () => {
    for (const method of METHOD_NAMES)
      for (const step of planSteps(3, MIGRATION_METHODS[method]))
        assert.ok(findStepFile(step.script), step.script);
  });
});

describe("the check of which items a reseed covers (I48)", () => {
  const entry = (name: string, kind = "kv2", mount = "secret/") =>
    ({ name, kind, mount }) as Parameters<typeof coverage>[0][number];

  it("counts the items that are neither rebuilt nor discarded by mount and kind, without their names", () => {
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

  it("ignores the items that every new store has, such as the root policy", () => {
    const own = [
      entry("sys/policies/acl/root", "policy", "sys/"),
      entry("sys/auth/token/", "auth", "sys/"),
      entry("sys/audit/file/", "audit", "sys/"),
    ];
    assert.deepEqual(coverage(own, [], []).uncovered, []);
    assert.equal(coverage([entry("sys/policies/acl/app", "policy", "sys/")], [], []).uncovered.length, 1);
  });

  it("lets a path cover itself and everything below it, but no other path with the same prefix", () => {
    assert.equal(covers("secret/app", "secret/app"), true);
    assert.equal(covers("secret/app", "secret/app/a"), true);
    assert.equal(covers("secret/app", "secret/application"), false);
    assert.equal(covers("secret/app/", "secret/app"), false);
  });
});

describe("the config for a temporary server that listens only on loopback", () => {
  const options = { path: "/scratch/data", nodeId: "openbao-0", address: "openbao-0.internal:8201" };

  it("keeps the source's audit blocks byte for byte, and nothing else from an HCL config", () => {
    const audit = 'audit "file" "file/" {\n  options {\n    file_path = "/openbao/audit/audit.log"\n  }\n}';
    const source = `ui = true\nlistener "tcp" { address = "[::]:8200" }\nstorage "raft" { path = "/d" }\n${audit}\nservice_registration "kubernetes" {}\n`;
    const text = loopbackConfig(source, options);
    assert.ok(text.includes(audit));
    assert.doesNotMatch(text, /\[::\]|service_registration|"\/d"|ui =/);
    assert.match(text, /address = "127\.0\.0\.1:8200"/);
  });

  it("keeps only the audit settings from a config that is a map", () => {
    const audit = { file: { options: { file_path: "/a" } } };
    const text = loopbackConfig({ audit, storage: { raft: { path: "/d" } }, ui: true }, options);
    const made = JSON.parse(text) as Record<string, unknown>;
    assert.deepEqual(made["audit"], audit);
    assert.deepEqual(Object.keys(made).sort(), ["api_addr", "audit", "cluster_addr", "listener", "storage"]);
  });
});

describe("the spec of a Job that is run again", () => {
  it("loses the selector, labels and TTL of its first run, and keeps the user's labels", () => {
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
