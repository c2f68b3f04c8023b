import assert from "node:assert/strict";
import { MIGRATION_STAGES } from "../../../../components/config/configSchema.ts";
import { askedSource } from "../../../support/fixtures/externalFixture.ts";
import {
  LEASE,
  NOW,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import {
  landed,
  landedWith,
  sealed,
  UNTIL_BACKUP,
  UNTIL_UNSEAL,
  withJournal,
} from "../../../support/fixtures/movedStates.ts";
import { shown } from "../../../support/fixtures/updatedServers.ts";
import { OperatedCluster, podPath } from "../../cli/servers/operatedCluster.ts";

const statusOf = async (fixture: GateFixture, values = {}) =>
  (await shown(fixture, { delivery: "external", stage: "cutover", ...values })).text;

function running(fixture: GateFixture): GateFixture {
  const spec = { holderIdentity: "ci@runner/7-1", renewTime: NOW.toISOString(), leaseDurationSeconds: 30 };
  fixture.kube.put(LEASE, { spec });
  return fixture;
}

describe("the status while the user's Helm values are awaited", () => {
  it("shows stage cutover as waiting, and mentions no waiting run once the run has ended", async () => {
    const text = await statusOf(askedSource());
    assert.match(text, /cutover waiting.*Step ask-raft-values has asked for Helm values.*To continue stage/);
    assert.doesNotMatch(text, /The run waits|INTERRUPTED/);
  });

  it("says that the run waits for the values while a run holds the Lease", async () => {
    assert.match(await statusOf(running(askedSource())), /The run waits for you to apply the Helm values/);
  });

  it("does not ask for the values before the guard file is on the volume", async () => {
    const fixture = withJournal(askedSource(), [
      ...UNTIL_BACKUP,
      ["pause", "done"],
      ["ask-raft-values", "act"],
    ]);
    assert.doesNotMatch(await statusOf(running(fixture)), /Helm values/);
  });

  it("warns against applying the old values while no rollback is running", async () => {
    const fixture = withJournal(askedSource(), [
      ...UNTIL_BACKUP,
      ["pause", "done"],
      ["rollback-begin", "done", { way: "keep-writes" }],
      ["rollback-ask-values", "act", { asked: "undo" }],
    ]);
    assert.match(await statusOf(fixture, { rollback: "keep-writes" }), /only while the rollback is running/);
  });
});

describe("the status after the migration", () => {
  const afterApplying = (tag: string) => after(new OperatedCluster().apply(tag));
  const after = ({ fixture }: OperatedCluster) => {
    const passed = MIGRATION_STAGES.map((stage) => [`passed-${stage}`, "done"] as const);
    return statusOf(withJournal(fixture, passed), { delivery: "flux", stage: "land" });
  };

  it("advises the command restart while pods lack the image that was applied", async () => {
    assert.match(await afterApplying("2.7.3"), /2\.7\.3 has not reached openbao-0, openbao-1.*run restart/);
  });

  it("advises the command restart if the pod template has changed but the image has not", async () => {
    assert.match(await afterApplying("2.4.0"), /pod template has not reached openbao-0, .*run restart/);
  });

  it("advises the command report if every pod is up to date", async () => {
    assert.match(await after(new OperatedCluster()), /run report/);
  });

  it("names the pods that are older than the server config", async () => {
    const cluster = new OperatedCluster();
    const managedFields = [{ manager: "helm", time: "2026-11-02T00:00:00Z", fieldsV1: { "f:data": {} } }];
    cluster.fixture.patch(`${NS}/configmaps/openbao-config`, { metadata: { managedFields } });
    for (const n of [0, 1, 2])
      cluster.fixture.patch(podPath(n), { metadata: { creationTimestamp: `2026-11-0${n + 1}T00:00:00Z` } });
    assert.match(await after(cluster), /ConfigMap has not reached openbao-0 yet.*run restart/);
  });

  for (const mark of ["leader-only", "self-heal-off"])
    it(`advises the command restart if an interrupted run left the annotation ${mark} on the Service, unless a run is in progress`, async () => {
      const cluster = new OperatedCluster();
      const annotations = { [`openbao-raft-migration/${mark}`]: "true" };
      cluster.fixture.kube.put(`${NS}/services/openbao`, { metadata: { annotations } });
      const advice = /An interrupted run.*run restart/;
      assert.match(await statusOf(cluster.journal().fixture), advice);
      assert.match(await after(cluster), advice);
      running(cluster.fixture);
      assert.doesNotMatch(await after(cluster), /An interrupted run|run restart/);
    });

  it("advises the command unseal if the last pod that was replaced is not back yet", async () => {
    const cluster = new OperatedCluster();
    cluster.fixture.kube.drop(podPath(2));
    assert.match(await after(cluster), /waits for openbao-2.*run unseal/);
  });
});

describe("the status after a rollback by hand", () => {
  const onRaft = [...UNTIL_UNSEAL, ["unseal-0", "done"]] as const;
  const fenced = () => withJournal(standaloneFixture(), [...onRaft, ["fence-file-storage", "done"]]);

  it("advises finishing it with --discard-writes, and offers neither a stage nor a rollback that keeps the writes", async () => {
    const text = await statusOf(fenced());
    assert.match(text, /rollback .*--discard-writes/);
    assert.doesNotMatch(text, /run stage|keep every write/);
  });

  it("refers to the manual if there was no fence file yet, so that old Helm values alone could have started the file storage", async () => {
    const text = await statusOf(withJournal(standaloneFixture(), onRaft));
    assert.match(text, /rollback\.md#by-hand/);
    assert.doesNotMatch(text, /run stage|--discard-writes/);
  });

  it("does not advise --discard-writes while the server on file storage is sealed", async () =>
    assert.doesNotMatch(await statusOf(sealed(fenced())), /--discard-writes/));
});

describe("the status while stage land waits for the merge", () => {
  const git = { checkout: "../my repo", helmRelease: "release.yaml" };
  const waiting = (remote = "forge") =>
    withJournal(landed(), [
      ...landedWith(3).slice(0, -2),
      ["land-git", "done"],
      ["resume", "refused", { merge: { stage: "land", remote } }],
    ]);
  const textOf = (fixture: GateFixture, values: object) =>
    statusOf(fixture, { delivery: "flux", stage: "land", ...values });

  it("says to push, to merge and to repeat the command, and still offers the rollback", async () =>
    assert.match(
      await textOf(waiting(), { git }),
      /land waiting.*git -C '\.\.\/my repo' push forge openbao-raft.*Merge branch.* land\b.*rollback/,
    ));

  it("names the values file if there is no checkout", async () =>
    assert.match(
      await textOf(waiting(), { valuesFile: "new.yaml" }),
      /values in new\.yaml .* push and merge/,
    ));

  it("prints no git push if git.push is set, or if the journal has no usable remote", async () => {
    assert.doesNotMatch(await textOf(waiting(), { git: { ...git, push: true } }), /git -C/);
    assert.doesNotMatch(await textOf(waiting("--force"), { git }), /git -C/);
  });

  it("asks for no merge during a run, a rollback or an outage", async () => {
    const down = [0, 1, 2].reduce((fixture, at) => sealed(fixture, `openbao-${at}`), waiting());
    for (const text of [
      await textOf(running(waiting()), { git }),
      await textOf(waiting(), { git, rollback: "keep-writes" }),
      await textOf(down, { git }),
    ])
      assert.doesNotMatch(text, /git -C|Merge branch/);
  });
});
