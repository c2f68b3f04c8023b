import assert from "node:assert/strict";
import { parse } from "yaml";
import { armFailpoint, FAILPOINT } from "../../../../components/cluster/failpoint.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { Refused, type AnyContext } from "../../../../components/run/step.ts";
import { talosFirewall } from "../../../../components/steps/network/talosFirewall.ts";
import { TalosctlError } from "../../../../components/steps/network/talosctl.ts";
import { FakeTalosctl, type FakeNode } from "./fakeTalosctl.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { underLease } from "../../../../components/access/underLease.ts";

const SUBNETS = ["10.0.0.0/24", "fd00::/64"];
const CLOSED: FakeNode = { policy: "drop", subnets: [] };

describe("step talos-firewall, with a fake talosctl (hazards H4, F44)", () => {
  let talosctl: FakeTalosctl;
  afterEach(() => talosctl.remove());

  function fixture(nodes: Readonly<Record<string, FakeNode>>): AnyContext {
    talosctl = new FakeTalosctl(nodes, SUBNETS);
    const { context } = new StepFixture("talos-firewall");
    const talos = { nodeSubnets: SUBNETS, nodes: Object.keys(nodes) };
    return { ...context, input: { ...context.input, talos } };
  }

  it("opens both ports on each node that blocks them, without a reboot, and does nothing on a second run", async () => {
    const context = fixture({ "10.0.0.1": CLOSED, "10.0.0.2": CLOSED });
    const { result, observed } = await runPhases(talosFirewall, context);
    assert.equal(result, "done");
    assert.deepEqual(observed, { firewalls: { "10.0.0.1": "open", "10.0.0.2": "open" } });
    assert.deepEqual(talosctl.patched(), ["10.0.0.1", "10.0.0.2"]);
    for (const call of talosctl.calls().filter((one) => one[2] === "patch"))
      assert.deepEqual(call.slice(2, 6), ["patch", "machineconfig", "--mode", "no-reboot"]);
    assert.deepEqual(parse(talosctl.patch()), {
      apiVersion: "v1alpha1",
      kind: "NetworkRuleConfig",
      name: "openbao-raft",
      portSelector: { ports: [8200, 8201], protocol: "tcp" },
      ingress: SUBNETS.map((subnet) => ({ subnet })),
    });
    assert.equal((await runPhases(talosFirewall, context)).result, "already-done");
    assert.equal(talosctl.patched().length, 2);
  });

  it("patches only the remaining node if an earlier run was killed between two nodes", async () => {
    const context = fixture({ a: { policy: "drop", subnets: SUBNETS }, b: CLOSED });
    assert.equal((await runPhases(talosFirewall, context)).result, "done");
    assert.deepEqual(talosctl.patched(), ["b"]);
  });

  it("completes on the next run if the answer to a patch was lost, without patching a node twice (F2)", async () => {
    const context = fixture({ a: CLOSED, b: CLOSED });
    armFailpoint("talos-firewall", { [FAILPOINT]: "talos-firewall:1:after:lost" });
    await assert.rejects(runPhases(talosFirewall, context), TalosctlError);
    armFailpoint("none", {});
    assert.equal((await runPhases(talosFirewall, context)).result, "done");
    assert.deepEqual(talosctl.patched(), ["a", "b"]);
  });

  it("patches a node whose rule lacks one of the subnets", async () => {
    const context = fixture({ a: { policy: "drop", subnets: [SUBNETS[0]!] } });
    assert.equal((await runPhases(talosFirewall, context)).result, "done");
  });

  for (const policy of ["accept", "off"] as const) {
    it(`does not patch a node whose firewall is "${policy}", because a rule would close ports there (F46)`, async () => {
      const context = fixture({ a: { policy, subnets: [] } });
      const { result, observed } = await runPhases(talosFirewall, context);
      assert.deepEqual([result, observed], ["already-done", { firewalls: { a: "accepts" } }]);
      assert.deepEqual(talosctl.patched(), []);
    });
  }

  async function refusal(context: AnyContext): Promise<string> {
    const error: unknown = await runPhases(talosFirewall, context).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    assert.ok(error instanceof Refused, String(error));
    return error.message;
  }

  it("patches no node if one of them would reject the rule, and does not print the machine config", async () => {
    const context = fixture({ a: CLOSED, b: { ...CLOSED, refuses: "this change needs a reboot" } });
    const message = await refusal(context);
    assert.match(message, /patch machineconfig on node b: this change needs a reboot \(exit 1\).*\[F44\]/);
    assert.doesNotMatch(message, /canary/);
    assert.deepEqual(talosctl.patched(), []);
  });

  it("shows the node's reason, and not the lines that talosctl prints before it", async () => {
    const refuses = [
      "WARNING: a: server version 1.11.5 is older than client version 1.12.6",
      "patched MachineConfigs.config.talos.dev/v1alpha1 at the node a",
      "rpc error: code = InvalidArgument desc = 1 error occurred:",
      "\t* invalid subnet",
    ].join("\n");
    const message = await refusal(fixture({ a: { ...CLOSED, refuses } }));
    assert.match(message, /on node a: rpc error: code = InvalidArgument desc = invalid subnet \(exit 1\)/);
    assert.doesNotMatch(message, /canary/);
  });

  it("refuses when a node does not answer", async () => {
    const context = fixture({ a: CLOSED });
    const input = { ...context.input, talos: { nodeSubnets: SUBNETS, nodes: ["a", "gone"] } };
    assert.match(await refusal({ ...context, input }), /on node gone: rpc error: no such node/);
    assert.deepEqual(talosctl.patched(), []);
  });

  it("ignores an unreachable node during the outage, but only if it has checked that node's firewall before (F44)", async () => {
    const step = new StepFixture("talos-firewall").release({}, true).stopped();
    await step.done("talos-firewall", { firewalls: { a: "open", gone: "open" } });
    const { input } = fixture({ a: { policy: "drop", subnets: SUBNETS } });
    const on = (...nodes: string[]) => {
      const talos = { nodeSubnets: SUBNETS, nodes };
      return { ...step.context, input: { ...input, talos } };
    };
    assert.equal((await runPhases(talosFirewall, on("a", "gone"))).result, "already-done");
    assert.match(await refusal(on("a", "gone", "new")), /no such node/);
  });

  it("says that talosctl is not on PATH, and how to continue without it", async () => {
    const context = fixture({ a: CLOSED });
    process.env["PATH"] = "/nonexistent";
    assert.match(await refusal(context), /no talosctl on PATH; install it, or leave talos\.nodes empty/);
  });

  it("stops before the first node when the Lease is lost (F10)", async () => {
    const context = fixture({ a: CLOSED });
    const fence = { ...context.lease, assertHeld: () => Promise.reject(new Error("lost the Lease")) };
    await assert.rejects(talosFirewall.act(underLease(context, fence)), /lost the Lease/);
    assert.deepEqual(talosctl.patched(), []);
  });
});
