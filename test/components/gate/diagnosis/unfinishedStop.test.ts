import assert from "node:assert/strict";
import { pendingServers, requireOperable } from "../../../../components/cli/servers/unsealPlan.ts";
import { own } from "../../../../components/config/commands.ts";
import { commandsOf } from "../../../../components/config/remedy.ts";
import { unsealCommand } from "../../../../components/gate/diagnosis/remedies.ts";
import { readStatusFacts } from "../../../../components/gate/read/readStatusFacts.ts";
import { configOf, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";
import { sealed, UNTIL_BACKUP, withJournal, type Entries } from "../../../support/fixtures/movedStates.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";

function restarted(end: Entries, unseal = "secret") {
  const fixture = sealed(rendered(standaloneFixture(), { storage: "file" }));
  withJournal(fixture, [...UNTIL_BACKUP, ["pause", "done"], ["stop", "act"], ...end]);
  return readStatusFacts(configOf({ unseal }), fixture.access, () => false);
}

describe("a server on file storage that restarts after step stop has begun", () => {
  const ENDS: Record<string, Entries> = {
    refused: [["stop", "refused", { hazard: "F33" }]],
    "found that the release is no longer paused": [["stop", "refused", { hazard: "F53" }]],
    failed: [["stop", "failed"]],
    died: [],
    "withdrawn the init container that copies the data": [
      ["stop", "act", { copiesInPod: true }],
      ["stop", "refused", { hazard: "F117" }],
    ],
  };
  for (const [how, end] of Object.entries(ENDS))
    for (const unseal of ["secret", "people"])
      it(`gets the advice to unseal it with ${unseal === "secret" ? "the command unseal" : "the key holders' shares"} if the step has ${how}`, async () => {
        const { facts, config } = await restarted(end, unseal);
        const command = unseal === "secret" ? own("unseal") : unsealCommand("openbao-0", config);
        assert.deepEqual(commandsOf(requireOperable(facts, config).remedy), [command]);
        assert.equal(pendingServers(facts, config)[0]?.action, "unseal");
      });

  it("is left sealed by the command unseal while its next pod would copy the data", async () => {
    const { facts, config } = await restarted([["stop", "act", { copiesInPod: true }]]);
    Object.assign(Reflect.get(facts.statefulSet, "value"), { copiesAtStart: true });
    assert.equal(pendingServers(facts, config)[0]?.action, "leave");
  });

  it("is left sealed by the command unseal once step stop is complete, because its data may have been copied", async () => {
    for (const end of [
      ["stop", "done"],
      ["stop", "found"],
    ] as const) {
      const { facts, config } = await restarted([end]);
      assert.equal(pendingServers(facts, config)[0]?.action, "leave");
    }
  });
});
