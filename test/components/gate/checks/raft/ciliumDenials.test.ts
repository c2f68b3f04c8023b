// The expectations follow Cilium 1.18.4: pkg/policy/rule.go (mergeIngress) for rules without peers, pkg/policy/api/entity.go
// for "cluster", and pkg/ipcache/metadata.go, where pods lose the labels of "world" and of address ranges.
import assert from "node:assert/strict";
import {
  NS,
  POLICIES,
  raftFixtureAfter,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";

const SERVERS = { matchLabels: { component: "server" } };
const DNS_PODS = { matchLabels: { "k8s:io.kubernetes.pod.namespace": "kube-system", "k8s-app": "kube-dns" } };
const on = (port: string, more: object = {}) => ({ toPorts: [{ ports: [{ port, ...more }] }] });
const ingress = (rule: object) => ({ ingressDeny: [rule] });
const egress = (rule: object) => ({ egressDeny: [rule] });

/** The policy is cluster-wide and selects by component, so the probe pods cannot test it. */
function denying(rules: object, fixture = standaloneFixture()): GateFixture {
  const enableDefaultDeny = { ingress: false, egress: false };
  fixture.kube
    .drop(`${POLICIES}/default-deny`)
    .serve("/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies")
    .put("/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies/x", {
      spec: { endpointSelector: SERVERS, enableDefaultDeny, ...rules },
    })
    .put("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes", {
      ports: [{ port: 6443 }],
      endpoints: [{ addresses: ["10.0.0.1"] }],
    });
  return fixture;
}
const judge = (fixture: GateFixture, values = {}) =>
  gateRow(fixture, "cilium-deny", { stage: "network", ...values });

describe("a deny rule of Cilium (F44)", () => {
  for (const [title, rules] of Object.entries({
    "is empty": ingress({}),
    "denies egress to a single outside address": egress({ toCIDR: ["192.0.2.1/32", "2001:db8::1/128"] }),
    "denies egress to a range that excludes the API server": egress({
      toCIDRSet: [{ cidr: "10.0.0.0/8", except: ["10.0.0.0/24"] }],
    }),
    "denies ingress from the world": ingress({ fromEntities: ["world"] }),
    "denies ingress from all addresses": ingress({ fromCIDR: ["0.0.0.0/0"] }),
    "denies egress to unrelated pods": egress({ toEndpoints: [{ matchLabels: { app: "shop" } }] }),
    "has an empty list of peers": ingress({ fromEndpoints: [], ...on("8201") }),
    "denies only a port that Raft does not need": egress({ toEntities: ["all"], ...on("25") }),
    "denies only UDP on Raft's port 8201": ingress(on("8201", { protocol: "UDP" })),
    "denies egress to DNS servers outside the cluster": egress({ toEntities: ["world"], ...on("53") }),
    "denies ICMP": ingress({ fromEntities: ["all"], icmps: [{ fields: [{ type: 8 }] }] }),
    "denies Istio's port 15008 if ambient mode is not used": ingress(on("15008")),
  }))
    it(`does not stop the run if it ${title}`, async () =>
      assert.equal((await judge(denying(rules))).blocked, false));

  for (const [what, rules] of [
    ["port 8200 and 8201", ingress({ fromEndpoints: [SERVERS] })],
    ["port 8201", egress({ toEntities: ["cluster"], ...on("8201", { endPort: 9000 }) })],
    ["port 8201", ingress(on("https-internal"))],
    ["DNS", egress({ toEndpoints: [DNS_PODS] })],
    ["the API server", egress({ toEntities: ["kube-apiserver"] })],
    ["the API server", egress({ toCIDR: ["10.0.0.0/8"] })],
    ["the API server", egress(on("6443"))],
  ] as const)
    it(`stops the run if it blocks ${what}, which Raft needs, as the rule ${JSON.stringify(rules)} does`, async () => {
      const { outcome, found } = await judge(denying(rules));
      assert.match(`${outcome} ${found}`, new RegExp(`^FAIL \\w+ x has a deny rule for ${what}[^,]*$`));
    });

  it("is reported if it denies port 15008 in Istio's ambient mode", async () => {
    const labels = { "istio.io/dataplane-mode": "ambient" };
    assert.match(
      (await judge(denying(ingress(on("15008"))).patch(NS, { metadata: { labels } }))).found,
      /port 15008/,
    );
  });

  it("stops a migration to one node only if it blocks the API server", async () => {
    assert.equal((await judge(denying(ingress(on("8201"))), { replicas: 1 })).outcome, "NONE");
    assert.equal((await judge(denying(egress(on("6443"))), { replicas: 1 })).outcome, "FAIL");
  });

  it("does not block a migration whose followers have joined", async () => {
    const fixture = denying(egress(on("6443")), raftFixtureAfter("replicas"));
    assert.equal((await judge(fixture, { stage: "verify" })).outcome, "NONE");
  });
});
