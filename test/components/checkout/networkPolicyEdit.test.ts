import assert from "node:assert/strict";
import { parse } from "yaml";
import {
  type Direction,
  networkPolicyObject,
  ciliumPolicyObject,
} from "../../../components/cluster/raftPolicyObjects.ts";
import { LandRefusal } from "../../../components/run/landRefusal.ts";
import { networkPolicyEdit } from "../../../components/checkout/networkPolicyEdit.ts";

const USERS = "# theirs\nkind: NetworkPolicy\nmetadata:\n  name: default-deny\n";
const KUSTOMIZATION = "# ours\nresources:\n  - a.yaml # first\n\n# the end\n";

const place = { namespace: "openbao", release: "openbao" };

const both: Direction[] = ["Ingress", "Egress"];

const objects = [networkPolicyObject(place, both)];

function refused(act: () => unknown, words: RegExp): void {
  assert.throws(act, (error: unknown) => {
    assert.ok(error instanceof LandRefusal, String(error));
    assert.match(error.message, words);
    return true;
  });
}

describe("the network policies that stage land writes to the checkout (H4, F69)", () => {
  const file = "k8s/openbao/raft.yaml";
  const edit = (text?: string, kustomization?: string) =>
    networkPolicyEdit({ file, objects }, text, kustomization);

  it("go into a new file, which is added to the kustomization beside it without changing its comments or order", () => {
    const { text, kustomization } = edit(undefined, KUSTOMIZATION);
    assert.deepEqual(parse(text), objects[0]);
    assert.equal(kustomization, "# ours\nresources:\n  - a.yaml # first\n  - raft.yaml\n\n# the end\n");
    assert.deepEqual(edit(text, kustomization), { text, kustomization });
  });

  it("are added to the kustomization if only that entry is missing, but not if it is spelled differently (./raft.yaml)", () => {
    const { text } = edit(undefined, KUSTOMIZATION);
    assert.match(edit(text, KUSTOMIZATION).kustomization!, /- raft\.yaml\n/);
    const other = "resources: [./raft.yaml]\n";
    assert.equal(edit(text, other).kustomization, other);
    assert.equal(edit(text, "resources: [a.yaml]\n").kustomization, "resources: [a.yaml, raft.yaml]\n");
  });

  it("are appended to an existing file of the user, without any change to the kustomization", () => {
    const { text, kustomization } = edit(USERS, KUSTOMIZATION);
    assert.ok(text.startsWith(`${USERS}---\n`));
    assert.equal(kustomization, undefined);
    assert.deepEqual(edit(text), { text });
  });

  it("are corrected in place if the file already has them with other rules", () => {
    const one = networkPolicyEdit(
      { file, objects: [networkPolicyObject(place, ["Ingress"])] },
      USERS,
      undefined,
    );
    const { text } = edit(one.text);
    assert.equal(text.split("---").length, 2);
    assert.deepEqual(parse(text.split("---\n")[1]!), objects[0]);
  });

  it("are left unchanged if the file has the same rules, only without a namespace or with an extra label", () => {
    const { namespace: _, ...metadata } = objects[0]!.metadata;
    const text = `${USERS}---\n${JSON.stringify({ ...objects[0], metadata: { ...metadata, labels: { a: "b" } } })}\n`;
    assert.deepEqual(edit(text), { text });
  });

  it("have no rule for a direction (ingress or egress) that is not restricted (F46)", () => {
    for (const [direction, rule] of [
      ["Ingress", "ingress"],
      ["Egress", "egress"],
    ] as const) {
      const { spec } = networkPolicyObject({ namespace: "openbao", release: "openbao" }, [direction]);
      assert.deepEqual(Object.keys(spec), ["podSelector", "policyTypes", rule]);
    }
  });

  it("include both a NetworkPolicy and a CiliumNetworkPolicy if Cilium also restricts traffic", () => {
    const cilium = ciliumPolicyObject(place, ["Ingress"]);
    const { text } = networkPolicyEdit({ file, objects: [...objects, cilium] }, undefined, KUSTOMIZATION);
    assert.deepEqual(
      text.split("---\n").map((one) => parse(one) as unknown),
      [objects[0], cilium],
    );
  });

  it("are refused if the kustomization is missing or cannot list them, or if their file is invalid YAML", () => {
    refused(() => edit(), /raft\.yaml: there is no k8s\/openbao\/kustomization\.yaml/);
    refused(
      () => edit(undefined, "# a\nkind: Kustomization\n"),
      /kustomization\.yaml:2: the kustomization has no list "resources"/,
    );
    refused(() => edit(undefined, "resources: &r [a.yaml]\nbases: *r\n"), /kustomization\.yaml:1: .*&r/);
    refused(() => edit(undefined, "kind: Component\nresources: []\n"), /no Kustomization/);
    refused(() => edit("a: ["), /raft\.yaml:1: this is not valid YAML/);
  });
});
