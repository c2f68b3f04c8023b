import assert from "node:assert/strict";
import { helmFixture } from "../../../support/fixtures/gateFixture.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, outdated } from "../../../support/fixtures/sickServers.ts";
import { NEW_ON_FILES, OLD, rollBackTo, shown, updated } from "../../../support/fixtures/updatedServers.ts";

const CAUSES = [
  ["too little memory", /more memory than its limit/, "", "OOMKilled"],
  [
    "an unreachable auto-unseal key",
    /cannot access its auto-unseal key/,
    'Error configuring seal "transit": connection refused\n',
    "Error",
  ],
  [
    "a seal that the image does not support",
    /its image does not support the seal.*only as plugins/,
    OPENBAO_2_7.removedSealLog,
    "Error",
  ],
] as const;

describe("the diagnosis of a crashing server", () => {
  for (const [label, cause, log, reason] of CAUSES) {
    it(`names ${label} as the cause although a harmless change is pending`, async () => {
      const fixture = outdated(crashing(updated(helmFixture(), OLD, ["2.6.2", "file"]), log, reason));
      const { text } = await shown(fixture);
      assert.match(text, cause);
      assert.match(text, /If they fix this, replace the pod/);
    });

    it(`names ${label} as the cause, and advises a Helm rollback instead of a new pod, while an update to OpenBao 2.7 is pending`, async () => {
      const fixture = outdated(crashing(updated(helmFixture(), OLD, NEW_ON_FILES), log, reason));
      const { text, commands } = await shown(fixture);
      assert.match(text, cause);
      assert.match(text, /A new pod would not open the store/);
      assert.deepEqual(commands, rollBackTo(1));
    });
  }
});
