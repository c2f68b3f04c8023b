import assert from "node:assert/strict";
import { OUR_MANAGERS } from "../../../../../components/cluster/fieldOwners.ts";
import type { KubeObject } from "../../../../../components/cluster/kubeObject.ts";
import { helmDelivery } from "../../../../../components/release/helm/helmDelivery.ts";
import { flip } from "../../../../../components/steps/cutover/flip.ts";
import { managedBy } from "../../../../support/fakes/fakeFields.ts";
import { FakeHelm } from "../../../../support/fakes/fakeHelm.ts";
import { HelmFixture, STANDALONE } from "../../../../support/fixtures/helmFixture.ts";

const STATEFUL_SET = "/apis/apps/v1/namespaces/openbao/statefulsets/openbao";
const TIME = "2026-11-24T08:00:00Z";

describe("a release that Helm 4 may have applied server-side (F54)", () => {
  let helm: FakeHelm;
  beforeEach(() => (helm = new FakeHelm()));
  afterEach(() => helm.remove());

  for (const [applyMethod, version, forced] of [
    ["ssa", "v4.2.4", true],
    ["ssa", "v3.19.5", false],
    ["csa", "v4.2.4", false],
    [undefined, "v4.2.4", false],
  ] as const) {
    it(`is upgraded ${forced ? "with" : "without"} --force-conflicts if its recorded apply method is ${applyMethod ? `${applyMethod === "ssa" ? "server" : "client"}-side` : "missing"} and Helm is ${version}`, async () => {
      helm.answers({ version });
      const revision = { revision: 4, values: STANDALONE, ...(applyMethod && { applyMethod }) };
      const fixture = (await new HelmFixture("flip", [revision]).carried()).applying(helm, "raft");
      assert.equal((await fixture.runAs(flip)).result, "done");
      const upgrade = helm.calls.find(({ args }) => args[0] === "upgrade")!;
      assert.equal(upgrade.args.includes("--force-conflicts"), forced);
    });
  }

  it("has Helm as the only owner of spec.replicas after the migration, so that scaling needs no --force-conflicts", async () => {
    const fixture = await new HelmFixture("resume").carried();
    const replicas = [["spec", "replicas"]];
    const ours = { ...managedBy(OUR_MANAGERS.calls, "Update", TIME, replicas), subresource: "scale" };
    const managedFields = [managedBy("helm", "Apply", TIME, replicas), ours];
    fixture.kube.patch(STATEFUL_SET, { metadata: { managedFields } });
    const context = fixture.context;
    await helmDelivery.resume(context, await fixture.readRelease(), {});
    const left = fixture.kube.peek<KubeObject>(STATEFUL_SET)?.metadata?.managedFields ?? [];
    assert.deepEqual(
      left.map(({ manager }) => manager),
      ["helm"],
    );
  });
});
