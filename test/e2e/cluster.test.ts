import assert from "node:assert/strict";
import { status, up, type ClusterStatus } from "../../rehearsal/cluster/cluster.ts";
import { waitFor } from "../../rehearsal/cluster/waitFor.ts";

/** The test kills a control plane component, a container runtime and a kubelet. */
const KILLED: readonly string[] = ["kube-scheduler", "node-2-containerd", "node-3-kubelet"];

/** `npm test` starts the cluster before it runs these tests. */
describe("npm run cluster -- up", () => {
  it("restarts no process if the cluster is already up", async () => {
    const before = await status();
    assert.equal(before.state, "up");
    await up(() => undefined);
    assert.deepEqual(pids(await status()), pids(before));
  });

  it("restarts the processes that have died, and no others", async () => {
    const before = pids(await status());
    for (const name of KILLED)
      process.kill(before.get(name) ?? assert.fail(`${name} is not known`), "SIGKILL");
    await waitFor("the killed programs to be gone", 10, async () => (await status()).state === "partial");
    await up(() => undefined);
    const after = await status();
    assert.equal(after.state, "up");
    const others = (all: ReadonlyMap<string, number>) => [...all].filter(([name]) => !KILLED.includes(name));
    assert.deepEqual(others(pids(after)), others(before));
    for (const name of KILLED) assert.notEqual(pids(after).get(name), before.get(name), name);
  });
});

function pids({ processes }: ClusterStatus): ReadonlyMap<string, number> {
  return new Map(processes.map(({ name, pid }) => [name, pid]));
}
