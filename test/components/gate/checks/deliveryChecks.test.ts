import assert from "node:assert/strict";
import { formatReport } from "../../../../components/gate/report";
import { FakeHelm } from "../../../support/fakes/fakeHelm";
import { configOf, helmFixture } from "../../../support/fixtures/gateFixture";

describe("gate: what Helm says", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  it("is told by its exit code alone: a template's error quotes the value it failed on", async () => {
    helm.answers({ code: 1, stderr: 'error converting YAML: password: "canary-in-a-value"' });
    const { report } = await helmFixture().gate(configOf({ stage: "cutover", delivery: "helm" }));
    const row = report.rows.find((one) => one.check.id === "helm-renders-same")!;
    assert.match(row.judgement.found, /^helm upgrade ended with 1; the same command with --dry-run=server/);
    assert.doesNotMatch(formatReport(report), /canary/);
  });
});
