import assert from "node:assert/strict";
import { helmFixture } from "../../../support/fixtures/gateFixture";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27";
import { crashing, outdated } from "../../../support/fixtures/sickServers";
import { NEW_ON_FILES, OLD, rollBackTo, shown, updated } from "../../../support/fixtures/updatedServers";

const CAUSES = [
  [/more memory than its limit/, "", "OOMKilled"],
  [/cannot access its auto-unseal key/, 'Error configuring seal "transit": connection refused\n', "Error"],
  [/its image does not support the seal.*only as plugins/, OPENBAO_2_7.removedSealLog, "Error"],
] as const;

describe("the diagnosis of a crashing server", () => {
  for (const [cause, log, reason] of CAUSES) {
    it(`names the cause of the crash although a harmless change is pending: ${cause.source}`, async () => {
      const fixture = outdated(crashing(updated(helmFixture(), OLD, ["2.6.2", "file"]), log, reason));
      const { text } = await shown(fixture);
      assert.match(text, cause);
      assert.match(text, /If they fix this, replace the pod/);
    });

    it(`names the cause, and advises a Helm rollback instead of a new pod, while OpenBao 2.7 is pending: ${cause.source}`, async () => {
      const fixture = outdated(crashing(updated(helmFixture(), OLD, NEW_ON_FILES), log, reason));
      const { text, commands } = await shown(fixture);
      assert.match(text, cause);
      assert.match(text, /A new pod would not open the store/);
      assert.deepEqual(commands, rollBackTo(1));
    });
  }
});
