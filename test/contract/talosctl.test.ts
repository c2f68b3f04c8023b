import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { parseAllDocuments, stringify } from "yaml";
import { talosEdit } from "../../components/checkout/talosEdit.ts";
import { networkRule } from "../../components/checkout/talosRule.ts";
import { talosSchema } from "../../components/config/platformConfig.ts";
import { patchNode, readFirewall } from "../../components/steps/network/talosctl.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { describeWith } from "./condaTool.ts";

/* The Talos patches of stages network and land, with the real talosctl. It works on files only: no node is contacted. */

const OPTIONS = { file: "patch.yaml", nodeSubnets: ["10.0.0.0/24"] };
const RULE = networkRule(OPTIONS.nodeSubnets);
const BLOCK = "apiVersion: v1alpha1\nkind: NetworkDefaultActionConfig\ningress: block\n";
const JSON_PATCH = "- op: add\n  path: /machine/kubelet/extraArgs\n  value: {a: b}\n";

describeWith("talosctl", "the real talosctl (H4, F44)", () => {
  let folder: string;
  before(() => {
    folder = tempFolder("talos");
    talosctl("gen", "secrets");
  });

  /** @throws Error with talosctl's message if it fails */
  function talosctl(...args: string[]): string {
    const options = { cwd: folder, env: { HOME: folder }, encoding: "utf8", timeout: 60_000 } as const;
    const { status, stdout, stderr } = spawnSync(toolPath("talosctl"), args, options);
    if (status !== 0) throw new Error(stderr);
    return stdout;
  }

  /** Returns the documents of a machine config, after talosctl has validated it. */
  function validated(config: string): unknown[] {
    writeFileSync(join(folder, "worker.yaml"), config);
    talosctl("validate", "--config=worker.yaml", "--mode=cloud", "--strict");
    return parseAllDocuments(config).map((document) => document.toJS() as unknown);
  }

  function patchFile(patch: string): string {
    writeFileSync(join(folder, OPTIONS.file), patch);
    return `@${OPTIONS.file}`;
  }

  /** Generates the machine config of a new worker, as a platform does from its Git repository. */
  function generated(patch?: string, ...earlier: string[]): unknown[] {
    const output = ["--output-types=worker", "--output=-", "--with-docs=false", "--with-examples=false"];
    const patches = patch === undefined ? [] : ["--config-patch", patchFile(patch)];
    const cluster = ["test", "https://127.0.0.1:6443", "--with-secrets=secrets.yaml"];
    return validated(talosctl("gen", "config", ...cluster, ...output, ...earlier, ...patches));
  }

  it("adds the firewall rule of stage network to an existing machine config, for IPv4 and IPv6 subnets", () => {
    const before = generated(BLOCK);
    const { nodeSubnets } = talosSchema.parse({
      nodeSubnets: ["10.0.0.0/24", "10.1.0.7/32", "FD00:0:0::/64"],
    });
    const rule = networkRule(nodeSubnets);
    const patched = talosctl("machineconfig", "patch", "worker.yaml", "--patch", patchFile(stringify(rule)));
    assert.deepEqual(validated(patched), [...before, rule]);
  });

  for (const [what, source] of Object.entries({
    "the firewall's default action": `# ours\n---\n${BLOCK}`,
    "other machine settings": "machine:\n  sysctls:\n    vm.max_map_count: '262144'",
    "JSON content": '{"machine": {"sysctls": {"vm.max_map_count": "262144"}}}\n',
    "a document separator at its end": `${BLOCK}---\n`,
    "Windows line endings": BLOCK.replaceAll("\n", "\r\n"),
  }))
    it(`finds only the firewall rule added after stage land has edited a patch file with ${what}`, () => {
      assert.deepEqual(generated(talosEdit(source, OPTIONS)), [...generated(source), RULE]);
    });

  it("finds only the new subnets after stage land has corrected an outdated rule in the patch file", () => {
    const outdated = talosEdit(BLOCK, { ...OPTIONS, nodeSubnets: ["10.9.0.0/16"] });
    assert.deepEqual(generated(talosEdit(outdated, OPTIONS)), [...generated(BLOCK), RULE]);
  });

  it("accepts the new patch file that stage land asks for in place of a JSON patch, both before and after stage land edits it", () => {
    let advice = "";
    assert.throws(
      () => talosEdit(JSON_PATCH, OPTIONS),
      ({ message }: Error) => Boolean((advice = message)),
    );
    const content = /with the one line "(.*?)"/.exec(advice)?.[1] ?? "";
    assert.deepEqual(generated(content), generated());
    assert.deepEqual(generated(talosEdit(content, OPTIONS)), [...generated(), RULE]);
    // Only a machine config for Talos before 1.12 can have JSON patches.
    const old = ["--talos-version=v1.11", `--config-patch=${JSON_PATCH}`];
    assert.match(advice, /after all other patches/);
    assert.deepEqual(generated(talosEdit(content, OPTIONS), ...old), [...generated(undefined, ...old), RULE]);
  });

  for (const [what, wrong] of [
    ["a misspelled key", { ...RULE, ingres: [] }],
    ["a subnet without a prefix length", { ...RULE, ingress: [{ subnet: "10.0.0.0" }] }],
    ["no port", { ...RULE, portSelector: { protocol: "tcp" } }],
  ] as const)
    it(`rejects a firewall rule with ${what}, which shows that these tests would notice a wrong rule`, () => {
      assert.throws(() => generated(stringify(wrong)), /ingres\b|10\.0\.0\.0|port/);
    });

  it("accepts every argument that stage network passes, and fails only because its talosconfig names no endpoint", async () => {
    const saved = process.env;
    const config = join(folder, "talosconfig");
    writeFileSync(config, "context: none\ncontexts:\n  none: {}\n");
    const path = [dirname(toolPath("talosctl")), saved["PATH"]].join(delimiter);
    process.env = { ...saved, PATH: path, TALOSCONFIG: config };
    try {
      const noEndpoint = /on node 127\.0\.0\.1: .*failed to determine endpoints \(exit 1\)$/;
      await assert.rejects(readFirewall("127.0.0.1", []), { message: noEndpoint });
      await assert.rejects(patchNode("127.0.0.1", join(folder, OPTIONS.file), true), { message: noEndpoint });
    } finally {
      process.env = saved;
    }
  });
});
