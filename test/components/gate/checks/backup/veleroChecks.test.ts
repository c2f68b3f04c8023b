import assert from "node:assert/strict";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";
import { NS, SECRET, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import {
  addBackup,
  addDataUpload,
  addFileBackup,
  addPodVolumeBackup,
  DATA_CLAIM,
  uidAt,
  VELERO,
  veleroFixture,
} from "../../../../support/fixtures/veleroFixtures.ts";

const SNAPSHOTS = "/apis/snapshot.storage.k8s.io/v1";
const AUDIT_CLAIM = `${NS}/persistentvolumeclaims/audit-openbao-0`;
const DATA_VOLUME = "/api/v1/persistentvolumes/pv-data-0";
const EXCLUDED = { metadata: { labels: { "velero.io/exclude-from-backup": "true" } } };
const CREATED_TODAY = { metadata: { creationTimestamp: "2026-11-24T05:00:00Z" } };
const ONE = { csiVolumeSnapshotsAttempted: 1, csiVolumeSnapshotsCompleted: 1 };
const TWO = { csiVolumeSnapshotsAttempted: 2, csiVolumeSnapshotsCompleted: 2 };
const ALL_NAMESPACES = { includedNamespaces: ["*"] };
const RUNNING = {
  phase: "InProgress",
  startTimestamp: "2026-11-24T08:59:00Z",
  completionTimestamp: undefined,
};

/** Returns the outcome and the finding of a check as one line. */
async function judge(fixture: GateFixture, id = "velero-backup"): Promise<string> {
  const { outcome, found } = await gateRow(fixture, id, { stage: "cutover" });
  return `${outcome}: ${found}`;
}

function patched(fixture: GateFixture, path: string, patch: object): GateFixture {
  fixture.patch(path, patch);
  return fixture;
}

describe("a Velero backup that copies the volume (I25)", () => {
  for (const [kind, addCopy] of [
    ["PodVolumeBackup", addPodVolumeBackup],
    ["DataUpload", addDataUpload],
  ] as const) {
    const copied = (changes = {}): GateFixture => addCopy(addBackup(veleroFixture()), changes);

    it(`is accepted with a ${kind} of the claim`, async () => {
      assert.equal(
        await judge(copied()),
        `PASS: daily, 6 hours old, has a ${kind} of the claim data-openbao-0`,
      );
    });

    it(`is accepted although it is PartiallyFailed, but only if its ${kind} of the claim is Completed`, async () => {
      const partial = (changes = {}) =>
        addCopy(addBackup(veleroFixture(), { status: { phase: "PartiallyFailed" } }), changes);
      assert.match(await judge(partial()), /^PASS: .* is PartiallyFailed, but has a /);
      assert.match(await judge(partial({ status: { phase: "Failed" } })), /^FAIL: .* is Failed$/);
    });

    it(`is refused if its ${kind} is of an earlier claim of the same name`, async () => {
      const other = { labels: { "velero.io/pvc-uid": "another" } };
      assert.match(await judge(copied(other)), /^FAIL: daily has the data of another claim/);
      assert.equal(
        await judge(patched(copied(other), DATA_CLAIM, CREATED_TODAY)),
        "FAIL: daily began before the claim data-openbao-0 was created",
      );
    });

    it(`is refused with a ${kind} that has no snapshotID, or belongs to another Backup`, async () => {
      assert.match(await judge(copied({ status: { snapshotID: undefined } })), /^FAIL: .* is empty$/);
      assert.match(
        await judge(copied({ labels: { "velero.io/backup-uid": "x" } })),
        /^FAIL: daily has no data/,
      );
    });
  }

  it("is refused if Kopia has stored a snapshot of an empty volume", async () => {
    const fixture = addPodVolumeBackup(addBackup(veleroFixture()), { status: { progress: {} } });
    assert.match(await judge(fixture), /^FAIL: .* is empty$/);
  });

  it("is accepted if Velero copied the claim through another pod", async () => {
    const spec = { pod: { namespace: "openbao", name: "reader" }, volume: "store" };
    assert.match(await judge(addPodVolumeBackup(addBackup(veleroFixture()), { spec })), /^PASS/);
  });

  it("is accepted if it includes the namespace by a wildcard pattern", async () => {
    const spec = { includedNamespaces: ["open*"] };
    assert.match(await judge(addFileBackup(veleroFixture(), { spec })), /^PASS/);
  });

  it("is accepted if its name is so long that Velero shortens it in the label", async () => {
    const name = "nightly-backup-of-the-secret-store-and-all-its-volumes-20261124021700";
    const labels = {
      "velero.io/backup-name": "nightly-backup-of-the-secret-store-and-all-its-volumes-2052dbee",
    };
    const fixture = addPodVolumeBackup(addBackup(veleroFixture(), { name }), { name, labels });
    assert.match(await judge(fixture), /^PASS/);
  });

  it("is refused once it has expired", async () => {
    const status = { expiration: "2026-11-24T08:17:00Z" };
    assert.match(await judge(addFileBackup(veleroFixture(), { status })), /^FAIL: daily has expired/);
  });

  it("is refused if a label excludes the claim, with the advice to remove that label", async () => {
    const findings = await gateFindings(patched(addBackup(veleroFixture()), DATA_CLAIM, EXCLUDED));
    assert.match(findings, /daily has no data of the server, because the claim data-openbao-0 has the label/);
    assert.match(findings, /Remove what excludes the claim data-openbao-0/);
  });
});

describe("the check velero-backup, with several backups (F31),", () => {
  it("passes if an older backup has the data, and the newest is unfinished, failed or empty", async () => {
    const { startTimestamp } = RUNNING;
    for (const status of [RUNNING, { startTimestamp, phase: "Failed" }, { startTimestamp }]) {
      const fixture = addBackup(addFileBackup(veleroFixture()), { name: "newer", status });
      assert.match(await judge(fixture), /^PASS: daily, /);
    }
  });

  it("fails if the only recent backup is unfinished, and those with the data are too old", async () => {
    const fixture = addBackup(veleroFixture(), { name: "newer", status: RUNNING });
    for (const day of [20, 21, 19]) {
      const time = `2026-11-${day}T09:00:00Z`;
      addFileBackup(fixture, {
        name: `day-${day}`,
        status: { startTimestamp: time, completionTimestamp: time },
      });
    }
    assert.equal(
      await judge(fixture),
      "FAIL: newer has not finished (InProgress); day-21 is 72 hours old; 2 older backups cannot be accepted either",
    );
    assert.match(await gateFindings(fixture), /Wait until newer is Completed/);
  });
});

describe("a Velero backup that uses volume snapshots (I25)", () => {
  /** The namespace has two claims. */
  const backedUp = (status: object = TWO, spec: object = {}): GateFixture =>
    addBackup(veleroFixture(), { status, spec });

  it("is accepted if each bound claim has a snapshot, made by CSI or by Velero itself", async () => {
    const native = { volumeSnapshotsAttempted: 2, volumeSnapshotsCompleted: 2 };
    for (const fixture of [backedUp(), backedUp(native), backedUp(TWO, ALL_NAMESPACES)])
      assert.equal(
        await judge(fixture),
        "PASS: daily, 6 hours old, has 2 of 2 volume snapshots, one for each of 2 bound claims",
      );
  });

  it("needs no snapshot of another claim that is excluded from the backup or copied as files", async () => {
    assert.match(await judge(patched(backedUp(ONE), AUDIT_CLAIM, EXCLUDED)), /^PASS/);
    const fixture = backedUp(ONE);
    const labels = { "velero.io/pvc-uid": uidAt(fixture, AUDIT_CLAIM) };
    assert.match(await judge(addPodVolumeBackup(fixture, { labels, spec: { volume: "audit" } })), /^PASS/);
  });

  it("is refused if a snapshot failed (F31)", async () => {
    for (const status of [
      { ...TWO, csiVolumeSnapshotsAttempted: 3 },
      { ...TWO, errors: 1 },
    ])
      assert.match(await judge(backedUp(status)), /^FAIL/);
  });

  it("is reported as unproven if its count of snapshots could also come from another namespace's claims", async () => {
    const fixture = backedUp(TWO, ALL_NAMESPACES);
    fixture.kube.put("/api/v1/namespaces/shop/persistentvolumeclaims/db", {
      metadata: { namespace: "shop", creationTimestamp: "2026-01-01T00:00:00Z" },
      status: { phase: "Bound" },
    });
    assert.match(
      await judge(fixture),
      /^UNKNOWN: .* for 3 bound claims, so the claim data-openbao-0 may be missing$/,
    );
  });

  it("is reported as unproven if its spec may leave the data volume out", async () => {
    for (const spec of [
      { labelSelector: { matchLabels: { backup: "yes" } } },
      { resourcePolicy: { kind: "configmap", name: "skip" } },
      { includedResources: ["secrets"] },
      { excludedResources: ["persistentvolumes"] },
      { excludedNamespaceScopedResources: ["pvc"] },
      { includeClusterResources: false },
    ])
      assert.match(
        await judge(backedUp(TWO, spec)),
        new RegExp(`^UNKNOWN: .*its spec.${Object.keys(spec)[0]}`),
      );
  });

  it("is reported as unproven if Velero skips the data volume, even though the count of snapshots is sufficient", async () => {
    const asFiles = { metadata: { annotations: { "backup.velero.io/backup-volumes": "home,data" } } };
    for (const [fixture, reason] of [
      [patched(backedUp(), DATA_CLAIM, EXCLUDED), /the claim data-openbao-0 has the label/],
      [patched(backedUp(), DATA_VOLUME, EXCLUDED), /PersistentVolume has the label/],
      [patched(backedUp(), DATA_VOLUME, { spec: { local: { path: "/mnt" } } }), /is of type local/],
      [patched(backedUp(), `${NS}/pods/openbao-0`, asFiles), /file system backup/],
      [backedUp(TWO, { defaultVolumesToFsBackup: true }), /file system backup/],
    ] as const)
      assert.match(await judge(fixture), new RegExp(`^UNKNOWN: .*${reason.source}`));
  });

  it("is refused if the claim was created after the backup", async () => {
    assert.match(await judge(patched(backedUp(), DATA_CLAIM, CREATED_TODAY)), /^FAIL: daily began before/);
  });

  it("is reported as unproven if the cluster's claims may not be listed, unless it covers only OpenBao's namespace", async () => {
    for (const [spec, found] of [
      [ALL_NAMESPACES, /^UNKNOWN: .*claims that could not be counted/],
      [{}, /^PASS/],
    ] as const) {
      const fixture = backedUp(TWO, spec);
      fixture.kube.fail("get", "/api/v1/persistentvolumeclaims", 403, "Forbidden");
      assert.match(await judge(fixture), found);
    }
  });

  it("is accepted with a ready VolumeSnapshot or VolumeSnapshotContent of the present claim", async () => {
    const labels = { "velero.io/backup-name": "daily" };
    const withObject = (path: string, spec: object, readyToUse = true): GateFixture => {
      const fixture = backedUp(ONE);
      fixture.kube.put(`${SNAPSHOTS}/${path}`, { metadata: { labels }, spec, status: { readyToUse } });
      return fixture;
    };
    const object = { source: { persistentVolumeClaimName: "data-openbao-0" } };
    const content = { volumeSnapshotRef: { namespace: "openbao", name: "velero-data-openbao-0-x7k2p" } };
    const shop = { volumeSnapshotRef: { namespace: "shop", name: "velero-data-openbao-0-x7k2p" } };
    for (const [path, spec] of [
      ["namespaces/openbao/volumesnapshots/a", object],
      ["volumesnapshotcontents/a", content],
    ] as const) {
      assert.match(await judge(withObject(path, spec)), /^PASS/);
      assert.match(await judge(withObject(path, spec, false)), /^UNKNOWN/);
      assert.match(await judge(patched(withObject(path, spec), DATA_CLAIM, CREATED_TODAY)), /^FAIL/);
    }
    assert.match(await judge(withObject("volumesnapshotcontents/a", shop)), /^UNKNOWN/);
  });
});

describe("a Velero backup with a BackupStorageLocation (F31)", () => {
  const storedAt = (phase: string, name = "default", namespace = "velero"): GateFixture => {
    const fixture = addFileBackup(veleroFixture());
    fixture.kube.put(`/apis/velero.io/v1/namespaces/${namespace}/backupstoragelocations/${name}`, {
      metadata: { name, namespace },
      status: { phase },
    });
    return fixture;
  };

  it("is refused if its location is Unavailable, with the advice to repair the location", async () => {
    assert.equal(
      await judge(storedAt("Unavailable")),
      "FAIL: daily is stored at default, which is Unavailable",
    );
    assert.match(await gateFindings(storedAt("Unavailable")), /Repair that BackupStorageLocation/);
  });

  it("is accepted if its location is Available, or if only another location is Unavailable", async () => {
    for (const fixture of [
      storedAt("Available"),
      storedAt("Unavailable", "other"),
      storedAt("Unavailable", "default", "velero-of-others"),
    ])
      assert.match(await judge(fixture), /^PASS/);
  });
});

describe("the check velero-key-secret (I25)", () => {
  const ID = "velero-key-secret";
  const spec = { excludedResources: ["secrets"] };
  const backedUp = (): GateFixture => addFileBackup(veleroFixture());

  it("warns if the accepted Velero backup lacks the key Secret", async () => {
    for (const [fixture, reason] of [
      [
        patched(backedUp(), `${VELERO}/backups/daily`, { spec }),
        "its spec.excludedResources leaves out the Secret",
      ],
      [patched(backedUp(), SECRET, EXCLUDED), "the Secret has the label velero.io/exclude-from-backup"],
      [patched(backedUp(), SECRET, CREATED_TODAY), "the Secret was created after the backup began"],
    ] as const) {
      assert.equal(
        await judge(fixture, ID),
        `WARN: daily lacks the Secret openbao-unseal, because ${reason}`,
      );
      assert.match(await judge(fixture), /^PASS/);
    }
  });

  it("looks for the key Secret only in a backup that also has the server's data", async () => {
    const status = { startTimestamp: RUNNING.startTimestamp };
    assert.match(
      await judge(addFileBackup(backedUp(), { name: "newer", spec, status }), ID),
      /^PASS: .*daily/,
    );
    const fixture = addBackup(addFileBackup(veleroFixture(), { spec }), { name: "newer", status });
    assert.match(await judge(fixture, ID), /^WARN: daily/);
  });

  it("does not apply if the key Secret has no unseal key", async () => {
    const fixture = patched(addFileBackup(veleroFixture(), { spec }), SECRET, {
      data: { "unseal-key": null },
    });
    assert.match(await judge(fixture, ID), /^NONE/);
  });
});
