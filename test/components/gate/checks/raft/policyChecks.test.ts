import assert from "node:assert/strict";
import {
  policiesDigest,
  restrictedDirections,
} from "../../../../../components/stages/restrictedDirections.ts";
import {
  openPolicy,
  POLICIES,
  raftFixtureAfter,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";
import { template } from "../planted/hazardParts.ts";

const SLICE = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes";
const CILIUM = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies";
const CLUSTER_WIDE = "/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies";
const SERVERS = { matchLabels: { component: "server" } };
const DNS = { ports: [{ port: 53, protocol: "UDP" }] };
const API = { ports: [{ port: 6443 }] };
const pod = (n: number) => ({ matchLabels: { "statefulset.kubernetes.io/pod-name": `openbao-${n}` } });
const egress = (podSelector: object, ...rules: object[]) => ({
  podSelector,
  policyTypes: ["Egress"],
  egress: rules,
});
const toAddress = (cidr: string) => ({ ...API, to: [{ ipBlock: { cidr } }] });

/** A server with these NetworkPolicies only, in a cluster whose API server listens on port 6443. */
function withPolicies(...specs: object[]): GateFixture {
  const fixture = standaloneFixture();
  fixture.kube.drop(`${POLICIES}/default-deny`).put(SLICE, { ports: [{ port: 6443 }] });
  specs.forEach((spec, n) => fixture.kube.put(`${POLICIES}/own-${n}`, { spec }));
  return fixture;
}

async function verdict(fixture: GateFixture, values = {}, check = "server-egress"): Promise<string> {
  const { outcome, found } = await gateRow(fixture, check, { stage: "network", ...values });
  return `${outcome}: ${found}`;
}

describe("check server-egress (I10, F49)", () => {
  const kubeDns = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
    podSelector: { matchLabels: { "k8s-app": "kube-dns" } },
  };
  const expression = (operator: string) => ({
    matchExpressions: [{ key: "component", operator, values: ["server"] }],
  });
  const cases: Record<string, readonly [RegExp, ...object[]]> = {
    "passes without a policy": [/^PASS/],
    "passes a policy that selects by component and allows both DNS and the API server": [
      /^PASS/,
      egress(SERVERS, { ...DNS, to: [kubeDns] }, API),
    ],
    "passes a default deny together with two policies that allow DNS and the API server": [
      /^PASS/,
      egress({}),
      egress(SERVERS, DNS),
      egress(expression("In"), API),
    ],
    "ignores a policy for other pods": [/^PASS/, egress(expression("NotIn"))],
    "accepts a range of ports": [/^PASS/, egress(SERVERS, DNS, { ports: [{ port: 6000, endPort: 7000 }] })],
    "refuses a rule for the API Service's port 443 if the API server listens on port 6443": [
      /^FAIL: .* reach the API server \(port 6443\)\./,
      egress(SERVERS, DNS, { ports: [{ port: 443 }] }),
    ],
    "refuses a rule that allows the API server's port only over UDP": [
      /^FAIL: .* the API server/,
      egress(SERVERS, DNS, { ports: [{ port: 6443, protocol: "UDP" }] }),
    ],
    "refuses blocked DNS while the API server is open": [/^FAIL: .* reach DNS\./, egress(SERVERS, API)],
    "refuses a rule that allows DNS only over TCP": [
      /^FAIL: .* reach DNS\./,
      egress(SERVERS, API, { ports: [{ port: 53 }] }),
    ],
    "refuses a rule that allows egress only to the pods of the namespace": [
      /^FAIL: .* or DNS\./,
      egress(SERVERS, { to: [{ podSelector: {} }] }),
    ],
    "refuses an allow rule that selects only other pods": [
      /^FAIL/,
      egress({}),
      egress(expression("NotIn"), {}),
    ],
    "refuses a policy that blocks the API server for one follower": [
      /^FAIL: no rule lets openbao-2 reach/,
      egress(pod(2), DNS),
    ],
    "refuses an allow rule for the first server only": [
      /^FAIL: no rule lets openbao-1, openbao-2 reach/,
      egress({}),
      egress(pod(0), {}),
    ],
    "refuses an allow rule for a label that a starting server lacks": [
      /^FAIL/,
      egress({}),
      egress({ matchLabels: { "openbao-active": "true" } }, {}),
    ],
    "leaves a rule with an ipBlock to the network probe": [
      /^NONE: stage network tests/,
      egress(SERVERS, DNS, toAddress("10.96.0.1/32")),
    ],
    "leaves a rule with a named port to the network probe": [
      /^NONE/,
      egress(SERVERS, API, { ports: [{ port: "dns", protocol: "UDP" }] }),
    ],
    "leaves an ipBlock for the first server to the network probe": [
      /^NONE/,
      egress(pod(0), DNS, toAddress("10.0.0.0/8")),
    ],
    "does not pass an ipBlock that the probe cannot test": [
      /^UNKNOWN: .* lets openbao-1 reach .* cannot test it$/,
      egress(pod(1), DNS, toAddress("10.0.0.0/8")),
    ],
    "does not pass an ipBlock if another policy allows the probe pods more than the servers": [
      /^UNKNOWN/,
      egress(SERVERS, DNS, toAddress("10.0.0.0/8")),
      egress(expression("NotIn"), API),
    ],
  };
  for (const [title, [expected, ...specs]] of Object.entries(cases))
    it(title, async () => assert.match(await verdict(withPolicies(...specs)), expected));

  it("requires the API server but not DNS for a migration to one node", async () => {
    assert.match(await verdict(withPolicies(egress(SERVERS, API)), { replicas: 1 }), /^PASS/);
    assert.match(await verdict(withPolicies(egress(SERVERS, DNS)), { replicas: 1 }), /^FAIL/);
  });

  it("leaves the API server's port to the network probe if the user may not read its EndpointSlice", async () => {
    const fixture = withPolicies(egress(SERVERS, DNS, { ports: [{ port: 443 }] }));
    fixture.kube.fail("get", SLICE, 403);
    assert.match(await verdict(fixture), /^NONE: stage network tests/);
  });

  it("does not apply to a server with hostNetwork", async () => {
    const fixture = withPolicies(egress({})).patch(STATEFUL_SET, template({ hostNetwork: true }));
    assert.match(await verdict(fixture), /^NONE/);
  });

  it("does not block a migration whose followers have joined", async () => {
    const fixture = raftFixtureAfter("replicas").patch(`${POLICIES}/default-deny`, { spec: { egress: [] } });
    assert.match(await verdict(fixture, { stage: "verify" }), /^NONE/);
  });

  it("prints the missing rule, and the command that deletes the policy openbao-raft if that exists", async () => {
    const fixture = withPolicies(egress(SERVERS, DNS));
    const first = await gateFindings(fixture);
    assert.match(first, /- ports: \[\{ port: 6443, protocol: TCP \}\]/);
    assert.doesNotMatch(first, /port: 53|openbao-raft\n/);
    assert.match(await gateFindings(openPolicy(fixture)), /delete networkpolicy openbao-raft/);
  });

  describe("with Cilium", () => {
    const dns = { toPorts: [{ ports: [{ port: "53", protocol: "ANY" }] }] };
    const api = { toEntities: ["kube-apiserver"] };
    const withCilium = (path: string, spec: object, ...others: object[]) => {
      const fixture = withPolicies(...others);
      fixture.kube.serve(CILIUM).put(`${path}/cilium`, {
        spec: { endpointSelector: { matchLabels: { "k8s:component": "server" } }, ...spec },
      });
      return fixture;
    };
    for (const path of [CILIUM, CLUSTER_WIDE]) {
      it(`decides from the rules of ${path.split("/").at(-1)}`, async () => {
        assert.match(await verdict(withCilium(path, { egress: [dns, api] }, egress({}))), /^PASS/);
        assert.match(await verdict(withCilium(path, { egress: [dns] })), /^FAIL: .* the API server/);
        assert.match(
          await gateFindings(withCilium(path, { egress: [dns] })),
          /- toEntities: \[kube-apiserver\]/,
        );
      });
    }

    it("leaves a deny rule that may match to the network probe if its policy is namespaced, and has an unknown outcome if it is cluster-wide", async () => {
      const spec = { egress: [dns, api], egressDeny: [{ toEntities: ["world"] }] };
      assert.match(await verdict(withCilium(CILIUM, spec)), /^NONE/);
      assert.match(await verdict(withCilium(CLUSTER_WIDE, spec)), /^UNKNOWN/);
      assert.match(await gateFindings(withCilium(CLUSTER_WIDE, spec)), /A rule in egressDeny overrides this/);
    });

    it("knows the labels that Cilium derives from the ServiceAccount", async () => {
      const endpointSelector = { matchLabels: { "io.cilium.k8s.policy.serviceaccount": "bao" } };
      const fixture = withCilium(CLUSTER_WIDE, { endpointSelector, egress: [dns] });
      assert.match(await verdict(fixture), /^PASS/);
      assert.match(
        await verdict(fixture.patch(STATEFUL_SET, template({ serviceAccountName: "bao" }))),
        /^FAIL/,
      );
    });
  });
});

describe("a policy that selects only some servers (F46)", () => {
  it("passes the check policies-per-pod only if it opens the Raft ports, and the followers are restricted, too", async () => {
    const ingress = [{ from: [{ podSelector: SERVERS }], ports: [{ port: "http" }, { port: 8201 }] }];
    const judged = (...ordinals: number[]) =>
      verdict(
        withPolicies(...ordinals.map((n) => ({ podSelector: pod(n), ingress }))),
        {},
        "policies-per-pod",
      );
    assert.match(await judged(0, 1, 2), /^PASS/);
    assert.match(
      await judged(0),
      /^FAIL.* restricts the ingress of openbao-0, but not of openbao-1 and openbao-2/,
    );
  });

  it("does not make the program add the NetworkPolicy openbao-raft, which would cut the other servers off", async () => {
    const followers = {
      matchExpressions: [{ key: "apps.kubernetes.io/pod-index", operator: "NotIn", values: ["0"] }],
    };
    for (const selector of [pod(0), followers])
      assert.deepEqual(
        restrictedDirections(await withPolicies(egress(selector, {})).readState()).kubernetes,
        [],
      );
  });
});

describe("the digest of the policies, which makes the network probe run again", () => {
  it("changes only if the user's policies that select the server change", async () => {
    const digest = async (fixture: GateFixture) => policiesDigest(await fixture.readState());
    const own = egress(SERVERS, DNS, toAddress("10.0.0.0/8"));
    const before = await digest(withPolicies(own));
    assert.equal(await digest(withPolicies()), undefined);
    assert.equal(
      await digest(openPolicy(withPolicies(own, egress({ matchLabels: { app: "shop" } })))),
      before,
    );
    assert.notEqual(await digest(withPolicies(egress(SERVERS, DNS, toAddress("10.96.0.1/32")))), before);
  });
});

describe("check host-network", () => {
  it("warns although no policy closes a port, because the probe pods do not test the host's firewall", async () => {
    const spec = template({ hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" });
    assert.match(await verdict(withPolicies().patch(STATEFUL_SET, spec), {}, "host-network"), /^WARN/);
  });
});
