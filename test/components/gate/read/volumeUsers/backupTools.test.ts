import assert from "node:assert/strict";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { NS, standaloneFixture, STATEFUL_SET } from "../../../../support/fixtures/gateFixture.ts";
import { addFileBackup, VELERO } from "../../../../support/fixtures/veleroFixtures.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

const POD = `${NS}/pods/openbao-0`;
const CLAIM = `${NS}/persistentvolumeclaims/data-openbao-0`;
const SCHEDULES = "/apis/k8up.io/v1/namespaces/openbao/schedules";
const SOURCES = "/apis/volsync.backube/v1alpha1/namespaces/openbao/replicationsources";
const SCHEDULE = { [`${SCHEDULES}/nightly`]: { spec: { backup: { schedule: "@daily" } } } };
const SNAPSHOT = ["bao", "operator", "raft", "snapshot", "save", "/tmp/raft.snap"];

async function foundWith(objects: Readonly<Record<string, object | undefined>>): Promise<string> {
  const fixture = standaloneFixture();
  for (const [path, patch = {}] of Object.entries(objects)) fixture.patch(path, patch);
  return (await gateRow(fixture, "volume-users")).found;
}

const annotated = (key: string, value: string): object => ({ metadata: { annotations: { [key]: value } } });

describe("the check volume-users, for backup tools that have no pod between two backups (F89),", () => {
  for (const [tool, path, key, value] of [
    ["K8up", POD, "k8up.io/backupcommand", "tar -C /openbao/data -cf - ."],
    ["K8up", CLAIM, "k8up.io/backup", "true"],
    ["Velero", POD, "pre.hook.backup.velero.io/command", '["fsfreeze", "-f", "/openbao/data"]'],
    ["Velero", POD, "backup.velero.io/backup-volumes", "audit,data"],
    ["Kasten", STATEFUL_SET, "kanister.kasten.io/blueprint", "files"],
    ["Stash", CLAIM, "stash.appscode.com/backup-blueprint", "files"],
    ["KubeStash", STATEFUL_SET, "blueprint.kubestash.com/name", "files"],
  ] as const)
    it(`names ${tool} by the annotation ${key}, without printing the annotation's value`, async () => {
      const found = await foundWith({ [path]: annotated(key, value) });
      assert.ok(
        found.startsWith(tool) && found.endsWith(`(annotation ${key})`) && !found.includes(value),
        found,
      );
    });

  it("ignores backups of other volumes, a claim that opts out, and hooks that take Raft snapshots", async () => {
    for (const objects of [
      { [POD]: annotated("backup.velero.io/backup-volumes", "plugins,metadata") },
      { [POD]: annotated("pre.hook.backup.velero.io/command", JSON.stringify(SNAPSHOT)) },
      { ...SCHEDULE, [CLAIM]: annotated("k8up.io/backup", "false") },
      { [`${SOURCES}/other`]: { spec: { sourcePVC: "other" } } },
    ])
      assert.equal(await foundWith(objects), "none");
  });

  it("names Velero's annotation for the audit volume unless the pod template passes it on to every server", async () => {
    const annotation = annotated("backup.velero.io/backup-volumes", "audit,metadata");
    assert.match(
      await foundWith({ [POD]: annotation }),
      /^Velero backs up the audit claim audit-openbao-0, but not/,
    );
    assert.equal(
      await foundWith({ [POD]: annotation, [STATEFUL_SET]: { spec: { template: annotation } } }),
      "none",
    );
  });

  it("names a K8up Schedule and a VolSync ReplicationSource", async () =>
    assert.match(
      await foundWith({ ...SCHEDULE, [`${SOURCES}/bao`]: { spec: { sourcePVC: "data-openbao-0" } } }),
      /^K8up .*\(Schedule nightly\), VolSync .*\(ReplicationSource bao\)$/,
    ));

  it("adds no finding if listing K8up Schedules and VolSync ReplicationSources is forbidden", async () => {
    const fixture = standaloneFixture();
    for (const path of [SCHEDULES, SOURCES])
      fixture.kube.answer("get", path, () => {
        throw new KubeError("forbidden", 403, "Forbidden");
      });
    assert.equal(await gateFindings(fixture), await gateFindings(standaloneFixture()));
  });

  it("names a hook of a Velero Backup only if the hook selects the server and takes no Raft snapshot", async () => {
    const withHook = (hook: object): Promise<string> =>
      foundWith({
        [`${VELERO}/backups/daily`]: {
          spec: { hooks: { resources: [{ pre: [{ exec: { command: ["sync"] } }], ...hook }] } },
        },
      });
    assert.equal(await withHook({}), "Velero runs a command in the server's pod (Backup daily)");
    assert.equal(await withHook({ includedNamespaces: ["shop"] }), "none");
    assert.equal(await withHook({ labelSelector: { matchLabels: { app: "postgres" } } }), "none");
    assert.equal(await withHook({ pre: [{ exec: { command: SNAPSHOT } }] }), "none");
  });

  it("names Velero's file system backup of the data volume even if no annotation asks for it", async () => {
    const { found } = await gateRow(addFileBackup(standaloneFixture()), "volume-users");
    assert.equal(found, "Velero copies the data volume (Backup daily)");
  });
});
