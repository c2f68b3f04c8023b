import assert from "node:assert/strict";
import { parseAllDocuments } from "yaml";
import { talosEdit } from "../../../components/checkout/talosEdit.ts";
import { LandRefusal } from "../../../components/run/landRefusal.ts";
import { networkRule } from "../../../components/checkout/talosRule.ts";

const options = { file: "talos/patch.yaml", nodeSubnets: ["10.0.0.0/24"] };
const EXISTING = `# the firewall of all nodes
apiVersion: v1alpha1
kind: NetworkDefaultActionConfig
ingress: block # by default
---
apiVersion: v1alpha1
kind: NetworkRuleConfig
name: kubelet
portSelector: { ports: [10250], protocol: tcp }
ingress: [{ subnet: 10.0.0.0/24 }]
`;

function documents(text: string): unknown[] {
  return parseAllDocuments(text).map((document) => (document as { toJS(): unknown }).toJS());
}

describe("the Talos firewall rule that stage land writes to the checkout (H4, F44)", () => {
  it("is appended to the file, and every other byte stays the same", () => {
    const text = talosEdit(EXISTING, options);
    assert.ok(text.startsWith(EXISTING));
    assert.deepEqual(documents(text).slice(2), [networkRule(options.nodeSubnets)]);
  });

  it("becomes the only document of a file that is empty or has only comments", () => {
    assert.deepEqual(documents(talosEdit("", options)), [networkRule(options.nodeSubnets)]);
    assert.deepEqual(documents(talosEdit("# ours\n", options)), [networkRule(options.nodeSubnets)]);
  });

  it("is not changed or added again by a second edit", () => {
    const once = talosEdit(EXISTING, options);
    assert.equal(talosEdit(once, options), once);
  });

  it("is corrected in place if its subnets differ", () => {
    const once =
      talosEdit(EXISTING, options) + "---\n# last\napiVersion: v1alpha1\nkind: WatchdogTimerConfig\n";
    const other = { ...options, nodeSubnets: ["10.1.0.0/16", "fd00::/64"] };
    const twice = talosEdit(once, other);
    assert.deepEqual(documents(twice)[2], networkRule(other.nodeSubnets));
    assert.deepEqual(documents(twice)[3], { apiVersion: "v1alpha1", kind: "WatchdogTimerConfig" });
    assert.ok(twice.startsWith(EXISTING) && twice.includes("# last\n"));
    assert.equal(talosEdit(twice, other), twice);
  });

  it("is refused if the firewall blocks nothing by default, because the rule would then close the ports (F46)", () => {
    const accept = EXISTING.replace("ingress: block # by default", "ingress: accept");
    assert.throws(
      () => talosEdit(accept, options),
      (error: unknown) => {
        assert.ok(error instanceof LandRefusal);
        assert.match(error.message, /^talos\/patch\.yaml:2: Talos' firewall blocks nothing by default here/);
        return true;
      },
    );
  });

  it("is refused in a list of JSON patches or in a file that is not a Talos patch, but is appended to a machine patch", () => {
    const lists = [
      "- op: add\n  path: /machine/kubelet/extraArgs\n  value: {a: b}\n",
      '[{"op": "remove", "path": "/cluster/proxy"}]',
      "# none yet\n[]\n",
    ];
    for (const list of lists) {
      const message = /^talos\/patch\.yaml:[12]: the file is a list of JSON patches.*git\.talosPatch/;
      assert.throws(() => talosEdit(list, options), { name: "LandRefusal", message });
    }
    const other = "clusterName: prod\nnodes:\n  - hostname: a\n";
    assert.throws(
      () => talosEdit(other, options),
      /^LandRefusal: talos\/patch\.yaml:1: this is not a Talos patch/,
    );
    const machine = "machine:\n  kubelet: {}\n";
    assert.ok(talosEdit(machine, options).startsWith(`${machine}---\n`));
  });

  it("is refused if the file already has it twice, or is invalid YAML", () => {
    const once = talosEdit(EXISTING, options);
    const twice = `${once}---\n${once.split("---\n").at(-1)}`;
    assert.throws(() => talosEdit(twice, options), /NetworkRuleConfig openbao-raft 2 times/);
    assert.throws(() => talosEdit("a: [", options), LandRefusal);
  });
});
