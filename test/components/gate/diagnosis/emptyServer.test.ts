import assert from "node:assert/strict";
import { helmFixture, NS, STATEFUL_SET } from "../../../support/fixtures/gateFixture";
import { landed } from "../../../support/fixtures/movedStates";
import { empty, outdated } from "../../../support/fixtures/sickServers";
import { DELETE, OLD, shown, updated } from "../../../support/fixtures/updatedServers";

const LOOK = "kubectl -n openbao get pvc,pv";

describe("an empty server whose storage has the expected type", () => {
  it("is not said to have intact data after stage land, and gets no Helm rollback", async () => {
    const fixture = empty(updated(landed(), OLD, ["2.4.0", "raft"]), "raft");
    fixture.patch(STATEFUL_SET, { spec: { replicas: 1 } });
    fixture.kube.drop(`${NS}/pods/openbao-1`).drop(`${NS}/pods/openbao-2`);
    const { text, commands } = await shown(fixture, { delivery: "helm", stage: "land", replicas: 1 });
    assert.match(text, /DO NOT INITIALISE.*the volume is a new one.*restore a snapshot/);
    assert.doesNotMatch(text, /intact/);
    assert.deepEqual(commands, [LOOK]);
  });

  it("is told that a store in an emptyDir is deleted with the pod", async () => {
    const volumes = [{ name: "data", emptyDir: {} }];
    const fixture = empty(updated(helmFixture(), OLD), "file");
    fixture.patch(STATEFUL_SET, { spec: { volumeClaimTemplates: [], template: { spec: { volumes } } } });
    const { text } = await shown(fixture);
    assert.match(text, /deleted with the last pod/);
    assert.doesNotMatch(text, /intact/);
  });

  it("has its pod replaced once a change of the path has been reverted", async () =>
    assert.deepEqual((await shown(outdated(empty(updated(helmFixture(), OLD), "file")))).commands, [
      DELETE,
      LOOK,
    ]));
});
