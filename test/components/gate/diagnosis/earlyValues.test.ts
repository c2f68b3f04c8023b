import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand";
import {
  activeEndpoints,
  askedSource,
  externalSource,
  withRaftValues,
} from "../../../support/fixtures/externalFixture";
import { addPod, configOf } from "../../../support/fixtures/gateFixture";
import { UNTIL_BACKUP, withJournal, type Entries } from "../../../support/fixtures/movedStates";
import { crashing, empty, rendered } from "../../../support/fixtures/sickServers";
import { DELETE, shown, STATUS } from "../../../support/fixtures/updatedServers";

const EXTERNAL = { delivery: "external", stage: "cutover" };
const LABEL = "kubectl -n openbao label pod openbao-0 openbao-active=true --overwrite";
const early = (entries: Entries = []) => withJournal(withRaftValues(rendered(externalSource())), entries);

describe("Helm values for Raft that are applied while the old server runs", () => {
  for (const [when, entries] of [
    ["before the first stage", []],
    ["after stage backup", UNTIL_BACKUP],
    ["after the pause", [...UNTIL_BACKUP, ["pause", "done"]]],
    [
      "before a step that refused to ask",
      [...UNTIL_BACKUP, ["pause", "done"], ["ask-raft-values", "refused"]],
    ],
  ] as const)
    it(`are refused ${when}, with the label and a return to file storage as the only cure`, async () => {
      const { text, findings, commands, problems } = await shown(early(entries), EXTERNAL);
      assert.match(text, /there is a problem: clients of Service openbao-active, .* do NOT reach openbao-0/);
      assert.match(text, /DO NOT RESTART THE POD.*applied too early.*only for this cluster/);
      assert.deepEqual([commands, problems], [[LABEL, STATUS], 1]);
      assert.doesNotMatch(findings, /delete pod|HelmRelease/);
    });

  it("need no label if an earlier stage has set it", async () => {
    const { text, commands } = await shown(activeEndpoints(early(UNTIL_BACKUP), ["openbao-0"]), EXTERNAL);
    assert.deepEqual(commands, [STATUS]);
    assert.doesNotMatch(text, /do NOT reach/);
  });

  it("come with a warning about the empty pods that they have started", async () => {
    const fixture = early();
    addPod(fixture, 1);
    assert.match((await shown(fixture, EXTERNAL)).text, /also started openbao-1.*Do not initialise/);
  });

  it("are reverted before a pod that has started empty is replaced", async () => {
    const fixture = empty(early(UNTIL_BACKUP), "raft");
    assert.deepEqual((await shown(fixture, EXTERNAL)).commands, [STATUS]);
    assert.deepEqual((await shown(rendered(fixture), EXTERNAL)).commands, [DELETE]);
  });

  it("stop no run once the step has asked, but the status says who cannot reach the server", async () => {
    const fixture = withRaftValues(askedSource());
    const { state, commands, problems } = await shown(fixture, EXTERNAL);
    assert.deepEqual(
      [state, commands, problems],
      ["breaks-on-restart", [LABEL, "npm run repair -- prod"], 0],
    );
    const { clients } = await readStatus(configOf(EXTERNAL), fixture.access, "prod");
    assert.match(clients.why ?? "", /do NOT reach openbao-0/);
  });

  it("are kept if the guard holds a restarted server down, because continuing ends the outage", async () => {
    const fixture = crashing(withRaftValues(rendered(askedSource())), "invalid database\n");
    const { served, text, problems } = await shown(fixture, EXTERNAL);
    assert.deepEqual([served, problems], [false, 0]);
    assert.match(text, /was restarted with the Helm values for Raft.*To continue stage cutover/);
    assert.doesNotMatch(text, /Revert/);
  });
});
