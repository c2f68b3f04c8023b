import assert from "node:assert/strict";
import { isBesideProof } from "../../../support/fakes/startTests.ts";
import { rollbackStop } from "../../../../components/steps/rollback/rollbackStop.ts";
import { rollbackSwap } from "../../../../components/steps/rollback/rollbackSwap.ts";
import { rollbackSetAside } from "../../../../components/steps/rollback/rollbackSetAside.ts";
import { PODS, STATEFUL_SET, POD } from "../../../support/fixtures/stepContext.ts";
import { moved, CLAIM, threeNodes } from "../../../support/fixtures/rollbackFixture.ts";
import { refusesToAct } from "../../../support/refuses.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { printed, prints } from "../../../support/printed.ts";

describe("a rollback after a Kubernetes node has failed", () => {
  it("refuses to stop the two remaining servers if the failed node is that of openbao-0, whose volume it needs (F41)", async () => {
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
    [
      "refuses to stop the servers if the volume of openbao-0 cannot move to another node",
      "2 node(s) had volume node affinity conflict",
      false,
    ],
    [
      "stops the servers if only anti-affinity keeps openbao-0 from being scheduled",
      "2 node(s) didn't match pod anti-affinity rules",
      true,
    ],
  ] as const)
    it(`${why}, after that pod was force-deleted (F41)`, async () => {
      const fixture = await threeNodes("rollback-stop");
      const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }];
      fixture.kube.put(`${PODS}/openbao-0`, { metadata: { name: "openbao-0" }, status: { conditions } });
      if (stops) assert.equal((await fixture.run(rollbackStop)).result, "done");
      else await refusesToAct(rollbackStop, fixture, "F41");
    });

  it("does not wait for the pod of one follower on that node, which cannot become leader alone (F41)", async () => {
    const fixture = jobsEnd(await threeNodes("rollback-stop", 2), 0, { moved: 2 });
    assert.equal((await fixture.run(rollbackStop)).result, "done");
    fixture.servers["openbao-0"]!.up = false;
    assert.equal((await fixture.run(rollbackStop)).result, "already-done");
    assert.equal((await fixture.runAs(rollbackSwap, "rollback-swap")).result, "done");
    // The volume of that follower is left unchanged.
    fixture.kube.put(CLAIM.replace("-1", "-2"), { metadata: { uid: "u2" } });
    await assert.rejects(
      fixture.runAs(rollbackSetAside, "rollback-set-aside-2"),
      prints(/\[F22\]\n[^]*delete pod openbao-2 --force$/),
    );
  });

  it("refuses if two followers are on failed nodes, because they could elect a leader, and says how to force-delete them (F43)", async () => {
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
  it("scales the StatefulSet to 0 and then deletes all pods at once, without force (F58)", async () => {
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

  it("finds the pods by the StatefulSet's selector, whose labels contain the name of the Helm release", async () => {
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

  it("does not stop the server before a rollback has begun (hazard I1)", () =>
    refusesToAct(rollbackStop, moved("rollback-stop"), "F72"));

  it("does not stop the servers while the key Secret has a different key than the file storage needs (F24)", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    await fixture.provenKey("aa".repeat(32));
    const { message } = await refusesToAct(rollbackStop, fixture, "F24");
    assert.match(message, /put the old store's key in its place.*Nothing was stopped/);
  });
});
