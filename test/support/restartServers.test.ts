import assert from "node:assert/strict";
import { restartServers } from "./restartServers";

/** Three servers under openbao-1. A look after a restart misses that server; the next server leads if it had led. */
function cluster() {
  const restarted: string[] = [];
  let leader = 1;
  let away = 0;
  let isWhole = false;
  return {
    restarted,
    look: () => {
      const codes = [0, 1, 2].map((one) => (one === leader ? 200 : one === away ? 0 : 429));
      isWhole = !codes.includes(0);
      away = -1;
      return Promise.resolve(codes);
    },
    restart: (pod: string) => {
      assert.ok(isWhole, `all servers were seen to serve before ${pod} is restarted`);
      away = Number(pod.at(-1));
      restarted.push(away === leader ? `${pod}, the leader` : pod);
      if (away === leader) leader = (leader + 1) % 3;
      return Promise.resolve();
    },
  };
}

describe("the restarts after a rehearsal", () => {
  it("take every server in turn, the leader too, each only while all others serve", async () => {
    const fixture = cluster();
    assert.equal(await restartServers(fixture, 2, () => undefined), "openbao-0");
    assert.deepEqual(fixture.restarted, [
      "openbao-0",
      "openbao-1, the leader",
      "openbao-2, the leader",
      "openbao-0, the leader",
      "openbao-1, the leader",
      "openbao-2, the leader",
    ]);
  });
});
