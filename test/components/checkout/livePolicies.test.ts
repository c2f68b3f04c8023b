import assert from "node:assert/strict";
import {
  type Direction,
  networkPolicyObject,
  ciliumPolicyObject,
} from "../../../components/cluster/raftPolicyObjects.ts";
import { livePolicies } from "../../../components/checkout/livePolicies.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";

const CNP = "/apis/cilium.io/v2/namespaces/openbao/ciliumnetworkpolicies/openbao-raft";
const NETPOL = "/apis/networking.k8s.io/v1/namespaces/openbao/networkpolicies/openbao-raft";

const place = { namespace: "openbao", release: "openbao" };

const both: Direction[] = ["Ingress", "Egress"];

describe("the migration's network policies in the cluster (F69)", () => {
  const live = (path: string, spec: object) => livePolicies(new FakeKube().put(path, { spec }), place);

  it("are read for the commit with the directions (ingress, egress) that they have in the cluster", async () => {
    const wanted = networkPolicyObject(place, ["Egress"]);
    assert.deepEqual(await live(NETPOL, wanted.spec), [wanted]);
    const cilium = ciliumPolicyObject(place, ["Ingress"]);
    assert.deepEqual(await live(CNP, cilium.spec), [cilium]);
    assert.deepEqual(await livePolicies(new FakeKube(), place), []);
  });

  it("are read for the commit in the form in which this or an earlier release has created them", async () => {
    for (const form of [
      { oldCilium: true },
      { serversOnly: true },
      { ambient: true },
      { bothAgentLabels: true },
    ])
      for (const [path, build] of [
        [NETPOL, networkPolicyObject],
        [CNP, ciliumPolicyObject],
      ] as const) {
        const wanted = build({ ...place, ...form }, both);
        assert.deepEqual(await live(path, wanted.spec), [wanted]);
      }
  });

  it("are refused for the commit if somebody has changed their rules, because the commit would undo that change", async () => {
    const { spec } = networkPolicyObject(place, both);
    await assert.rejects(
      live(NETPOL, { ...spec, ingress: [{}] }),
      /openbao-raft: somebody has changed its rules/,
    );
  });
});
