import assert from "node:assert/strict";
import {
  NoAnswer,
  OpenBaoUnreachable,
  type OpenBao,
  type OpenBaoReply,
} from "../../../../components/openbao/openBaoClient.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { unsealPod } from "../../../../components/server/unseal/giveKey.ts";
import { readServerState } from "../../../../components/server/serverState.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { underLease } from "../../../../components/access/underLease.ts";
import { LeaseHeld } from "../../../../components/cluster/lease.ts";

/** A sealed server that answers each key with the next of `replies`, and is unsealed after `opensAt` keys. */
function sealedServer(
  replies: readonly number[],
  opensAt: number,
): { ctx: AnyContext; calls: () => number; asked: ReadonlySet<string> } {
  let calls = 0;
  const fixture = new StepFixture("unseal-0").onRaft({ sealed: true });
  const bao: OpenBao = {
    where: "openbao-0",
    close: () => undefined,
    request: (method, path): Promise<OpenBaoReply> => {
      if (path === "/v1/sys/unseal") {
        const status = replies[Math.min(calls, replies.length - 1)]!;
        calls += 1;
        return Promise.resolve({ status, body: { errors: ["invalid key size 0"] } });
      }
      const seal = { ...fixture.servers["openbao-0"]!.seal, sealed: calls < opensAt };
      return Promise.resolve({ status: method === "GET" ? 200 : 405, body: seal });
    },
  };
  const asked = new Set<string>();
  const named = (pod: string): OpenBao => {
    asked.add(pod);
    return bao;
  };
  return { ctx: { ...fixture.context, bao: named }, calls: () => calls, asked };
}

describe("unsealing a pod", () => {
  it("succeeds if the request fails but the server is unsealed, as after a race with a hook", async () => {
    const { ctx, calls } = sealedServer([500], 1);
    await unsealPod(ctx, "openbao-0");
    assert.equal(calls(), 1);
  });

  it("sends the key to that pod by its own name, never to the Service (I3)", async () => {
    const { ctx, asked } = sealedServer([200], 1);
    await unsealPod(ctx, "openbao-0");
    assert.deepEqual([...asked], ["openbao-0"]);
  });

  it("sends the key again if the server is still sealed", async () => {
    const { ctx, calls } = sealedServer([500, 200], 2);
    await unsealPod(ctx, "openbao-0");
    assert.equal(calls(), 2);
  });

  it("fails if the server rejects the key three times, and says that nothing is lost (hazard F24)", async () => {
    const { ctx, calls } = sealedServer([400], 99);
    await refuses(unsealPod(ctx, "openbao-0"), "F24", /does not unseal openbao-0.*Nothing is lost/);
    assert.equal(calls(), 3);
  });

  it("sends no key once the Lease is lost (hazard F10)", async () => {
    const { ctx, calls } = sealedServer([200], 1);
    const fence = { ...ctx.lease, assertHeld: () => Promise.reject(new LeaseHeld("the Lease is lost")) };
    await assert.rejects(unsealPod(underLease(ctx, fence), "openbao-0"), /Lease is lost/);
    assert.equal(calls(), 0);
  });
});

describe("a pod whose postStart hook still waits (phase Pending)", () => {
  const POD = "/api/v1/namespaces/openbao/pods/openbao-0";

  it("is already asked for its seal status, because a port-forward reaches the server before the pod is Running", async () => {
    const fixture = new StepFixture("unseal-0").onRaft({ sealed: true });
    fixture.kube.put(POD, {
      metadata: { uid: "u" },
      spec: { nodeName: "node-1" },
      status: { phase: "Pending" },
    });
    assert.equal((await readServerState(fixture.context)).isMigrated, true);
  });

  it("is not asked for its seal status while it has no node, or while it is terminating", async () => {
    const fixture = new StepFixture("unseal-0").onRaft();
    fixture.kube.put(POD, { metadata: { uid: "u" }, spec: {}, status: { phase: "Pending" } });
    assert.equal((await readServerState(fixture.context)).status0, undefined);
    fixture.kube.put(POD, {
      metadata: { uid: "u", deletionTimestamp: "2026-01-01T00:00:00Z" },
      spec: { nodeName: "node-1" },
      status: { phase: "Running" },
    });
    assert.equal((await readServerState(fixture.context)).status0, undefined);
  });
});

describe("reading the state of openbao-0", () => {
  /** Fails the first `silent` calls with `cause`, then answers. */
  function lateServer(silent: number, cause: Error): { ctx: AnyContext; calls: () => number } {
    let calls = 0;
    const fixture = new StepFixture("unseal-0").onRaft({ sealed: false });
    const bao: OpenBao = {
      where: "openbao-0",
      close: () => undefined,
      request: (): Promise<OpenBaoReply> => {
        calls += 1;
        if (calls <= silent) return Promise.reject(new OpenBaoUnreachable("no reply", { cause }));
        return Promise.resolve({ status: 200, body: fixture.servers["openbao-0"]!.seal });
      },
    };
    return { ctx: { ...fixture.context, bao: () => bao }, calls: () => calls };
  }

  it("retries a request that timed out, because the server may be opening its store (hazard I3)", async () => {
    const { ctx, calls } = lateServer(2, new NoAnswer("no answer within 5000 ms"));
    const { status0, isMigrated } = await readServerState(ctx);
    assert.deepEqual([status0?.storageType, isMigrated, calls()], ["raft", true, 3]);
  });

  it("reports no server, without a retry, if the connection is refused", async () => {
    const { ctx, calls } = lateServer(1, new Error("connection refused"));
    assert.deepEqual([(await readServerState(ctx)).status0, calls()], [undefined, 1]);
  });

  it("reports no server if there is no answer within the time limit", async () => {
    const { ctx } = lateServer(1_000_000, new NoAnswer("no answer within 5000 ms"));
    assert.equal(
      (await readServerState({ ...ctx, input: { ...ctx.input, podTimeoutSeconds: 0.02 } })).status0,
      undefined,
    );
  });
});
