import assert from "node:assert/strict";
import type { Row } from "../../../../components/gate/checks/check.ts";
import { editChecks } from "../../../../components/gate/checks/editChecks.ts";
import { uiService } from "../../../support/fixtures/editedRelease.ts";
import { externalSource } from "../../../support/fixtures/externalFixture.ts";
import { configOf, helmFixture, NS, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease.ts";

const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "own" } };
const manifestOf = (...objects: object[]): string =>
  objects.map((one) => JSON.stringify(one)).join("\n---\n");

async function judged(fixture: GateFixture, config: Record<string, unknown>): Promise<Row> {
  return (await fixture.gate(configOf(config), editChecks)).report.rows[0]!;
}

describe("the check live-edits", () => {
  it("names the objects that it has not compared in full when it passes", async () => {
    const fixture = helmFixture({ manifest: manifestOf(uiService(), secret) });
    fixture.kube.put(`${NS}/services/openbao-ui`, uiService());
    const { outcome, judgement } = await judged(fixture, { delivery: "helm" });
    assert.deepEqual(
      [outcome, judgement.found],
      ["PASS", "no edit in 1 object; not compared in full: Secret own"],
    );
  });

  it("warns if the user's deployment tool keeps no manifest to compare the live objects with", async () => {
    const { outcome, judgement } = await judged(externalSource(), { delivery: "external" });
    assert.deepEqual([outcome, judgement.verdict], ["WARN", "unknown"]);
    assert.match(judgement.found, /no manifest to compare the live objects with\. Helm has no record/);
  });

  it("leaves the changes of a failed upgrade to the check release-settled, unless that check is waived", async () => {
    const fixture = helmFixture({ manifest: manifestOf(uiService()) });
    const upgraded = uiService({ type: "NodePort" });
    fixture.kube
      .put(revisionPath(4), releaseSecret({ revision: 4, status: "failed", manifest: manifestOf(upgraded) }))
      .put(`${NS}/services/openbao-ui`, upgraded);
    assert.equal((await judged(fixture, { delivery: "helm" })).outcome, "NONE");
    const waivers = [
      { check: "release-settled", reason: "the upgrade only timed out", expires: "2026-11-30" },
    ];
    assert.equal((await judged(fixture, { delivery: "helm", waivers })).outcome, "FAIL");
  });
});
