import assert from "node:assert/strict";
import { formatReport } from "../../../../components/gate/report.ts";
import { FakeHelm } from "../../../support/fakes/fakeHelm.ts";
import { configOf, helmFixture } from "../../../support/fixtures/gateFixture.ts";

describe("the check helm-renders-same", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  it("reports only the exit code of a failed helm command, because Helm's error can quote a secret value", async () => {
    helm.answers({ code: 1, stderr: 'error converting YAML: password: "canary-in-a-value"' });
    const { report } = await helmFixture().gate(configOf({ stage: "cutover", delivery: "helm" }));
    const row = report.rows.find((one) => one.check.id === "helm-renders-same")!;
    assert.match(row.judgement.found, /^helm upgrade ended with 1; the same command with --dry-run=server/);
    assert.doesNotMatch(formatReport(report), /canary/);
  });
});
