import assert from "node:assert/strict";
import { installedName } from "../../../../components/release/flux/installedName.ts";
import { gateRow } from "../../../support/gate/gateRow.ts";
import { RELEASE, standaloneFixture, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";

describe("the StatefulSet that a HelmRelease installs", () => {
  const cases: [spec: object, place: string, why: string | undefined][] = [
    [{}, "openbao/openbao", undefined],
    [{ targetNamespace: "openbao", releaseName: "openbao" }, "openbao/openbao", undefined],
    [{ targetNamespace: "x" }, "x/x-openbao", "targetNamespace x and no releaseName"],
    [{ targetNamespace: "x", releaseName: "openbao" }, "x/openbao", "targetNamespace x"],
    [{ releaseName: "bao" }, "openbao/bao-openbao", "releaseName bao"],
    [{ values: { fullnameOverride: "bao" } }, "openbao/bao", "fullnameOverride bao"],
    [{ values: { nameOverride: "vault" } }, "openbao/openbao-vault", 'a name without "vault"'],
  ];
  for (const [spec, place, why] of cases) {
    it(`is ${place.split("/").reverse().join(" in namespace ")} if the spec of HelmRelease openbao is ${JSON.stringify(spec)}`, () => {
      const found = installedName({ metadata: { name: "openbao", namespace: "openbao" }, spec });
      assert.equal(`${found.namespace}/${found.statefulSet}`, place);
      assert.equal(found.why, why);
    });
  }

  it("is named in the gate's finding, with the reason for its name, if the configured StatefulSet does not exist (F41)", async () => {
    const fixture = standaloneFixture().patch(RELEASE, { spec: { targetNamespace: "x" } });
    fixture.kube.drop(STATEFUL_SET);
    const { found } = await gateRow(fixture, "stateful-set-exists");
    assert.match(found, /targetNamespace x and no releaseName.* StatefulSet x-openbao in namespace x$/);
  });
});
