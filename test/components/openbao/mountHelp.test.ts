import assert from "node:assert/strict";
import { askMount } from "../../../components/openbao/mountHelp.ts";
import { OpenBaoUnreachable } from "../../../components/openbao/openBaoClient.ts";

/** The errors are those of OpenBao 2.4.0 and 2.6.2. */
const ANSWERS = [
  ["dead", "a missing plugin", 404, 'no handler for route "shelf/". route entry found, but backend is nil.'],
  [
    "dead",
    "a crashed plugin whose file is gone",
    500,
    "1 error occurred:\n\t* error verifying checksum: open /plugins/shelf: no such file or directory\n\n",
  ],
  ["gone", "a removed mount", 404, 'no handler for route "shelf/". route entry not found.'],
  [
    "unknown",
    "a locked namespace",
    503,
    'API access to this namespace has been locked by an administrator - "t/" must be unlocked to gain access.',
  ],
  ["unknown", "a sealed server", 503, "Vault is sealed"],
  ["unknown", "an invalid token", 403, "permission denied"],
  ["unknown", "an election in 2.4.0", 500, "local node not active but active cluster node not found"],
  ["unknown", "an election in 2.6.2", 500, "please forward to the active node"],
  ["unknown", "a redirect", 307, ""],
  ["works", "a running plugin", 200, ""],
] as const;

describe("the help request that tests whether a mount works", () => {
  for (const [state, cause, status, error] of ANSWERS)
    it(`reports the mount's state as "${state}" for ${cause}`, async () =>
      assert.equal(await askMount(() => Promise.resolve({ status, body: { errors: [error] } })), state));

  it("is repeated once if it gets no answer", async () => {
    let requests = 0;
    const send = () => Promise.reject(new OpenBaoUnreachable(`request ${++requests}`));
    assert.deepEqual([await askMount(send), requests], ["unknown", 2]);
  });
});
