import assert from "node:assert/strict";
import { isBesideProof } from "../../../support/fakes/startTests";
import { rollbackStop } from "../../../../components/steps/rollback/rollbackStop";
import { rollbackSwap } from "../../../../components/steps/rollback/rollbackSwap";
import { rollbackSetAside } from "../../../../components/steps/rollback/rollbackSetAside";
import { PODS, STATEFUL_SET, POD } from "../../../support/fixtures/stepContext";
import { moved, CLAIM, threeNodes } from "../../../support/fixtures/rollbackFixture";
import { refusesToAct } from "../../../support/refuses";
import { jobsEnd } from "../../../support/jobsEnd";
import { printed, prints } from "../../../support/printed";

describe("a rollback or a restore with a node lost", () => {
  it("that of openbao-0: two others serve, and are not stopped for a volume that cannot be had (F41)", async () => {
    const error = await refusesToAct(rollbackStop, await threeNodes("rollback-stop", 0), "F41");
    assert.match(
      printed(error),
      /the node of openbao-0 is not ready.*Nothing was stopped[^]*rollback false$/,
    );
    assert.match(
      printed(error),
      /made sure that the node is powered off:\n {2}kubectl --context eu -n openbao delete pod openbao-0 --force/,
    );
  });

  for (const [why, message, stops] of [
    ["whose volume does not come to another", "2 node(s) had volume node affinity conflict", false],
    ["which has no place beside the others", "2 node(s) didn't match pod anti-affinity rules", true],
  ] as const)
    it(`and openbao-0 forced away from it, ${why} (F41)`, async () => {
      const fixture = await threeNodes("rollback-stop");
      const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }];
      fixture.kube.put(`${PODS}/openbao-0`, { metadata: { name: "openbao-0" }, status: { conditions } });
      if (stops) assert.equal((await fixture.run(rollbackStop)).result, "done");
      else await refusesToAct(rollbackStop, fixture, "F41");
    });

  it("that of a follower: nobody waits for its pod, which alone leads nothing (F41)", async () => {
    const fixture = jobsEnd(await threeNodes("rollback-stop", 2), 0, { moved: 2 });
    assert.equal((await fixture.run(rollbackStop)).result, "done");
    fixture.servers["openbao-0"]!.up = false;
    assert.equal((await fixture.run(rollbackStop)).result, "already-done");
    assert.equal((await fixture.runAs(rollbackSwap, "rollback-swap")).result, "done");
    // Its own volume is left alone.
    fixture.kube.put(CLAIM.replace("-1", "-2"), { metadata: { uid: "u2" } });
    await assert.rejects(
      fixture.runAs(rollbackSetAside, "rollback-set-aside-2"),
      prints(/\[F22\]\n[^]*delete pod openbao-2 --force$/),
    );
  });

  it("and another: the two could still elect a leader, and the wait says what to do (F43)", async () => {
    const fixture = await threeNodes("rollback-stop", 1, 2);
    await assert.rejects(
      fixture.run(rollbackStop),
      prints(
        /last seen: openbao-1, openbao-2\n.*node is powered off:\n.* delete pod openbao-1 --force\n.* delete pod openbao-2 --force$/,
      ),
    );
    fixture.servers["openbao-0"]!.up = false;
    const swap = fixture.runAs(rollbackSwap, "rollback-swap");
    await assert.rejects(
      swap,
      prints(/\[F22\]\n[^]*delete pod openbao-1 --force\n.*delete pod openbao-2 --force$/),
    );
  });
});

describe("step rollback-stop", () => {
  it("stops every pod at once, after the count is 0, and none by force (F58)", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    fixture.statefulSet(2).pod("openbao-0", "uid-0").pod("openbao-1", "uid-1");
    await fixture.run(rollbackStop);
    const writes = fixture.kube.writesBesideJournal().filter(isBesideProof);
    assert.deepEqual(
      writes.map(({ verb, path }) => `${verb} ${path.split("/").slice(-2).join("/")}`),
      ["mergePatch openbao/scale", "remove pods/openbao-0", "remove pods/openbao-1"],
    );
    assert.deepEqual(
      writes.slice(1).map(({ body }) => body),
      [0, 1].map((n) => ({ preconditions: { uid: `uid-${n}` } })),
    );
  });

  it("finds the pods by the StatefulSet's own selector: the labels have the name of Helm's release", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    const set = STATEFUL_SET;
    const labels = { "app.kubernetes.io/instance": "openbao-openbao", component: "server" };
    const found = fixture.kube.peek<{ spec: object }>(set)!;
    fixture.kube.put(set, { ...found, spec: { ...found.spec, selector: { matchLabels: labels } } });
    fixture.kube.put(POD, {
      metadata: { name: "openbao-0", labels },
    });
    await fixture.run(rollbackStop);
    assert.ok(fixture.kube.writes.some(({ verb, path }) => verb === "remove" && path.endsWith("/openbao-0")));
  });

  it("does not stop a server that no rollback has paused (hazard I1)", () =>
    refusesToAct(rollbackStop, moved("rollback-stop"), "F72"));

  it("does not stop Raft while the Secret holds another key than the file storage's (F24)", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    await fixture.provenKey("aa".repeat(32));
    const { message } = await refusesToAct(rollbackStop, fixture, "F24");
    assert.match(message, /put the file storage's key in its place.*Nothing was stopped/);
  });
});
