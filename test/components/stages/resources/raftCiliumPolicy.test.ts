import assert from "node:assert/strict";
import { ciliumPolicySpec } from "../../../../components/cluster/raftPolicyObjects.ts";
import { restrictedDirections } from "../../../../components/stages/restrictedDirections.ts";
import { openRaftPorts } from "../../../../components/gate/derived/raftPorts.ts";
import { NetworkStage } from "../../../../components/stages/networkStage.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";
import { RaftCiliumPolicy } from "../../../../components/stages/resources/raftCiliumPolicy.ts";
import { RaftNetworkPolicy } from "../../../../components/stages/resources/raftNetworkPolicy.ts";
import { standaloneFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { recordResources, clusterObjects } from "../../../support/program/recordResources.ts";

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
  it("lets the OpenBao pods reach each other on ports 8200 and 8201, in both directions (H4)", () => {
    const peer = {
      matchLabels: { "app.kubernetes.io/name": "openbao", "app.kubernetes.io/instance": "bao" },
    };
    // The snapshot agent has the server's labels, and its traffic to S3 must stay allowed.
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

  it("has no section for an unrestricted direction, because in Cilium 1.15 one rule would make it default-deny (F46)", () => {
    assert.deepEqual(Object.keys(ciliumPolicySpec("bao", ["Ingress"], { oldCilium: true })), [
      "endpointSelector",
      "ingress",
    ]);
    assert.deepEqual(Object.keys(ciliumPolicySpec("bao", ["Egress"], { oldCilium: true })), [
      "endpointSelector",
      "egress",
    ]);
  });

  it("covers the directions that Cilium policies restrict, independently of the NetworkPolicies", async () => {
    const fixture = withPolicy({ endpointSelector: server, ingress: client });
    assert.deepEqual(restrictedDirections(await fixture.readState()), {
      kubernetes: ["Ingress", "Egress"],
      cilium: ["Ingress"],
    });
  });

  it("covers the direction that a clusterwide policy restricts", async () => {
    const fixture = withPolicy({ endpointSelector: {}, egressDeny: [{}] }, `${WIDE}/deny`);
    fixture.kube.serve(CNP);
    assert.deepEqual(await opened(fixture), ["Egress"]);
  });

  it("covers the directions with empty deny rules, which turn on default-deny without denying anybody (F44)", async () => {
    const fixture = withPolicy({ endpointSelector: {}, ingressDeny: [{}], egressDeny: [{}] });
    assert.deepEqual(await opened(fixture), ["Ingress", "Egress"]);
    fixture.kube.put(`${CNP}/openbao-raft`, { spec: ciliumPolicySpec("openbao", ["Ingress", "Egress"]) });
    assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), []);
  });

  for (const [title, spec] of [
    ["an empty list of rules", { endpointSelector: server, ingress: [], egress: [] }],
    ["enableDefaultDeny: false", deny({ ingress: false }, { ingress: client })],
    ["a selector for other pods", { endpointSelector: { matchLabels: { app: "other" } }, ingress: client }],
  ] as const) {
    it(`is not needed for a policy with ${title}, which isolates no server pod (F46)`, async () => {
      assert.deepEqual(await opened(withPolicy(spec)), []);
    });
  }

  // See Cilium 1.18.4, pkg/policy/repository.go, computePolicyEnforcementAndRules.
  it("does not cover a direction that has enableDefaultDeny but no rule", async () => {
    assert.deepEqual(await opened(withPolicy(deny({ egress: true }, { ingress: client }))), ["Ingress"]);
  });

  it("makes the gate see Raft's ports as open once it exists", async () => {
    const fixture = withPolicy({ endpointSelector: server, ingress: client, egress: [{}] });
    assert.equal(openRaftPorts(await fixture.readState()).closed.filter(ofCilium).length > 0, true);
    fixture.kube.put(`${CNP}/openbao-raft`, { spec: ciliumPolicySpec("openbao", ["Ingress", "Egress"]) });
    assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), []);
  });

  for (const [title, rule] of [
    ["an empty rule", {}],
    ["an ICMP rule", { icmps: [{ fields: [{ type: "EchoRequest" }] }] }],
  ] as const) {
    it(`is reported as needed by the gate if a policy has only ${title}, which allows no TCP traffic (F46)`, async () => {
      const fixture = withPolicy({ endpointSelector: server, ingress: [rule], egress: [rule] });
      assert.deepEqual(openRaftPorts(await fixture.readState()).closed.filter(ofCilium), [
        "ingress 8200 (CiliumNetworkPolicy)",
        "ingress 8201 (CiliumNetworkPolicy)",
        "egress 8200 (CiliumNetworkPolicy)",
        "egress 8201 (CiliumNetworkPolicy)",
      ]);
    });
  }

  it("does not count as a restriction itself once the user's policies are removed", async () => {
    const spec = ciliumPolicySpec("openbao", ["Ingress", "Egress"]);
    assert.deepEqual(await opened(withPolicy(spec, `${CNP}/openbao-raft`)), []);
  });

  it("is not needed in a cluster without Cilium", async () => {
    assert.deepEqual(await opened(standaloneFixture()), []);
  });
});

function deny(enableDefaultDeny: object, rules: object): object {
  return { endpointSelector: server, enableDefaultDeny, ...rules };
}

function ofCilium(closed: string): boolean {
  return closed.includes("Cilium");
}

describe("the component RaftCiliumPolicy", () => {
  it("creates one CiliumNetworkPolicy in the server's namespace", async () => {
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

  it("sets enableDefaultDeny only on request, so that an existing program still works with Cilium 1.15", async () => {
    for (const onlyAllows of [undefined, true]) {
      const [policy] = await clusterObjects(
        () => new RaftCiliumPolicy("x", { ...where, onlyAllows, directions: ["Ingress"] }),
      );
      assert.equal(JSON.stringify(policy?.inputs).includes("enableDefaultDeny"), onlyAllows === true);
    }
  });

  it("is used by stage network with enableDefaultDeny set to false", async () => {
    const restricted = { kubernetes: [], cilium: ["Ingress" as const] };
    const objects = await clusterObjects(
      () => new NetworkStage("x", { config: configOf({}), restrictedDirections: restricted }),
    );
    assert.match(
      JSON.stringify(objects),
      /"enableDefaultDeny":\{"(?:in|e)gress":false,"(?:in|e)gress":false\}/,
    );
  });

  it("retains its policy when it leaves the stack, as RaftNetworkPolicy does, because Raft needs the ports (H4)", async () => {
    for (const Policy of [RaftCiliumPolicy, RaftNetworkPolicy]) {
      const seen = await recordResources(false, () => new Policy("x", { ...where, directions: ["Egress"] }));
      assert.deepEqual(
        seen.map(({ retainOnDelete }) => retainOnDelete),
        [false, true],
      );
    }
  });

  it("creates nothing if Cilium restricts no direction, so that no CRD is needed", async () => {
    assert.deepEqual(await clusterObjects(() => new RaftCiliumPolicy("x", { ...where, directions: [] })), []);
  });
});
