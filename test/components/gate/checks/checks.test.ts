import assert from "node:assert/strict";
import { checks } from "../../../../components/gate/checks/checks.ts";
import { evaluate } from "../../../../components/gate/evaluate.ts";
import { blocks, type GateReport } from "../../../../components/gate/report.ts";
import type { ClusterState } from "../../../../components/gate/read/clusterState.ts";
import { server, template } from "./planted/hazardParts.ts";
import { plantedHazards } from "./planted/plantedHazards.ts";
import type { PlantedHazard } from "./planted/plantedHazard.ts";
import {
  configOf,
  LEASE,
  NOW,
  NS,
  OWNER,
  raftFixture,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { resolveRemedy } from "../../../../components/gate/checks/check.ts";
import { fluxFacts } from "../../../../components/release/flux/fluxFacts.ts";
import { printed } from "../../../support/printed.ts";

/**
 * This config makes every check apply, except those in `onDisk`. Those need a Git checkout, and are tested in
 * readCheckout.test.ts, sharingChecks.test.ts and keys/gitKeyChecks.
 */
const config = configOf({ stage: "verify", backup: { file: "openbao-backup.tar.gz" } });
const onDisk = [
  "git-checkout",
  "git-clean",
  "git-landing",
  "shared-files",
  "unseen-readers",
  "patch-applied",
  "key-copies",
  "key-copies-generation",
  "git-key-generation",
  "git-key-sink",
];
/**
 * These checks warn about every such installation, or about a config key that the planted hazards leave out.
 */
const always = ["backup-off-volume", "snapshot-proved", "plaintext-listener", "weak-seal"];

async function judge(fixture: GateFixture) {
  return reportOn(await fixture.readState(config));
}

function reportOn(state: ClusterState, among = checks, settings = config): GateReport {
  return evaluate({ ok: true, config: settings }, settings, state, among).report;
}

describe("the gate", () => {
  it("has no finding and no warning for a healthy source", async () => {
    const report = await judge(standaloneFixture());
    assert.deepEqual(
      report.rows.filter((row) => !["PASS", "NONE"].includes(row.outcome)).map((row) => row.check.id),
      [],
    );
    assert.equal(blocks(report), false);
  });

  it("does not block a cluster that already runs on Raft with three replicas", async () => {
    const report = await judge(raftFixture());
    assert.equal(blocks(report), false);
    assert.equal(report.observed, "replicas");
  });

  it("accepts the user's own PodDisruptionBudget if the values disable the chart's (I37)", async () => {
    const fixture = standaloneFixture();
    fixture.patch(RELEASE, {
      spec: { values: { server: { ha: { disruptionBudget: { enabled: false } } } } },
    });
    fixture.kube.put("/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/own", {
      spec: { maxUnavailable: 1, selector: { matchLabels: {} } },
    });
    const row = (await judge(fixture)).rows.find(({ check }) => check.id === "one-disruption-budget");
    assert.deepEqual([row?.outcome, row?.judgement.found], ["PASS", "own"]);
  });

  it("accepts a headless Service with another port than the pods have (server.service.port: 443)", async () => {
    const fixture = standaloneFixture();
    fixture.patch(`${NS}/services/openbao-internal`, { spec: { ports: [{ port: 443 }, { port: 8201 }] } });
    const row = (await judge(fixture)).rows.find(({ check }) => check.id === "headless-service");
    assert.deepEqual([row?.outcome, row?.judgement.found], ["PASS", "openbao-internal"]);
  });

  for (const [whose, renewTime, written, serverTime, outcome] of [
    ["this machine's clock is ten minutes ahead", "08:49:55", "08:49:55", "08:50:01", "FAIL"],
    ["the holder's clock is ten minutes behind", "08:49:55", "08:59:55", "09:00:01", "FAIL"],
    ["the holder's clock is ten minutes ahead", "09:08:00", "08:58:00", "09:00:01", "PASS"],
  ] as const)
    it(`judges by the API server's clock whether another run's Lease has expired, if ${whose} (F60)`, async () => {
      const fixture = standaloneFixture();
      const on = (time: string) => `2026-11-24T${time}Z`;
      const fieldsV1 = { "f:spec": { "f:renewTime": {} } };
      fixture.kube.put(LEASE, {
        metadata: { managedFields: [{ manager: "ci", operation: "Update", time: on(written), fieldsV1 }] },
        spec: { holderIdentity: "ci@runner/7", leaseDurationSeconds: 30, renewTime: on(renewTime) },
      });
      const made = { metadata: { creationTimestamp: on(serverTime) } };
      fixture.kube.answer("create", /\/configmaps$/, () => made);
      const row = (await judge(fixture)).rows.find(({ check }) => check.id === "no-other-run");
      assert.equal(row?.outcome, outcome, row?.judgement.found);
    });

  for (const tag of ["2.4.0-corp1", "v2.4.0-r2"])
    it(`accepts a mirror's image tag ${tag} as the running version 2.4.0 (I12)`, async () => {
      const fixture = standaloneFixture();
      fixture.patch(
        STATEFUL_SET,
        template({ containers: [{ name: "openbao", image: `corp/openbao:${tag}` }] }),
      );
      fixture.patch(RELEASE, server({ image: { tag } }));
      const { rows } = await judge(fixture);
      for (const id of ["version-source", "version-target"])
        assert.equal(rows.find(({ check }) => check.id === id)?.outcome, "PASS", id);
    });

  it("says which Kustomization will be suspended, and which will only be told not to reconcile that Kustomization (I38)", async () => {
    const fixture = standaloneFixture();
    const labels = {
      "kustomize.toolkit.fluxcd.io/name": "flux-system",
      "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    };
    const top = OWNER.replace(/infra$/, "flux-system");
    fixture.kube.put(OWNER, { metadata: { labels } }).put(top, { spec: { suspend: false } });
    const row = (await judge(fixture)).rows.find(({ check }) => check.id === "owners-known");
    assert.equal(
      row?.judgement.found,
      "will be suspended: flux-system/infra; will be told not to reconcile it: flux-system/flux-system",
    );
  });

  it("has a unique id in kebab-case, a hazard and a remedy for each check", () => {
    assert.equal(new Set(checks.map((check) => check.id)).size, checks.length);
    for (const check of checks) {
      assert.match(check.id, /^[a-z]+(-[a-z0-9]+)*$/);
      assert.ok(check.hazard.ids.length > 0 && check.hazard.loss !== "", check.id);
      assert.ok(check.remedy !== "" && check.examines !== "", check.id);
    }
  });

  it("never advises to move, rename or delete a HelmRelease, because Flux would uninstall the server (I1)", () => {
    const { remedy } = fluxFacts.fits({ flux: "other/vault" }, config);
    assert.match(
      JSON.stringify(remedy),
      /Do not move, rename or delete the HelmRelease: Flux would uninstall/,
    );
    const urging = checks.filter((check) =>
      /\b(?:move|rename|delete) [^.;]*\bHelmRelease/i.test(
        printed(resolveRemedy(check, config, NOW.toISOString())),
      ),
    );
    assert.deepEqual(urging, []);
  });

  it("is tested with at least one planted hazard for each check", () => {
    const planted = new Set([
      ...plantedHazards.filter((one) => one.beside !== "all").map((one) => one.check),
      ...onDisk,
    ]);
    assert.deepEqual(
      // The hazards for the checks of a rollback are planted in rollback/rollbackChecks/rollback.test.ts.
      checks
        .filter((check) => check.stage !== "rollback")
        .map((check) => check.id)
        .filter((id) => !planted.has(id)),
      [],
    );
  });

  for (const hazard of plantedHazards) {
    const settings = configOf({
      stage: hazard.check === "active-service" ? "land" : "verify",
      ...land(hazard.check),
      ...hazard.config,
    });
    let taken: Promise<ClusterState> | undefined;
    // The state is frozen, so both tests of a hazard can share one reading of it.
    const look = () => (taken ??= planted(hazard).readState(settings));

    it(`uses the check ${hazard.check} to find ${hazard.title}`, async () => {
      const report = reportOn(await look(), checks, settings);
      const row = report.rows.find((one) => one.check.id === hazard.check)!;
      assert.match(row.judgement.found, hazard.found);
      if (hazard.remedy !== undefined) assert.match(printed(row.remedy), hazard.remedy);
      const stops = row.check.severity === "block" && hazard.isOnlyWarning !== true;
      const complaint = stops ? ["FAIL", "UNKNOWN"] : ["WARN"];
      assert.ok(complaint.includes(row.outcome), `${row.outcome}: ${row.judgement.found}`);
      if (stops) assert.equal(blocks(report), true);
    });

    if (hazard.beside === "all") continue;
    const eyes = [hazard.check, ...(hazard.beside ?? [])].sort();
    it(`has no other check than ${eyes.join(", ")} that finds ${hazard.title}`, async () => {
      const apart = [...always, ...onDisk].filter((id) => !eyes.includes(id));
      const others = checks.filter((check) => !apart.includes(check.id));
      const seen = reportOn(await look(), others, settings);
      // Exactly these checks must find the hazard, so that none is removed needlessly below.
      assert.deepEqual(
        complaints(seen)
          .map((line) => line.split(":")[0])
          .sort(),
        eyes,
        "these checks see the planted hazard: plant less, or name the others in its `beside`",
      );
      const without = others.filter((check) => !eyes.includes(check.id));
      const report = reportOn(await look(), without, settings);
      assert.deepEqual(complaints(report), []);
      assert.equal(blocks(report), false);
    });
  }
});

function planted(hazard: PlantedHazard): GateFixture {
  const fixture = (hazard.fixture ?? standaloneFixture)();
  hazard.plant(fixture);
  return fixture;
}

function complaints(report: GateReport): string[] {
  return report.rows
    .filter((row) => ["FAIL", "UNKNOWN", "WARN"].includes(row.outcome))
    .map((row) => `${row.check.id}: ${row.judgement.found}`);
}

function land(check: string): object {
  if (check === "alert-rules") return { alerts: { enabled: true } };
  return check === "active-service" ? { git: { checkout: ".", helmRelease: "package.json" } } : {};
}
