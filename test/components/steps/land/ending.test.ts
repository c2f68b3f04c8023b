import assert from "node:assert/strict";
import { ending } from "../../../../components/steps/land/ending";
import { oneNode } from "../../../support/fixtures/stepContext";
import { findsDone, refusesToAct } from "../../../support/refuses";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod";

async function landed() {
  const fixture = oneNode("ending").rendered("raft");
  await fixture.done("key-proof", { keyCopy: "openbao-unseal-copy" });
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

  it("does not mention the old file storage if the volume claim that had it has been replaced", async () => {
    const fixture = oneNode("ending").rendered("raft");
    for (const step of ["pause", "stop", "carry", "unseal-0", "resume"]) await fixture.done(step);
    const metadata = { creationTimestamp: new Date(Date.now() + 60_000).toISOString() };
    fixture.kube.put("/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0", { metadata });
    await fixture.run(ending);
    assert.doesNotMatch(fixture.said.join("\n"), /old file storage/);
  });

  for (const [storage, place] of [
    ["file", /beside Raft's files/],
    ["raft", /in \.openbao-raft-migration/],
  ] as const)
    it(`says where a reseed has left the old ${storage} storage`, async () => {
      const fixture = await landed();
      Object.assign(fixture.context.input, { method: MIGRATION_METHODS.reseed });
      await fixture.context.journal.append({ step: "set-aside", beat: "act", observed: { storage } });
      await fixture.run(ending);
      assert.match(fixture.said.join("\n"), place);
    });

  it("lists what remains, the volumes that would be deleted with their claims, the missing snapshot and the link about 2.7 (hazard F38)", async () => {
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
      /old file storage .* data-openbao-0/,
      /Secret openbao-unseal-copy/,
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
