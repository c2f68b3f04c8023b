import assert from "node:assert/strict";
import { standaloneFixture } from "../../../support/fixtures/gateFixture.ts";
import { landed, UNTIL_BACKUP, UNTIL_UNSEAL, withJournal } from "../../../support/fixtures/movedStates.ts";
import { shown } from "../../../support/fixtures/updatedServers.ts";

const RECORD = ["issuer-record", "done", { issuers: { "a b/": "https://id.example.test" } }] as const;
const COMMAND = /bao write '-namespace=a b\/' identity\/oidc\/config issuer=https:\/\/id\.example\.test/;

const statusOf = async (...args: Parameters<typeof withJournal>) =>
  (await shown(withJournal(...args), { stage: "cutover" })).text;

describe("the status of a store with an issuer of identity tokens (F120)", () => {
  it("prints the command that writes the issuer again, from the journal alone, once the data is on Raft", async () =>
    assert.match(await statusOf(landed(), [RECORD, ...UNTIL_UNSEAL]), COMMAND));

  it("does not mention the issuer while the old server serves, or once the issuer has been written on Raft", async () => {
    assert.doesNotMatch(await statusOf(standaloneFixture(), [...UNTIL_BACKUP, RECORD]), /issuer/);
    const arrived = ["issuer-record", "done", { hasArrived: true }] as const;
    assert.doesNotMatch(await statusOf(landed(), [RECORD, ...UNTIL_UNSEAL, arrived]), /issuer/);
  });
});
