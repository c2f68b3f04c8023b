import assert from "node:assert/strict";
import { proveTarget } from "../../../components/access/provenTarget.ts";
import { evenIfResumed, underLease } from "../../../components/access/underLease.ts";
import { leasePath, LeaseHeld } from "../../../components/cluster/lease.ts";
import { initOnce } from "../../../components/openbao/initOnce.ts";
import { streaming } from "../../../components/openbao/openBaoClient.ts";
import { whilePaused } from "../../../components/release/pause/pauseWatch.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { initPlace } from "../../../components/server/emptyStore.ts";
import { withContexts } from "../../../components/steps/runStep.ts";
import { intercepted } from "../../support/fakes/fakeOpenBao.ts";
import { pausedOnRaft, POD, PODS, RAFT_VALUES, RELEASE } from "../../support/fixtures/stepContext.ts";
import { refuses } from "../../support/refuses.ts";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import { applyOnce } from "../../../components/release/flux/fluxApply.ts";

const WRITES: Record<string, (ctx: AnyContext) => Promise<unknown>> = {
  create: ({ kube }) => kube.create(PODS, { metadata: { name: "new" } }),
  replace: ({ kube }) => kube.replace(POD, {}),
  patch: ({ kube }) => kube.mergePatch(POD, {}),
  delete: ({ kube }) => kube.remove(POD),
  "clean-up": (ctx) => evenIfResumed(ctx).remove(POD),
  "request to OpenBao": (ctx) => ctx.bao("openbao-0").request("PUT", "/v1/sys/step-down"),
  "key share": (ctx) => ctx.bao("openbao-0").request("PUT", "/v1/sys/unseal"),
  "request for a wrapped response": (ctx) => ctx.bao("openbao-0").request("GET", "/", { wrapSeconds: 10 }),
  "upload to OpenBao": (ctx) =>
    streaming(ctx.bao("openbao-0")).stream("POST", "/", { token: "", timeoutMs: 1 }),
};

describe("the Kubernetes and OpenBao clients of a step or command", () => {
  for (const [name, write] of Object.entries(WRITES))
    it(`refuse a write (${name}) once another run holds the Lease (F9)`, async () => {
      const { kube, context } = pausedOnRaft("any");
      const target = await proveTarget(kube.put("/api/v1/namespaces/openbao", {}), context.input);
      await withContexts(target, context.input, "me", context.place, async (contextOf) => {
        kube.patch(leasePath("openbao"), { spec: { holderIdentity: "another" } }).writes.length = 0;
        await assert.rejects(write(contextOf("any")), LeaseHeld);
        assert.deepEqual(kube.writes, []);
      });
    });

  it("refuse all writes except clean-ups once somebody has resumed the paused HelmRelease (F53)", async () => {
    const fixture = await pausedOnRaft("any").done("pause");
    await whilePaused(underLease(fixture.context), async (ctx) => {
      fixture.release(RAFT_VALUES);
      await refuses(ctx.kube.remove(POD), "F53");
      await evenIfResumed(ctx).remove(POD);
    });
    assert.equal(fixture.kube.writesTo(POD).length, 1);
  });

  it("check only the Lease before they send a key share, but both the Lease and the pause before other writes", async () => {
    const { context } = pausedOnRaft("any").onRaft({ sealed: true });
    const checks: string[] = [];
    const noting = (what: string) => ({ ...context.lease, assertHeld: async () => void checks.push(what) });
    const bao = intercepted(context, () => ({ status: 204, body: {} }));
    const ctx = underLease({ ...context, bao }, { ...noting("both"), withoutPause: noting("Lease") });
    await WRITES["key share"]!(ctx);
    await WRITES["request to OpenBao"]!(ctx);
    assert.deepEqual(checks, ["Lease", "both"]);
  });

  it("still delete an object during clean-up if the Lease cannot be read", async () => {
    const { context, kube } = pausedOnRaft("any");
    context.lease.assertHeld = () => Promise.reject(new KubeError("no answer", 0, "NoAnswer"));
    await evenIfResumed(underLease(context)).remove(POD);
    assert.equal(kube.peek(POD), undefined);
  });

  it("suspend the HelmRelease again after this run has resumed it, even if the Lease was lost meanwhile", async () => {
    const { context, kube } = pausedOnRaft("any");
    kube.onWrite(() => (context.lease.assertHeld = () => Promise.reject(new LeaseHeld())));
    await applyOnce(underLease(context), async () => undefined);
    assert.equal(kube.peek<{ spec: { suspend: boolean } }>(RELEASE)?.spec.suspend, true);
  });

  it("record that a new store was initialised, even if the Lease is lost during the initialisation (F15)", async () => {
    const { context } = pausedOnRaft("init").onRaft({ initialized: false });
    const bao = intercepted(context, ({ path }) => {
      if (path !== "/v1/sys/init") return undefined;
      context.lease.assertHeld = () => Promise.reject(new LeaseHeld());
      return { status: 200, body: { keys_base64: ["key"], root_token: "token" } };
    });
    assert.equal((await initOnce(initPlace(underLease({ ...context, bao })))).claim.state, "initialised");
  });
});
