import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { plannedServiceValues } from "../../../../components/gate/derived/servicePlan.ts";
import { SERVICE_VALUES } from "../../../../components/release/values/serviceValues.ts";
import { APPLICATION } from "../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../support/fixtures/argocdFixture.ts";
import {
  BATCH,
  configOf,
  NS,
  raftFixture,
  RELEASE,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { LandingCheckout } from "../../../support/fixtures/landingCheckout.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";
import { readChanges } from "../../../../components/gate/approval/plannedChanges.ts";

const [MAIN, UI] = SERVICE_VALUES;
const ON = { publishNotReadyAddresses: true };

function withServices(fixture = standaloneFixture(), names = ["openbao", "openbao-ui"]): GateFixture {
  for (const name of names) fixture.kube.put(`${NS}/services/${name}`, { spec: ON });
  return fixture;
}

async function planned(fixture: GateFixture, values = {}) {
  const config = configOf(values);
  return plannedServiceValues(await fixture.readState(config), config);
}

describe("the Helm values that the migration sets for the Services", () => {
  it("cover only the Services that exist, and are empty for a single server", async () => {
    assert.deepEqual(await planned(withServices()), [MAIN, UI]);
    assert.deepEqual(await planned(withServices(standaloneFixture(), ["openbao"])), [MAIN]);
    assert.deepEqual(await planned(withServices(), { replicas: 1 }), []);
  });

  it("are empty if the config key keepServices is set", async () =>
    assert.deepEqual(await planned(withServices(), { keepServices: true }), []));

  it("leave out a value that the user has set", async () => {
    const fixture = withServices().patch(RELEASE, { spec: { values: { server: { service: ON } } } });
    assert.deepEqual(await planned(fixture), [UI]);
  });

  it("leave out a value that an Argo CD Application sets", async () => {
    for (const helm of [
      { valuesObject: { openbao: { ui: ON } } },
      { parameters: [{ name: `openbao.${UI}`, value: "true" }] },
    ]) {
      const fixture = withServices(argocdSource()).patch(APPLICATION, { spec: { source: { helm } } });
      assert.deepEqual(await planned(fixture, { delivery: "argocd" }), [MAIN]);
    }
  });

  for (const isOn of [true, false])
    it(`${isOn ? "leave out" : "include"} a value that is ${isOn} in the clone's values file`, async () => {
      const made = await LandingCheckout.make();
      const { checkout } = made.plan;
      writeFileSync(
        join(checkout, "values.yaml"),
        `openbao:\n  server:\n    service:\n      publishNotReadyAddresses: ${isOn}\n`,
      );
      made.git("add", "values.yaml");
      made.commitAll();
      const git = { checkout, values: "values.yaml" };
      assert.deepEqual(
        await planned(withServices(argocdSource()), { delivery: "argocd", git }),
        isOn ? [UI] : [MAIN, UI],
      );
    });

  it("leave out the value of a Service that an unsealer uses", async () => {
    const fixture = withServices();
    const env = [{ name: "BAO_ADDR", value: "http://openbao:8200" }];
    const containers = [{ name: "open", env, command: ["sh", "-c", "bao operator unseal $KEY"] }];
    fixture.kube.put(`${BATCH}/cronjobs/opener`, {
      spec: { jobTemplate: { spec: { template: { spec: { containers } } } } },
    });
    assert.deepEqual(await planned(fixture), [UI]);
  });

  it("do not change once stage land has handed them over, even if the journal is lost", async () => {
    const entries = [
      ["service-values", "done", { added: [UI] }],
      ["land-git", "done"],
    ] as const;
    assert.deepEqual(await planned(withJournal(withServices(raftFixture()), entries)), [UI]);
    const resumed = { metadata: { annotations: null }, spec: { suspend: false } };
    assert.deepEqual(await planned(withServices(raftFixture()).patch(RELEASE, resumed)), []);
  });

  it("are listed among the changes that the user is asked to confirm, also if an earlier release has passed stage replicas", async () => {
    const fixture = withJournal(withServices(raftFixture()), [["passed-verify", "done"]]);
    const config = configOf({ stage: "land" });
    assert.deepEqual(await readChanges(fixture.kube, await fixture.readState(config), config), [
      "Changes to the Helm values:",
      `  ${MAIN}: true -> false in stage replicas`,
      `  ${UI}: true -> false in stage replicas`,
      "    Nobody can then unseal a server through a Service. If you depend on that,",
      "    set the config key keepServices to true.",
    ]);
  });
});
