import assert from "node:assert/strict";
import { helmFixture, NS, STATEFUL_SET, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, outdated } from "../../../support/fixtures/sickServers.ts";
import {
  DELETE,
  emptyOnPebbleDb,
  NEW_ON_FILES,
  NEW_ON_PEBBLE,
  OLD,
  restartedWith,
  shown,
  updated,
} from "../../../support/fixtures/updatedServers.ts";

const POD = `${NS}/pods/openbao-0`;

function onVolume(fixture: GateFixture, source: object): GateFixture {
  const volumes = [{ name: "store", ...source }];
  const volumeMounts = [{ name: "store", mountPath: "/openbao/data" }];
  const containers = [{ name: "openbao", image: "quay.io/openbao/openbao:2.4.0", volumeMounts }];
  return fixture
    .patch(STATEFUL_SET, { spec: { volumeClaimTemplates: [], template: { spec: { volumes, containers } } } })
    .patch(POD, { spec: { volumes } });
}

const PLACES = {
  "a subfolder of the data claim": (fixture: GateFixture) =>
    fixture.patch(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": 'storage "file" {\n  path = "/openbao/data/file"\n}\n' },
    }),
  "the user's own claim": (fixture: GateFixture) =>
    onVolume(fixture, { persistentVolumeClaim: { claimName: "bao" } }),
  "a folder of the node": (fixture: GateFixture) => onVolume(fixture, { hostPath: { path: "/srv/bao" } }),
};

const crashingAfterRevert = () =>
  outdated(
    crashing(
      restartedWith(updated(helmFixture(), OLD, NEW_ON_FILES, OLD), "2.7.3"),
      OPENBAO_2_7.fileStorageLog,
    ),
  );

describe("the remedy for a pod of OpenBao 2.7 after the update was reverted", () => {
  for (const [place, moveThere] of Object.entries(PLACES))
    it(`is to delete the pod if the store is in ${place}`, async () => {
      const startedEmpty = outdated(emptyOnPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD)));
      for (const fixture of [startedEmpty, crashingAfterRevert()])
        assert.deepEqual((await shown(moveThere(fixture))).commands, [DELETE]);
    });

  it("is not to delete the pod if the store is in an emptyDir, which would be deleted with it", async () => {
    const onlyThePod = crashingAfterRevert().patch(POD, {
      spec: { volumes: [{ name: "data", emptyDir: {} }] },
    });
    for (const fixture of [onVolume(crashingAfterRevert(), { emptyDir: {} }), onlyThePod])
      assert.ok(!(await shown(fixture)).commands.includes(DELETE));
  });

  it("is to delete the pod if it still waits for its image", async () => {
    const containerStatuses = [{ name: "openbao", state: { waiting: { reason: "ImagePullBackOff" } } }];
    const fixture = outdated(restartedWith(updated(helmFixture(), OLD, NEW_ON_FILES, OLD), "2.7.3"));
    const { commands } = await shown(fixture.patch(POD, { status: { phase: "Pending", containerStatuses } }));
    assert.equal(commands.at(-1), DELETE);
  });
});
