import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import {
  activeEndpoints,
  askedSource,
  externalSource,
  withRaftValues,
} from "../../../support/fixtures/externalFixture.ts";
import { addPod, configOf } from "../../../support/fixtures/gateFixture.ts";
import { UNTIL_BACKUP, withJournal, type Entries } from "../../../support/fixtures/movedStates.ts";
import { crashing, empty, rendered } from "../../../support/fixtures/sickServers.ts";
import { DELETE, shown, STATUS } from "../../../support/fixtures/updatedServers.ts";

const EXTERNAL = { delivery: "external", stage: "cutover" };
const LABEL = "kubectl -n openbao label pod openbao-0 openbao-active=true --overwrite";
const early = (entries: Entries = []) => withJournal(withRaftValues(rendered(externalSource())), entries);

describe("Helm values for Raft that are applied while the old server runs", () => {
  for (const [when, entries] of [
    ["before the first stage", []],
    ["after stage backup", UNTIL_BACKUP],
    ["after step pause", [...UNTIL_BACKUP, ["pause", "done"]]],
    [
      "after step ask-raft-values has refused to ask for them",
      [...UNTIL_BACKUP, ["pause", "done"], ["ask-raft-values", "refused"]],
    ],
  ] as const)
    it(`are refused ${when}, with the advice to label the pod as active and to return to file storage`, async () => {
      const { text, findings, commands, problems } = await shown(early(entries), EXTERNAL);
      assert.match(text, /there is a problem: clients of Service openbao-active, .* do NOT reach openbao-0/);
      assert.match(text, /DO NOT RESTART THE POD.*applied too early.*only for this cluster/);
      assert.deepEqual([commands, problems], [[LABEL, STATUS], 1]);
      assert.doesNotMatch(findings, /delete pod|HelmRelease/);
    });

  it("get no advice to label the pod if the active Service already reaches it", async () => {
    const { text, commands } = await shown(activeEndpoints(early(UNTIL_BACKUP), ["openbao-0"]), EXTERNAL);
    assert.deepEqual(commands, [STATUS]);
    assert.doesNotMatch(text, /do NOT reach/);
  });

  it("come with a warning about the empty pods that they have started", async () => {
    const fixture = early();
    addPod(fixture, 1);
    assert.match((await shown(fixture, EXTERNAL)).text, /also started openbao-1.*Do not initialise/);
  });

  it("must be reverted before the remedy advises deleting a pod that has started empty", async () => {
    const fixture = empty(early(UNTIL_BACKUP), "raft");
    assert.deepEqual((await shown(fixture, EXTERNAL)).commands, [STATUS]);
    assert.deepEqual((await shown(rendered(fixture), EXTERNAL)).commands, [DELETE]);
  });

  it("block no run once step ask-raft-values has asked for them, but the status says which clients are cut off", async () => {
    const fixture = withRaftValues(askedSource());
    const { state, commands, problems } = await shown(fixture, EXTERNAL);
    assert.deepEqual(
      [state, commands, problems],
      ["breaks-on-restart", [LABEL, "npm run repair -- prod"], 0],
    );
    const { clients } = await readStatus(configOf(EXTERNAL), fixture.access, "prod");
    assert.match(clients.why ?? "", /do NOT reach openbao-0/);
  });

  it("get the advice to continue the cutover, not to revert, if the guard file keeps a restarted server down", async () => {
    const fixture = crashing(withRaftValues(rendered(askedSource())), "invalid database\n");
    const { served, text, problems } = await shown(fixture, EXTERNAL);
    assert.deepEqual([served, problems], [false, 0]);
    assert.match(text, /was restarted with the Helm values for Raft.*To continue stage cutover/);
    assert.doesNotMatch(text, /Revert/);
  });
});
