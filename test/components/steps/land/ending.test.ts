import assert from "node:assert/strict";
import { ending } from "../../../../components/steps/land/ending";
import { oneNode } from "../../../support/fixtures/stepContext";
import { findsDone, refusesToAct } from "../../../support/refuses";

async function landed() {
  const fixture = oneNode("ending").rendered("raft");
  return fixture.done("resume");
}

describe("step ending, which prints the final summary,", () => {
  it("refuses if step resume has not run yet", () => refusesToAct(ending, oneNode("ending"), "F72"));

  it("finds nothing to do the second time", async () => {
    const fixture = await landed();
    await fixture.run(ending);
    fixture.kube.writes.length = 0;
    await findsDone(ending, fixture);
  });

  it("does not warn of a missing snapshot if the first server was unsealed again after the snapshot", async () => {
    const fixture = await landed();
    for (const step of ["unseal-0", "snapshot-drill", "unseal-0"]) await fixture.done(step);
    await fixture.run(ending);
    assert.doesNotMatch(fixture.said.join("\n"), /no snapshot/);
  });

  it("lists the volumes that would be deleted with their claims, warns that there is no snapshot, and links to the notes on upgrading to OpenBao 2.7 (hazard F38)", async () => {
    const fixture = await landed();
    for (const [template, policy] of [
      ["data", "Retain"],
      ["audit", "Delete"],
    ] as const) {
      fixture.kube.put(`/api/v1/namespaces/openbao/persistentvolumeclaims/${template}-openbao-0`, {
        spec: { volumeName: template },
      });
      fixture.kube.put(`/api/v1/persistentvolumes/${template}`, {
        spec: { persistentVolumeReclaimPolicy: policy },
      });
    }
    await fixture.run(ending);
    const said = fixture.said.join("\n");
    for (const words of [
      /kubectl --context eu patch pv audit /,
      /no snapshot/,
      /2\.7, read .*#upgrade-openbao/,
    ])
      assert.match(said, words);
    assert.doesNotMatch(said, /patch pv data/);
    const summary = (await fixture.context.journal.done("ending"))?.observed.lines;
    assert.equal(summary?.join("\n"), said, "the summary of plain pulumi up has the commands, too");
  });
});
