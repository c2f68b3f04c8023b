import assert from "node:assert/strict";
import { valueOr } from "../../../../components/gate/read/observed.ts";
import { gateRow } from "../../../support/gate/gateRow.ts";
import { configOf, helmFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";

const ADMISSION = "admissionregistration.k8s.io";
/** Objects that the chart creates by default, besides the server. */
const MANIFEST = [
  ["v1", "ServiceAccount", "openbao-agent-injector", "openbao"],
  ["rbac.authorization.k8s.io/v1", "ClusterRole", "openbao-agent-injector-clusterrole"],
  ["apps/v1", "Deployment", "openbao-agent-injector", "openbao"],
  ["apps/v1", "Deployment", "somewhere-else", "other"],
  [`${ADMISSION}/v1`, "MutatingWebhookConfiguration", "openbao-agent-injector-cfg"],
]
  .map(([apiVersion, kind, name, namespace]) =>
    JSON.stringify({ apiVersion, kind, metadata: { name, ...(namespace && { namespace }) } }),
  )
  .join("\n---\n");

/** A part of a real API server's discovery responses. */
const KINDS = {
  "/api/v1": [{ name: "serviceaccounts", kind: "ServiceAccount", namespaced: true }],
  "/apis/rbac.authorization.k8s.io/v1": [{ name: "clusterroles", kind: "ClusterRole", namespaced: false }],
  "/apis/apps/v1": [
    { name: "deployments", kind: "Deployment", namespaced: true },
    { name: "deployments/status", kind: "Deployment", namespaced: true },
  ],
  [`/apis/${ADMISSION}/v1`]: [
    { name: "mutatingwebhookconfigurations", kind: "MutatingWebhookConfiguration", namespaced: false },
  ],
};

interface Asked {
  readonly spec: { readonly resourceAttributes: { readonly name?: string } };
}

/**
 * The user has the permissions of docs/role-helm.yaml. `allowed` decides about permissions on named objects.
 */
function fixtureOf(allowed: boolean): GateFixture {
  const fixture = helmFixture({ manifest: MANIFEST });
  for (const [path, resources] of Object.entries(KINDS))
    fixture.kube.answer("get", path, () => ({ resources }));
  fixture.kube.answer("create", /selfsubjectaccessreviews$/, (_path, _query, body) => {
    const { name } = (body as Asked).spec.resourceAttributes;
    return { status: { allowed: name === undefined || allowed } };
  });
  return fixture;
}

const CONFIG = { stage: "cutover", delivery: "helm" };

describe("the check of the permissions that a Helm upgrade needs on every object of the release (F59)", () => {
  it("lists each missing get and patch permission with the object's kind, name and namespace", async () => {
    const { access } = await fixtureOf(false).readState(configOf(CONFIG));
    const wanted = [
      'clusterroles.rbac.authorization.k8s.io "openbao-agent-injector-clusterrole" in the cluster',
      'deployments.apps "openbao-agent-injector" in openbao',
      'deployments.apps "somewhere-else" in other',
      `mutatingwebhookconfigurations.${ADMISSION} "openbao-agent-injector-cfg" in the cluster`,
    ];
    assert.deepEqual(
      valueOr(access, undefined)?.denied.map(({ permission }) => permission),
      wanted.flatMap((one) => [`get ${one}`, `patch ${one}`]),
    );
  });

  for (const [outcome, allowed, stage] of [
    ["FAIL", false, "cutover"],
    ["PASS", true, "cutover"],
    ["PASS", false, "network"],
  ] as const) {
    it(`gives ${outcome} in stage ${stage} if those permissions are ${allowed ? "" : "not "}granted`, async () => {
      const row = await gateRow(fixtureOf(allowed), "rights", { ...CONFIG, stage });
      assert.equal(row.outcome, outcome);
    });
  }
});
