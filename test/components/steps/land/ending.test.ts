import assert from "node:assert/strict";
import { ending } from "../../../../components/steps/land/ending.ts";
import { oneNode } from "../../../support/fixtures/stepContext.ts";
import { findsDone, refusesToAct } from "../../../support/refuses.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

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

  it("records the version, and the mounts and audit devices that an upgrade to OpenBao 2.7 affects", async () => {
    const fixture = await landed();
    fixture.servers["openbao-0"]!.data = {
      "GET /v1/sys/mounts": { "ad/": { type: "openldap" }, "accounts/": { type: "kubernetes" } },
      "GET /v1/sys/auth": {
        "k8s/": { type: "kubernetes" },
        "people/": { type: "ldap" },
        "replaced/": { type: "radius", running_sha256: "ab12" },
      },
      "GET /v1/sys/audit": {
        "xml/": { type: "file", options: { file_path: "/openbao/logs/a", format: "jsonx" } },
      },
    };
    await fixture.run(ending);
    const { version, storeUse } = (await resultOf(fixture.context, "ending"))!.observed;
    assert.equal(version, "2.4.0");
    assert.deepEqual(storeUse, {
      removedMounts: { count: 2, mounts: ["ad/ (openldap)", "auth/people/ (ldap)"] },
      kubernetesAuth: { count: 1, mounts: ["auth/k8s/"] },
      audit: { jsonx: { count: 1, mounts: ["xml/"] }, filesOnImageVolumes: ["/openbao/logs/a"] },
    });
  });

  it("passes without a record of the store if there is no token", async () => {
    const fixture = await landed();
    const facts = await ending.act({
      ...fixture.context,
      token: () => Promise.reject(new Error("no token")),
    });
    assert.deepEqual([facts.version, facts.storeUse], ["2.4.0", undefined]);
  });

  it("does not warn of a missing snapshot if the first server was unsealed again after the snapshot", async () => {
    const fixture = await landed();
    for (const step of ["unseal-0", "snapshot-drill", "unseal-0"]) await fixture.done(step);
    await fixture.run(ending);
    assert.doesNotMatch(fixture.said.join("\n"), /no snapshot/);
  });

  it("lists the volumes that would be deleted with their claims, and warns that there is no snapshot (hazard F38)", async () => {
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
    for (const words of [/kubectl --context eu patch pv audit /, /no snapshot/]) assert.match(said, words);
    assert.doesNotMatch(said, /patch pv data/);
    const summary = (await resultOf(fixture.context, "ending"))?.observed.lines;
    assert.equal(summary?.join("\n"), said, "the summary of plain pulumi up has the commands, too");
  });
});
