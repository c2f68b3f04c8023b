import assert from "node:assert/strict";
import { KubeConfig } from "../../../../components/cluster/kubernetesLibrary.ts";
import { outageNeeds } from "../../../../components/gate/approval/outageNeeds.ts";
import {
  configOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";

const INGRESS = "/apis/networking.k8s.io/v1/namespaces/openbao/ingresses/openbao";

async function rowsOf(fixture: GateFixture, loginSeconds = 86_400): Promise<string> {
  const claims = Buffer.from(JSON.stringify({ exp: Date.now() / 1000 + loginSeconds })).toString("base64url");
  const config = new KubeConfig();
  config.loadFromClusterAndUser(
    { name: "c", server: "https://127.0.0.1", skipTLSVerify: true },
    { name: "u", token: `e30.${claims}.x` },
  );
  const asked = configOf({ stage: "cutover" });
  const kube = Object.create(fixture.kube, { config: { value: config } });
  return (await outageNeeds(kube, await fixture.readState(asked), asked)).join(" ").replace(/\s+/g, " ");
}

describe("the list of what the user cannot rely on during the outage", () => {
  it("is empty if the Kubernetes login lasts long enough and there is no Ingress", async () => {
    assert.equal(await rowsOf(standaloneFixture()), "");
  });

  it("names a Kubernetes login that expires soon", async () => {
    assert.match(await rowsOf(standaloneFixture(), 330), /Login your Kubernetes login expires within 6 min/);
  });

  for (const [when, fixtureOf, name] of [
    ["will lead", standaloneFixture, "openbao"],
    ["leads", raftFixture, "openbao-active"],
  ] as const)
    it(`names an Ingress that ${when} only to the active node, and so cannot reach a sealed server`, async () => {
      const fixture = fixtureOf();
      fixture.kube.put(INGRESS, { spec: { defaultBackend: { service: { name } } } });
      assert.match(await rowsOf(fixture), /Ingress openbao cannot reach a sealed server,/);
    });
});
