import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { saveClusterLogs } from "../../../rehearsal/report/clusterLogs.ts";
import { SOURCE_NAMESPACES } from "../../../rehearsal/source/install.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const NAMESPACE = "/api/v1/namespaces/openbao";

function withEvents(...events: (readonly [pod: string, message: string])[]): FakeKube {
  const kube = new FakeKube();
  for (const name of SOURCE_NAMESPACES) kube.serve(`/api/v1/namespaces/${name}/events`);
  events.forEach(([pod, message], index) =>
    kube.put(`${NAMESPACE}/events/e${index}`, {
      metadata: { name: `e${index}` },
      involvedObject: { kind: "Pod", name: pod, uid: pod },
      lastTimestamp: "2026-01-01T00:00:00Z",
      message,
    }),
  );
  return kube;
}

describe("the cluster logs that are saved after a failed rehearsal", () => {
  it("contain the events and each container's current and previous log, but no pod spec, and only their owner can read them", async () => {
    const kube = withEvents(["openbao-0", "Back-off restarting failed container"])
      .put(`${NAMESPACE}/pods/openbao-0`, {
        metadata: { name: "openbao-0" },
        spec: { containers: [{ env: [{ name: "PASSWORD", value: "example-password" }] }] },
        status: { containerStatuses: [{ name: "bao", restartCount: 1 }, { name: "waiting" }] },
      })
      .answer("text", /log$/, (_path, { container, previous }) =>
        container === "waiting" ? undefined : previous === "true" ? "crashed" : "running",
      );
    const { folder, notes } = await saveClusterLogs(kube, tempFolder("run"));
    const read = (name: string) => readFileSync(join(folder, `openbao.${name}`), "utf8");
    assert.deepEqual(notes, []);
    assert.match(read("events.txt"), /Pod\/openbao-0 +Back-off restarting/);
    assert.deepEqual([read("openbao-0.bao.log"), read("openbao-0.bao.previous.log")], ["running", "crashed"]);
    assert.match(read("openbao-0.waiting.log"), /could not be read/);
    for (const file of readdirSync(folder).map((name) => join(folder, name))) {
      assert.doesNotMatch(readFileSync(file, "utf8"), /example-password/);
      assert.equal(statSync(file).mode & 0o777, 0o600);
    }
  });

  it("come with notes on image pulls that were slow, failed or unfinished, but not on quick ones", async () => {
    const kube = withEvents(
      ["quick", 'Successfully pulled image "a" in 850ms (850ms including waiting)'],
      ["quick", 'Pulling image "a"'],
      ["slow", 'Pulling image "a"'],
      ["slow", 'Successfully pulled image "a" in 2m3.5s (2m3.5s including waiting)'],
      ["open", 'Pulling image "a"'],
      ["broken", 'Failed to pull image "b": not found'],
      ["broken", 'Pulling image "b"'],
    );
    const { notes } = await saveClusterLogs(kube, tempFolder("run"));
    assert.deepEqual(notes.slice(0, -1), [
      "Pulling the image a for pod slow took 2m3s.",
      "The image a for pod open was still being pulled.",
      'Pod broken: Failed to pull image "b": not found',
    ]);
    assert.match(notes.at(-1)!, /image pull can cause a time-out/);
  });

  it("are replaced by a note, without a second error, if the cluster does not answer", async () => {
    const { notes } = await saveClusterLogs(new FakeKube().fail("*", /./, 0), tempFolder("run"));
    assert.match(notes[0]!, /^The logs of namespace openbao could not be saved/);
  });
});
