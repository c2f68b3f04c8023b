import assert from "node:assert/strict";
import { ciliumPolicySpec, raftPolicySpec } from "../../../components/cluster/raftPolicyObjects.ts";
import { selectorMatchesLabels } from "../../../components/cluster/selector.ts";
import { policyForms, restrictedDirections } from "../../../components/stages/restrictedDirections.ts";
import {
  NS,
  POLICIES,
  raftFixtureAfter,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { LABELS } from "../../support/fixtures/workloadObjects.ts";
import { gateRow } from "../../support/gate/gateRow.ts";

const CILIUM = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies";
const CLUSTER_WIDE = "/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies";
const ISOLATING = { endpointSelector: {}, ingress: [{}] };
const INERT = { endpointSelector: {}, ingress: [], enableDefaultDeny: { ingress: true } };
const EARLIER = { spec: ciliumPolicySpec("openbao", ["Ingress"], { oldCilium: true }) };

function withCilium(policy: object, fixture = standaloneFixture(), path = CILIUM): GateFixture {
  fixture.kube
    .drop(`${POLICIES}/default-deny`)
    .serve(CILIUM)
    .put(`${path}/own`, { ...policy });
  return fixture;
}
const formsOf = async (fixture: GateFixture) => policyForms(await fixture.readState());

// The paths in these comments are in the source of Cilium 1.18.4.
describe("a user's policy that Cilium does not enforce (F104)", () => {
  for (const [title, policy] of Object.entries({
    // pkg/policy/repository.go, computePolicyEnforcementAndRules; cilium/cilium#35558.
    "has no rule": { spec: INERT },
    "has no rule in its specs": { specs: [INERT] },
    // operator/pkg/networkpolicy/cell.go.
    "is marked as invalid": {
      specs: [ISOLATING, INERT],
      status: { conditions: [{ type: "Valid", status: "False" }] },
    },
    // pkg/policy/api/rule_validation.go; Parse in pkg/k8s/apis/cilium.io/v2/cnp_types.go then rejects all specs.
    "combines two kinds of peers": {
      specs: [ISOLATING, { ...ISOLATING, ingress: [{ fromEndpoints: [{}], fromEntities: ["host"] }] }],
    },
    // pkg/labelsfilter/filter.go.
    "selects by the pod's name": {
      spec: {
        ...ISOLATING,
        endpointSelector: {
          matchExpressions: [{ key: "statefulset.kubernetes.io/pod-name", operator: "Exists" }],
        },
      },
    },
  }))
    it(`does not make the program create a policy for Raft if it ${title}`, async () => {
      for (const path of [CILIUM, CLUSTER_WIDE])
        assert.deepEqual(restrictedDirections(await withCilium(policy, undefined, path).readState()), {
          kubernetes: [],
          cilium: [],
        });
    });

  it("does not keep the gate from failing if the Raft policy of an earlier release locks the clients out", async () => {
    const fixture = withCilium({ spec: INERT });
    fixture.kube.put(`${CILIUM}/openbao-raft`, EARLIER);
    assert.equal((await gateRow(fixture, "raft-policy-alone")).outcome, "FAIL");
    fixture.kube.put(`${CILIUM}/openbao-raft`, { spec: ciliumPolicySpec("openbao", ["Ingress"]) });
    assert.equal((await gateRow(fixture, "raft-policy-alone")).outcome, "PASS");
  });
});

describe("the network policies named openbao-raft", () => {
  const TODAY = { bothAgentLabels: true };

  it("select the servers, and not the snapshot agent under its label before or since chart 0.29.5", async () => {
    const { podSelector } = raftPolicySpec(
      "openbao",
      ["Egress"],
      (await formsOf(standaloneFixture())).kubernetes,
    );
    const selects = (labels: object) =>
      selectorMatchesLabels(podSelector, { ...podSelector.matchLabels, ...labels });
    assert.deepEqual(
      [
        { component: "server" },
        { component: "snapshot-agent" },
        { "app.kubernetes.io/component": "snapshot-agent" },
      ].map(selects),
      [true, false, false],
    );
  });

  it("omit enableDefaultDeny only if the API server drops that field, as with the CRD of Cilium 1.15.19", async () => {
    const [current, old, forbidden] = [0, 1, 2].map(() => withCilium({ spec: ISOLATING }));
    old!.kube.answer("create", CILIUM, () => EARLIER);
    forbidden!.kube.fail("create", CILIUM, 403);
    assert.deepEqual((await formsOf(current!)).cilium, TODAY);
    assert.deepEqual((await formsOf(old!)).cilium, { ...TODAY, oldCilium: true });
    assert.deepEqual((await formsOf(forbidden!)).cilium, TODAY);
  });

  it("are updated from the form of an earlier release only before the cutover", async () => {
    for (const [fixture, form] of [
      [standaloneFixture(), TODAY],
      [raftFixtureAfter("replicas"), { oldCilium: true }],
    ] as const) {
      withCilium({ spec: ISOLATING }, fixture).kube.put(`${CILIUM}/openbao-raft`, EARLIER);
      assert.deepEqual((await formsOf(fixture)).cilium, form);
    }
  });

  it("select only the server pods, and no other pod of the release, if the user's policies isolate only those", async () => {
    const fixture = standaloneFixture();
    assert.deepEqual((await formsOf(fixture)).kubernetes, TODAY);
    fixture.patch(`${POLICIES}/default-deny`, {
      spec: { podSelector: { matchLabels: { component: "server" } } },
    });
    fixture.kube.put(`${POLICIES}/ingress-only`, { spec: { podSelector: {} } });
    const { podSelector } = raftPolicySpec(
      "openbao",
      ["Ingress", "Egress"],
      (await formsOf(fixture)).kubernetes,
    );
    assert.equal(selectorMatchesLabels(podSelector, LABELS), true);
    assert.equal(selectorMatchesLabels(podSelector, { ...LABELS, component: "unsealer" }), false);
  });

  // See istio.io, "Ambient and Kubernetes NetworkPolicy".
  it("also open port 15008 in Istio's ambient mode, unless the pods opt out", async () => {
    const mode = (value: string) => ({ metadata: { labels: { "istio.io/dataplane-mode": value } } });
    const fixture = standaloneFixture().patch(NS, mode("ambient"));
    const ports = async () =>
      raftPolicySpec("openbao", ["Egress"], (await formsOf(fixture)).kubernetes).egress?.[0]?.ports.map(
        ({ port }) => port,
      );
    assert.deepEqual(await ports(), [8200, 8201, 15008]);
    fixture.patch(STATEFUL_SET, { spec: { template: mode("none") } });
    assert.deepEqual(await ports(), [8200, 8201]);
  });
});
