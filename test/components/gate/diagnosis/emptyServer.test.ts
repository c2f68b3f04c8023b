import assert from "node:assert/strict";
import { helmFixture, NS, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { landed } from "../../../support/fixtures/movedStates.ts";
import { empty, outdated } from "../../../support/fixtures/sickServers.ts";
import { DELETE, LOOK_AT_VOLUME, OLD, shown, updated } from "../../../support/fixtures/updatedServers.ts";

const LOOK = "kubectl -n openbao get pvc,pv";

describe("the diagnosis of an uninitialised server whose storage has the expected type", () => {
  it("advises restoring a snapshot after stage land, and neither calls the data intact nor advises a Helm rollback", async () => {
    const fixture = empty(updated(landed(), OLD, ["2.4.0", "raft"]), "raft");
    fixture.patch(STATEFUL_SET, { spec: { replicas: 1 } });
    fixture.kube.drop(`${NS}/pods/openbao-1`).drop(`${NS}/pods/openbao-2`);
    const { text, commands } = await shown(fixture, { delivery: "helm", stage: "land", replicas: 1 });
    assert.match(text, /DO NOT INITIALISE.*the volume is a new one.*restore a snapshot/);
    assert.doesNotMatch(text, /intact/);
    assert.deepEqual(commands, [LOOK]);
  });

  it("says that a store in an emptyDir was deleted with the last pod", async () => {
    const volumes = [{ name: "data", emptyDir: {} }];
    const fixture = empty(updated(helmFixture(), OLD), "file");
    fixture.patch(STATEFUL_SET, { spec: { volumeClaimTemplates: [], template: { spec: { volumes } } } });
    const { text } = await shown(fixture);
    assert.match(text, /deleted with the last pod/);
    assert.doesNotMatch(text, /intact/);
  });

  it("advises deleting the outdated pod once a change of the storage path has been reverted", async () =>
    assert.deepEqual((await shown(outdated(empty(updated(helmFixture(), OLD), "file")))).commands, [
      LOOK_AT_VOLUME,
      DELETE,
      LOOK,
    ]));
});
