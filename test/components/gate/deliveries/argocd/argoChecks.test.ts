import assert from "node:assert/strict";
import { argoChecks } from "../../../../../components/gate/deliveries/argocd/argoChecks.ts";
import { APPLICATION, application, externalSource } from "../../../../support/fixtures/externalFixture.ts";
import { configOf, standaloneFixture } from "../../../../support/fixtures/gateFixture.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";

const ARGO = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications";

async function verdict(syncPolicy: object | undefined, namespace = "openbao") {
  const fixture = standaloneFixture();
  fixture.kube.put(`${ARGO}/bao`, {
    metadata: { namespace: "argocd" },
    spec: { destination: { namespace }, ...(syncPolicy && { syncPolicy }) },
  });
  return argoChecks[0]!.judge(await fixture.readState(), configOf());
}

describe("the check argo-applications (I1, I38, F53)", () => {
  for (const [title, policy] of [
    ["no sync policy", undefined],
    ["a sync policy without automated", { syncOptions: ["CreateNamespace=true"] }],
    ["automated: null", { automated: null }],
    ["automated.enabled: false", { automated: { enabled: false, prune: true } }],
  ] as const) {
    it(`passes, and names the Application as paused, if it has ${title}`, async () => {
      const { verdict: said, found } = await verdict(policy);
      assert.deepEqual([said, found], ["pass", "paused: argocd/bao"]);
    });
  }

  it("fails for an empty `automated`, which turns the automatic sync on", async () => {
    assert.equal((await verdict({ automated: {} })).verdict, "fail");
  });

  it("ignores Applications that deploy to other namespaces", async () => {
    assert.deepEqual(await verdict({ automated: {} }, "apps").then(({ found }) => found), "none");
  });

  it("does not apply without Argo CD", async () => {
    const judgement = argoChecks[0]!.judge(await standaloneFixture().readState(), configOf());
    assert.equal(judgement.verdict, "not-applicable");
  });

  it("blocks with an unknown outcome if Applications may not be listed", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", "/apis/argoproj.io/v1alpha1/applications", 403, "Forbidden");
    const { outcome, blocked } = await gateRow(fixture, "argo-applications");
    assert.deepEqual([outcome, blocked], ["UNKNOWN", true]);
  });
});

describe("the check argo-sync, if a parent Application manages the server's Application (F53),", () => {
  /** Returns the finding for a parent with this spec. The objects are as Argo CD 3.5 writes them. */
  async function found(
    spec: object,
    metadata: object = {},
    child: object = { enabled: true },
  ): Promise<string> {
    const fixture = externalSource();
    fixture.kube.put(APPLICATION, application({ automated: child }, metadata));
    fixture.kube.put(`${ARGO}/root`, {
      metadata: { name: "root", namespace: "argocd" },
      spec: { destination: { namespace: "argocd" }, ...spec },
      status: {
        resources: [{ kind: "Application", name: "openbao", namespace: "argocd", status: "Synced" }],
      },
    });
    const config = configOf({ delivery: "external" });
    return argoChecks[1]!.judge(await fixture.readState(config), config).found;
  }
  const automated = { prune: true, selfHeal: true };
  const ignoreDifferences = [
    { group: "argoproj.io", kind: "Application", jsonPointers: ["/spec/syncPolicy/automated"] },
  ];

  it("reports a parent with automatic sync, even if no label or annotation on the child names that parent", async () => {
    assert.match(
      await found({ syncPolicy: { automated } }),
      /Application argocd\/root would turn the automated sync of/,
    );
  });

  it("accepts a parent that leaves `enabled: false` in place, unless it replaces the child", async () => {
    assert.equal(await found({ syncPolicy: { automated } }, {}, automated), "argocd/openbao");
    assert.match(
      await found({ syncPolicy: { automated, syncOptions: ["Replace=true"] } }, {}, automated),
      /would turn the automated sync/,
    );
  });

  it("accepts a parent that ignores differences in the child's sync policy, but only with RespectIgnoreDifferences", async () => {
    const syncPolicy = { automated, syncOptions: ["RespectIgnoreDifferences=true"] };
    assert.equal(await found({ syncPolicy, ignoreDifferences }), "argocd/openbao");
    assert.match(
      await found({ syncPolicy: { automated }, ignoreDifferences }),
      /would turn the automated sync/,
    );
  });

  it("does not mistake an Application for its own parent if it has its own name as the instance label", async () => {
    const labels = { "app.kubernetes.io/instance": "openbao" };
    assert.equal(await found({}, { labels }), "argocd/openbao");
  });
});
