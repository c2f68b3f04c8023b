import assert from "node:assert/strict";
import { standaloneFixture, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings } from "../../../../support/gate/gateRow.ts";

for (const [driver, api, plural] of [
  ["zfs.csi.openebs.io", "zfs.openebs.io/v1", "zfsvolumes"],
  ["local.csi.openebs.io", "local.openebs.io/v1alpha1", "lvmvolumes"],
])
  describe(`the first preview for a data volume of OpenEBS's driver ${driver} (F37)`, () => {
    function cluster(volumeShared: string, classShared: string): GateFixture {
      const fixture = standaloneFixture();
      fixture.kube
        .patch("/api/v1/persistentvolumes/pv-data-0", { spec: { csi: { driver, volumeHandle: "pvc-1" } } })
        .patch("/apis/storage.k8s.io/v1/storageclasses/local", { parameters: { shared: classShared } })
        .put(`/apis/${api}/namespaces/storage/${plural}/pvc-1`, {
          metadata: { namespace: "storage" },
          spec: { shared: volumeShared },
        });
      if (volumeShared === "forbidden") fixture.kube.fail("get", `/apis/${api}/${plural}`, 403);
      return fixture;
    }

    it("prints the patch that sets shared to yes on a volume that is not shared, whatever its StorageClass says today", async () =>
      assert.match(
        await gateFindings(cluster("no", "yes")),
        new RegExp(`-n storage patch ${plural}\\S+ pvc-1 .*"shared":"yes"`),
      ));

    it("passes once the volume is shared", async () =>
      assert.equal(await gateFindings(cluster("yes", "no")), ""));

    it("judges by the StorageClass if the volume cannot be read", async () => {
      assert.equal(await gateFindings(cluster("forbidden", "yes")), "");
      assert.match(await gateFindings(cluster("forbidden", "no")), /cannot\s+be\s+read.*waive/s);
    });
  });
