import assert from "node:assert/strict";
import { parseConfig } from "../../../../../../config.ts";
import { checks } from "../../../../../../components/gate/checks/checks.ts";
import { findingLines } from "../../../../../../components/gate/findingLines.ts";
import { blocks, formatReport, type GateReport } from "../../../../../../components/gate/report.ts";
import { keyFingerprint } from "../../../../../../components/openbao/keys/proveKey.ts";
import { VALUES_ANNOTATION } from "../../../../../../components/release/values/originalValues.ts";
import {
  configOf,
  JOURNAL,
  journalOf,
  LEASE,
  NS,
  raftFixture,
  RELEASE,
  SECRET,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../../support/fixtures/gateFixture.ts";

const config = configOf({ stage: "replicas", rollback: "discard-writes" });
const MOVED = [
  ["stop", "done"],
  ["carry", "done"],
  ["roll", "act"],
] as const;

async function judge(fixture: GateFixture, settings = config, among = checks): Promise<GateReport> {
  return (await fixture.gate(settings, among)).report;
}

/** Returns a cluster on Raft before stage land, whose HelmRelease has the record of the old values. */
function moved(): GateFixture {
  const fixture = raftFixture();
  fixture.kube.put(JOURNAL, journalOf(...MOVED));
  return fixture.patch(RELEASE, { metadata: { annotations: { [VALUES_ANNOTATION]: "{}" } } });
}

/** The record of stage backup after it has tested another key than the one in the Secret. */
const ANOTHER_KEY = { store: "store", fingerprint: keyFingerprint("aa".repeat(32), "store") };

const tagged = (tag: string) => ({ spec: { values: { server: { image: { tag } } } } });

const outcomes = (report: GateReport, ...which: string[]) =>
  report.rows.filter((row) => which.includes(row.outcome)).map((row) => row.check.id);

describe("the gate of a rollback (hazard F67)", () => {
  it("allows a rollback before stage land, and warns about the writes that will be lost", async () => {
    const report = await judge(moved());
    assert.equal(blocks(report), false);
    assert.deepEqual(outcomes(report, "WARN"), ["rollback-loss"]);
    assert.match(formatReport(report), /^Nothing stops the rollback\./);
    assert.match(
      findingLines(report).join("\n"),
      /last current at 2026-11-24T08:00:00\.000Z, 60 minutes ago, and everything written since then is lost/,
    );
  });

  it("warns about lost writes only through the check rollback-loss", async () => {
    const report = await judge(
      moved(),
      config,
      checks.filter((one) => one.id !== "rollback-loss"),
    );
    assert.deepEqual(outcomes(report, "WARN"), []);
    assert.doesNotMatch(formatReport(report), /is lost/);
  });

  it("blocks a rollback after a restore or a reseed has set the old store aside, and says that this store is still complete (F67)", async () => {
    const fixture = moved();
    fixture.kube.put(JOURNAL, journalOf(...MOVED, ["set-aside", "act"]));
    const report = await judge(fixture);
    assert.deepEqual(outcomes(report, "FAIL"), ["rollback-file-data"]);
    assert.match(
      findingLines(report).join("\n"),
      /docs\/data-paths\.md#rolling-back\. The old store is still complete .* do not delete/,
    );
  });

  const claim = `${NS}/persistentvolumeclaims/data-openbao-0`;
  const losses: [title: string, plant: (fixture: GateFixture) => unknown, remedy: RegExp][] = [
    [
      "was deleted by the cleanup",
      ({ kube }) => kube.put(JOURNAL, journalOf(...MOVED, ["cleanup-file-data", "act"])),
      /Stay on Raft/,
    ],
    ["has lost its claim", ({ kube }) => kube.drop(claim), /create the claim again/],
    [
      "is on a claim that is being deleted",
      (fixture) => fixture.patch(claim, { metadata: { deletionTimestamp: "2026-11-24T08:00:00Z" } }),
      /cannot cancel the deletion/,
    ],
  ];
  for (const [title, plant, remedy] of losses)
    it(`says what to do if the file storage ${title} (F38)`, async () => {
      const fixture = moved();
      plant(fixture);
      assert.match(findingLines(await judge(fixture)).join("\n"), remedy);
    });

  it("allows the rollback of a reseed, whatever key the Secret has, but only if the source was on file storage (F67)", async () => {
    const reseed = configOf({
      stage: "replicas",
      rollback: "discard-writes",
      carry: "reseed",
      reseed: { discard: ["secret/"] },
    });
    const found = async (storage: string) => {
      const fixture = moved();
      const proved = ["key-proof", "done", ANOTHER_KEY] as const;
      fixture.kube.put(JOURNAL, journalOf(proved, ["set-aside", "act", { storage }], ["init", "done"]));
      return outcomes(await judge(fixture, reseed), "FAIL", "UNKNOWN");
    };
    assert.deepEqual(await found("file"), []);
    assert.deepEqual(await found("raft"), ["rollback-file-data"]);
  });

  it("has no finding if nothing has been migrated yet", async () => {
    const report = await judge(standaloneFixture());
    assert.deepEqual(outcomes(report, "FAIL", "UNKNOWN", "WARN"), []);
  });

  it("allows a rollback despite a sealed node, two missing nodes and closed ports, which block the migration", async () => {
    const fixture = moved();
    for (const n of [1, 2]) {
      fixture.kube.drop(`${NS}/pods/openbao-${n}`);
      delete fixture.servers[`openbao-${n}`];
    }
    Object.assign(fixture.servers["openbao-0"]!, { isLeader: false, health: 503 });
    fixture.servers["openbao-0"]!.seal["sealed"] = true;
    fixture.kube.drop("/apis/networking.k8s.io/v1/namespaces/openbao/networkpolicies/openbao-raft");
    assert.deepEqual(outcomes(await judge(fixture), "FAIL", "UNKNOWN"), []);
    const forward = await judge(fixture, configOf({ stage: "replicas" }));
    assert.equal(blocks(forward), true);
  });

  it("says which values the rollback sets in place of the defaults of a chart that may have changed (I12)", async () => {
    const found = async (fixture: GateFixture) => {
      const row = (await judge(fixture)).rows.find(({ check }) => check.id === "rollback-version")!;
      return `${row.outcome} ${row.judgement.found}`;
    };
    const range = { spec: { chart: { spec: { version: "0.x" } } } };
    assert.equal(await found(moved()), "PASS the server starts on the old storage with chart openbao 0.29.2");
    assert.match(await found(moved().patch(RELEASE, range)), /^PASS .* the rollback sets server.image.tag$/);
    assert.match(await found(moved().patch(RELEASE, tagged("2.7.0"))), /^PASS .* sets server.image.tag$/);
    assert.match(
      await found(moved().patch(RELEASE, range).patch(RELEASE, tagged("2.6.1"))),
      /^PASS .* starts/,
    );
    assert.match(await found(standaloneFixture().patch(RELEASE, range)), /^NONE/);
  });

  it("ignores an expired waiver for a check of the migration", async () => {
    const waivers = [{ check: "source-unsealed", reason: "r", expires: "2026-01-01" }];
    const back = configOf({ stage: "replicas", rollback: "discard-writes", waivers });
    assert.equal(blocks(await judge(moved(), back)), false);
    assert.equal(blocks(await judge(moved(), configOf({ stage: "replicas", waivers }))), true);
  });

  const hazards: readonly [
    check: string,
    title: string,
    found: RegExp,
    plant: (fixture: GateFixture) => unknown,
    settings?: typeof config,
  ][] = [
    [
      "rollback-shares",
      "key holders whose shares were never tested on the old store (F24)",
      /shares were not/,
      ({ kube }) =>
        kube.put(JOURNAL, journalOf(["key-proof", "done", ANOTHER_KEY], ...MOVED, ["unseal-0", "done"])),
      configOf({ stage: "replicas", rollback: "discard-writes", unseal: "people" }),
    ],
    [
      "rollback-not-landed",
      "a migration that stage land has made permanent",
      /made permanent by stage land at 2026-11-24T08:03.*60 minutes ago, and every write since then would be lost/,
      ({ kube }) => kube.put(JOURNAL, journalOf(...MOVED, ["resume", "act"])),
    ],
    [
      "rollback-not-landed",
      "a release on Raft that is not paused, whatever the journal says",
      /made permanent by stage land/,
      (fixture) =>
        fixture.patch(RELEASE, { metadata: { annotations: { "openbao-raft-migration/paused": null } } }),
    ],
    [
      "rollback-old-values",
      "no record of the old Helm values (I1)",
      /raft, and the old values are not recorded/,
      (fixture) => fixture.patch(RELEASE, { metadata: { annotations: { [VALUES_ANNOTATION]: null } } }),
    ],
    [
      "rollback-key",
      "a key in the Secret that is not the one that unseals the old store (F24, F26)",
      /is not the key that unseals the old store/,
      ({ kube }) => kube.put(JOURNAL, journalOf(...MOVED, ["key-proof", "done", ANOTHER_KEY])),
    ],
    [
      "rollback-version",
      "a chart with another default config, and no record of the config that the server ran with (I12)",
      /chart openbao 0\.30\.9 may not start .* history no longer shows server\.standalone\.config/,
      (fixture) =>
        fixture.patch(RELEASE, {
          spec: {
            chart: { spec: { version: "0.30.9" } },
            values: { server: { standalone: { config: null } } },
          },
        }),
    ],
    [
      "rollback-version",
      "an image tag that may be OpenBao 2.7, which has no file storage (I12)",
      /server\.image\.tag latest names no version/,
      (fixture) => fixture.patch(RELEASE, tagged("latest")),
    ],
    [
      "rollback-file-data",
      "that the data claim is missing (F38)",
      /no claim data-openbao-0/,
      ({ kube }) => kube.drop(`${NS}/persistentvolumeclaims/data-openbao-0`),
    ],
    [
      "rollback-same-volume",
      "a first server that has joined again on a new volume (F38)",
      /claim data-openbao-0 was created after the cutover/,
      (fixture) =>
        fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
          metadata: { creationTimestamp: "2099-01-01T00:00:00Z" },
        }),
    ],
    [
      "rollback-file-data",
      "a file storage that cleanup has removed",
      /cleanup has deleted the old store/,
      ({ kube }) => kube.put(JOURNAL, journalOf(...MOVED, ["cleanup-file-data", "act"])),
    ],
    [
      "key-secret-present",
      "that the key Secret is missing (F25)",
      /no such Secret/,
      ({ kube }) => kube.drop(SECRET),
    ],
    [
      "no-other-run",
      "another run in progress (F8)",
      /other/,
      ({ kube }) =>
        kube.put(LEASE, {
          spec: { holderIdentity: "other", renewTime: "2026-11-24T09:00:00Z", leaseDurationSeconds: 30 },
        }),
    ],
    [
      "stateful-set-exists",
      "that the StatefulSet is missing (F41)",
      /no such StatefulSet/,
      ({ kube }) => kube.drop(STATEFUL_SET),
    ],
  ];
  it("is tested with a planted hazard for each blocking check, and has rollback-loss as its only warning", () => {
    const planted = hazards.map(([check]) => check);
    // The checks of the other rollback modes have their own tests below.
    const own = checks.filter(
      ({ stage, severity, rollbackModes }) =>
        stage === "rollback" && severity === "block" && rollbackModes?.includes("discard-writes") !== false,
    );
    assert.deepEqual(
      own.map(({ id }) => id).filter((id) => !planted.includes(id)),
      [],
    );
    const warn = checks.filter(({ stage, severity }) => stage === "rollback" && severity === "warn");
    assert.deepEqual(
      warn.map(({ id }) => id),
      ["rollback-loss"],
    );
  });

  for (const [check, title, found, plant, settings = config] of hazards) {
    it(`blocks the rollback only through the check ${check} if it finds ${title}`, async () => {
      const fixture = moved();
      plant(fixture);
      const row = (await judge(fixture, settings)).rows.find((one) => one.check.id === check)!;
      assert.match(row.judgement.found, found);
      assert.equal(blocks(await judge(fixture, settings)), true);
      const without = checks.filter((one) => one.id !== check && one.id !== "unseal-key-shape");
      assert.equal(blocks(await judge(fixture, settings, without)), false);
    });
  }
});

describe("the gate after a finished rollback (hazard F68)", () => {
  const after = [...MOVED, ["rollback-begin", "act"], ["rollback-resume", "done"]] as const;

  it("lets a new migration start, and counts no stage of the earlier migration as done", async () => {
    const fixture = standaloneFixture();
    const backup = [
      ["inventory-backup", "done"],
      ["file-copy", "done"],
    ] as const;
    fixture.kube.put(JOURNAL, journalOf(...backup, ...after));
    const report = await judge(fixture, configOf({ stage: "replicas" }));
    assert.equal(blocks(report), false);
    assert.equal(report.observed, "none");
  });

  it("accepts a follower's leftover volume only if the rollback has set aside the Raft state on that very volume (hazard I33)", async () => {
    const fixture = standaloneFixture();
    fixture.kube
      .put(`${NS}/persistentvolumeclaims/data-openbao-1`, {
        metadata: { uid: "u1" },
        status: { phase: "Bound" },
      })
      .put(JOURNAL, journalOf(...after, ["rollback-set-aside-1", "done", { claimUid: "u1" }]));
    const forward = configOf({ stage: "replicas" });
    assert.equal(blocks(await judge(fixture, forward)), false);
    fixture.kube.put(JOURNAL, journalOf(...after, ["rollback-set-aside-1", "done", { claimUid: "u2" }]));
    assert.deepEqual(outcomes(await judge(fixture, forward), "FAIL"), ["raft-leftovers"]);
  });
});

describe("the config parser, for rollback and cleanup,", () => {
  const keys = (raw: Record<string, unknown>) => {
    const result = parseConfig(raw);
    return result.ok ? [] : result.findings.map((finding) => finding.key);
  };
  const git = { checkout: "x", helmRelease: "y" };

  it("requires no Git checkout for a rollback", () =>
    assert.deepEqual(keys({ stage: "land", rollback: "discard-writes" }), []));

  it("accepts cleanup at stage land with the name of the first server's claim", () =>
    assert.deepEqual(keys({ stage: "land", git, cleanup: { fileData: "data-openbao-0" } }), []));

  it("refuses cleanup with another claim's name, before stage land, or together with rollback, and reports all three at once", () => {
    const cleanup = { fileData: "data-openbao-1" };
    assert.deepEqual(keys({ stage: "land", git, cleanup }), ["openbao-migration:cleanup.fileData"]);
    assert.deepEqual(keys({ stage: "verify", rollback: "discard-writes", cleanup }), [
      "openbao-migration:cleanup",
      "openbao-migration:cleanup",
      "openbao-migration:cleanup.fileData",
    ]);
  });
});

describe("the gate of a rollback that keeps the writes (hazard F67)", () => {
  const by = (rollback: string) => configOf({ stage: "replicas", rollback });
  const wrote = (fixture: GateFixture, ...more: [step: string, kind: string][]) => {
    fixture.kube.put(JOURNAL, journalOf(["pause", "done"], ...MOVED, ...more));
    return fixture;
  };
  const leaderless = (fixture: GateFixture) => {
    for (const server of Object.values(fixture.servers))
      Object.assign(server, { health: 429, isLeader: false });
    return fixture;
  };

  for (const rollbackMode of ["keep-writes", "one-node"]) {
    it(`allows the mode ${rollbackMode} while the cluster has a leader, and warns about no loss`, async () =>
      assert.deepEqual(outcomes(await judge(moved(), by(rollbackMode)), "FAIL", "UNKNOWN", "WARN"), []));

    it(`blocks the mode ${rollbackMode} if followers have joined and the cluster has no leader`, async () => {
      const report = await judge(leaderless(wrote(moved(), ["follower-1", "act"])), by(rollbackMode));
      assert.deepEqual(outcomes(report, "FAIL"), ["rollback-every-write"]);
      assert.match(formatReport(report), /exec -it openbao-2 -- bao operator unseal/);
      assert.doesNotMatch(formatReport(report), /--discard-writes/);
    });

    it(`blocks the mode ${rollbackMode} once a rollback that discards the writes has moved files`, async () => {
      const report = await judge(
        wrote(moved(), ["rollback-begin", "act"], ["rollback-swap", "act"]),
        by(rollbackMode),
      );
      assert.deepEqual(outcomes(report, "FAIL"), ["rollback-every-write"]);
    });

    it(`names the permissions that the token lacks for the mode ${rollbackMode} (hazard F27)`, async () => {
      const fixture = moved();
      for (const server of Object.values(fixture.servers)) server.capabilities = ["read"];
      const report = await judge(fixture, by(rollbackMode));
      assert.deepEqual(outcomes(report, "FAIL"), ["rollback-vote-rights"]);
      assert.match(formatReport(report), /sys\/storage\/raft\/demote needs update/);
    });
  }

  it("needs no leader for the mode keep-writes if the first server has been the only voter", async () =>
    assert.deepEqual(outcomes(await judge(leaderless(wrote(moved())), by("keep-writes")), "FAIL"), []));
});
