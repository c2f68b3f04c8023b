import assert from "node:assert/strict";
import {
  raftFixtureAfter,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  withServices,
} from "../../../support/fixtures/gateFixture.ts";
import { gateFindings, gateRow } from "../../../support/gate/gateRow.ts";

const withProbe = (probe?: object | null) => withServices(standaloneFixture(), true, probe);

describe("the gate's advice on keeping clients' traffic away from a sealed server", () => {
  it("is absent with the chart's defaults, and for a single server", async () => {
    assert.equal((await gateRow(withProbe(), "sealed-traffic")).outcome, "PASS");
    assert.equal((await gateRow(withProbe(null), "sealed-traffic", { replicas: 1 })).outcome, "NONE");
  });

  for (const [path, query] of [
    ["/v1/sys/health?standbyok=true&sealedcode=204&uninitcode=204", "standbyok=true"],
    ["/v1/sys/health?uninitcode=200&standbycode=204&sealedcode=500", "standbycode=204&sealedcode=500"],
    ["/v1/sys/seal-status", "standbyok=true"],
  ])
    it(`is to replace the readiness probe's path ${path} with a path that no check objects to`, async () => {
      const cure = `/v1/sys/health?${query}`;
      const text = (await gateFindings(withProbe({ httpGet: { path } }))).replace(/\s+/g, " ");
      assert.ok(text.includes(`others: server: readinessProbe: path: ${cure} Let Flux`), text);
      const cured = withProbe({ httpGet: { path: cure } }).patch(STATEFUL_SET, {
        spec: { podManagementPolicy: "OrderedReady" },
      });
      assert.equal(await gateFindings(cured), await gateFindings(withProbe()));
    });

  it("is to enable a missing readiness probe, and to set the update strategy OnDelete to avoid a rolling update", async () => {
    const fixture = withProbe(null).patch(STATEFUL_SET, {
      spec: { updateStrategy: { type: "RollingUpdate" } },
    });
    assert.match(await gateFindings(fixture), /enabled: true\s+path: \S+\s+updateStrategyType: OnDelete/);
  });

  it("is to change only the publishNotReadyAddresses value that the user has set", async () => {
    const fixture = withProbe().patch(RELEASE, {
      spec: { values: { ui: { publishNotReadyAddresses: true } } },
    });
    assert.match(await gateFindings(fixture), /others:\s+ui:\s+publishNotReadyAddresses: false\s+Let Flux/);
  });

  it("is to leave the Helm values alone while the migration has paused the release", async () =>
    assert.match(
      await gateFindings(withServices(raftFixtureAfter("verify"), false, null)),
      /Leave the Helm values as they are/,
    ));
});
