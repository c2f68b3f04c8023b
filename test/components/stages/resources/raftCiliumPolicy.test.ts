import assert from "node:assert/strict";
import { ciliumPolicySpec } from "../../../../components/cluster/raftPolicyObjects";
import { restrictedDirections } from "../../../../components/stages/restrictedDirections";
import { openRaftPorts } from "../../../../components/gate/derived/raftPorts";
import { NetworkStage } from "../../../../components/stages/networkStage";
import { configOf } from "../../../support/fixtures/gateFixture";
import { RaftCiliumPolicy } from "../../../../components/stages/resources/raftCiliumPolicy";
import { RaftNetworkPolicy } from "../../../../components/stages/resources/raftNetworkPolicy";
import { standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture";
import { recordResources, clusterObjects } from "../../../support/recordResources";

const CNP = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies";
const WIDE = "/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies";
const server = { matchLabels: { "app.kubernetes.io/name": "openbao" } };
const client = [{ fromEndpoints: [{ matchLabels: { app: "client" } }] }];

function withPolicy(spec: object, path = `${CNP}/allow-openbao`): GateFixture {
  const fixture = standaloneFixture();
  fixture.kube.put(path, { spec });
  return fixture;
}

async function opened(fixture: GateFixture) {
  return restrictedDirections(await fixture.readState()).cilium;
}

const where = { namespace: "vault", release: "bao" };

describe("the CiliumNetworkPolicy of stage network", () => {
  it("lets openbao reach openbao on 8200 and 8201, both ways (H4)", () => {
    const peer = {
      matchLabels: { "app.kubernetes.io/name": "openbao", "app.kubernetes.io/instance": "bao" },
    };
    // It has the server's labels, and its way to S3 must stay open.
    const notTheAgent = {
      matchExpressions: [{ key: "component", operator: "NotIn", values: ["snapshot-agent"] }],
    };
    const toPorts = [
      {
        ports: [
          { port: "8200", protocol: "TCP" },
          { port: "8201", protocol: "TCP" },
        ],
      },
    ];
    assert.deepEqual(ciliumPolicySpec("bao", ["Ingress", "Egress"]), {
      endpointSelector: { ...peer, ...notTheAgent },
      enableDefaultDeny: { ingress: false, egress: false },
      ingress: [{ fromEndpoints: [peer], toPorts }],
      egress: [{ toEndpoints: [peer], toPorts }],
    });
  });

  it("has no section for a direction that is free: in Cilium 1.15, one rule would make it default-deny (F46)", () => {
    assert.deepEqual(Object.keys(ciliumPolicySpec("bao", ["Ingress"], { oldCilium: true })), [
      "endpointSelector",
      "ingress",
    ]);
    assert.deepEqual(Object.keys(ciliumPolicySpec("bao", ["Egress"], { oldCilium: true })), [
      "endpointSelector",
      "egress",
    ]);
  });

  it("opens what Cilium policies restrict, beside the NetworkPolicies", async () => {
    const fixture = withPolicy({ endpointSelector: server, ingress: client });
    assert.deepEqual(restrictedDirections(await fixture.readState()), {
      kubernetes: ["Ingress", "Egress"],
      cilium: ["Ingress"],
    });
  });

  it("opens what a clusterwide policy restricts", async () => {
    const fixture = withPolicy({ endpointSelector: {}, egressDeny: [{}] }, `${WIDE}/deny`);
    fixture.kube.serve(CNP);
    assert.deepEqual(await opened(fixture), ["Egress"]);
  });

  it("opens what empty deny rules restrict: they switch default-deny on, and deny nobody (F44)", async () => {
    const fixture = withPolicy({ endpointSelector: {}, ingressDeny: [{}], egressDeny: [{}] });
    assert.deepEqual(await opened(fixture), ["Ingress", "Egress"]);
    fixture.kube.put(`${CNP}/openbao-raft`, { spec: ciliumPolicySpec("openbao", ["Ingress", "Egress"]) });
    assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), []);
  });

  for (const [title, spec] of [
    ["an empty list of rules", { endpointSelector: server, ingress: [], egress: [] }],
    ["enableDefaultDeny: false", deny({ ingress: false }, { ingress: client })],
    ["other pods", { endpointSelector: { matchLabels: { app: "other" } }, ingress: client }],
  ] as const) {
    it(`closes nothing for a policy with ${title}, which isolates no server pod (F46)`, async () => {
      assert.deepEqual(await opened(withPolicy(spec)), []);
    });
  }

  // See Cilium 1.18.4, pkg/policy/repository.go, computePolicyEnforcementAndRules.
  it("leaves a direction alone that has enableDefaultDeny but no rule", async () => {
    assert.deepEqual(await opened(withPolicy(deny({ egress: true }, { ingress: client }))), ["Ingress"]);
  });

  it("is read back by the gate as open", async () => {
    const fixture = withPolicy({ endpointSelector: server, ingress: client, egress: [{}] });
    assert.equal(openRaftPorts(await fixture.readState()).closed.filter(ofCilium).length > 0, true);
    fixture.kube.put(`${CNP}/openbao-raft`, { spec: ciliumPolicySpec("openbao", ["Ingress", "Egress"]) });
    assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), []);
  });

  for (const [title, rule] of [
    ["the empty rule, by which Cilium denies by default,", {}],
    ["a rule for ICMP alone", { icmps: [{ fields: [{ type: "EchoRequest" }] }] }],
  ] as const) {
    it(`is missed by the gate beside ${title}: it lets nobody in on TCP (F46)`, async () => {
      const fixture = withPolicy({ endpointSelector: server, ingress: [rule], egress: [rule] });
      assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), [
        "ingress 8200 (CiliumNetworkPolicy)",
        "ingress 8201 (CiliumNetworkPolicy)",
        "egress 8200 (CiliumNetworkPolicy)",
        "egress 8201 (CiliumNetworkPolicy)",
      ]);
    });
  }

  it("does not count itself: removing the user's policies frees both directions again", async () => {
    const spec = ciliumPolicySpec("openbao", ["Ingress", "Egress"]);
    assert.deepEqual(await opened(withPolicy(spec, `${CNP}/openbao-raft`)), []);
  });

  it("is not made where Cilium is not there", async () => {
    assert.deepEqual(await opened(standaloneFixture()), []);
  });
});

function deny(enableDefaultDeny: object, rules: object): object {
  return { endpointSelector: server, enableDefaultDeny, ...rules };
}

function ofCilium(closed: string): boolean {
  return closed.includes("Cilium");
}

describe("resources in other projects' kinds", () => {
  it("is one CiliumNetworkPolicy in the server's namespace", async () => {
    const [policy, ...more] = await clusterObjects(
      () => new RaftCiliumPolicy("x", { ...where, directions: ["Ingress"] }),
    );
    assert.deepEqual(more, []);
    assert.equal(policy?.type, "kubernetes:cilium.io/v2:CiliumNetworkPolicy");
    assert.deepEqual(
      [policy?.inputs.metadata?.name, policy?.inputs.metadata?.namespace],
      ["openbao-raft", "vault"],
    );
  });

  it("has Cilium's switch only on request, so that an existing program still works with Cilium 1.15", async () => {
    for (const onlyAllows of [undefined, true]) {
      const [policy] = await clusterObjects(
        () => new RaftCiliumPolicy("x", { ...where, onlyAllows, directions: ["Ingress"] }),
      );
      assert.equal(JSON.stringify(policy?.inputs).includes("enableDefaultDeny"), onlyAllows === true);
    }
  });

  it("has Cilium's switch in stage network", async () => {
    const restricted = { kubernetes: [], cilium: ["Ingress" as const] };
    const objects = await clusterObjects(
      () => new NetworkStage("x", { config: configOf({}), restrictedDirections: restricted }),
    );
    assert.match(
      JSON.stringify(objects),
      /"enableDefaultDeny":\{"(?:in|e)gress":false,"(?:in|e)gress":false\}/,
    );
  });

  it("outlives the stack, as the NetworkPolicy does: running Raft nodes need the ports (H4)", async () => {
    for (const Policy of [RaftCiliumPolicy, RaftNetworkPolicy]) {
      const seen = await recordResources(false, () => new Policy("x", { ...where, directions: ["Egress"] }));
      assert.deepEqual(
        seen.map(({ retainOnDelete }) => retainOnDelete),
        [false, true],
      );
    }
  });

  it("is none where Cilium restricts nothing, so that no CRD is needed", async () => {
    assert.deepEqual(await clusterObjects(() => new RaftCiliumPolicy("x", { ...where, directions: [] })), []);
  });
});
