import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import type { OpenBaoReply } from "../../../components/openbao/openBaoClient.ts";
import { apiAuditClaim, type AuditedLeader } from "../../../rehearsal/claims/apiAuditClaim.ts";
import { tempFolder } from "../../support/tempFolder.ts";

/** Returns a leader that answers every request, and logs it only while `isLogging` returns true. */
function leaderThat(isLogging: () => boolean): AuditedLeader {
  const file = join(tempFolder("audit"), "api.log");
  const reply = (_method: string, path: string): Promise<OpenBaoReply> => {
    if (isLogging()) appendFileSync(file, `${JSON.stringify({ request: { path } })}\n`);
    return Promise.resolve({ status: 404, body: {} });
  };
  return { pod: "openbao-1", root: { reply }, shell: ["sh"], file };
}

describe("the claim that the leader writes to the audit device that was enabled through the API", () => {
  it("holds if the leader logs the request", async () => {
    const { holds, seen } = await apiAuditClaim(leaderThat(() => true));
    assert.equal(holds, true, seen);
  });

  it("fails if the leader has never created the file", async () => {
    const { holds, seen } = await apiAuditClaim(leaderThat(() => false));
    assert.equal(holds, false);
    assert.match(seen, /^a request to openbao-1 is not in its /);
  });

  it("fails if the file has only earlier requests", async () => {
    let requests = 0;
    const leader = leaderThat(() => ++requests === 1);
    assert.equal((await apiAuditClaim(leader)).holds, true);
    assert.equal((await apiAuditClaim(leader)).holds, false);
  });
});
