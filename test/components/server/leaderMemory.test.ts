import assert from "node:assert/strict";
import type { AnyContext } from "../../../components/run/step.ts";
import { replacePod, stopAllServers } from "../../../components/server/podControl.ts";
import { rollingRestart } from "../../../components/server/restartInTurn.ts";
import { stepDown } from "../../../components/server/stepDown.ts";
import { intercepted } from "../../support/fakes/fakeOpenBao.ts";
import { refuses } from "../../support/refuses.ts";
import { OperatedCluster } from "../cli/servers/operatedCluster.ts";
import { withTransitMount } from "../gate/checks/planted/clientHazards.ts";

const PODS = ["openbao-0", "openbao-1", "openbao-2"];
type Action = (ctx: AnyContext) => Promise<unknown>;

function caching(data: Record<string, object> = {}): OperatedCluster {
  const cluster = new OperatedCluster();
  withTransitMount(cluster.fixture);
  Object.assign(cluster.server(0).data!, data);
  return cluster;
}

/** Runs the action, while the leader answers the paths in `failing` with 500. */
function act(cluster: OperatedCluster, action: Action, input = {}, failing = /^$/): Promise<unknown> {
  return cluster.command().withLease((ctx) => {
    const bao = intercepted(ctx, ({ method, path }) => {
      if (method === "POST" && path.startsWith("/v1/crypto/")) cluster.record(path);
      return failing.test(path) ? { status: 500, body: { errors: ["internal error"] } } : undefined;
    });
    return action({ ...ctx, bao, input: { ...ctx.input, ...input } } as AnyContext);
  });
}

const replace =
  (n: number): Action =>
  (ctx) =>
    replacePod(ctx, `openbao-${n}`, "uid");

describe("a Raft leader that caches transit keys (F118)", () => {
  for (const [title, action] of [
    ["asked to step down", (ctx) => stepDown(ctx, PODS, "openbao-0")],
    ["replaced", replace(0)],
    ["stopped for a rollback", (ctx) => stopAllServers(ctx, "rollback", () => assert.fail())],
    ["restarted in turn, and neither is a standby", (ctx) => rollingRestart(ctx, () => PODS)],
  ] satisfies [string, Action][])
    it(`is not ${title}`, async () => {
      const cluster = caching();
      await refuses(act(cluster, action), "F118", /crypto\/[^]+soft-delete-restore/);
      assert.deepEqual(cluster.events, []);
    });

  it("does not keep a standby from being replaced", async () => {
    const cluster = caching();
    await act(cluster, replace(1));
    assert.deepEqual(cluster.events, ["delete 1"]);
  });

  it("is stopped by a rollback that discards its writes", async () => {
    const beforeStop = () => Promise.reject(new Error("the stop begins"));
    const stop: Action = (ctx) => stopAllServers(ctx, "rollback", beforeStop, true);
    await assert.rejects(act(caching(), stop), /the stop begins/);
  });

  it("stores its listed keys first if the user has waived the check, but restores no soft-deleted key", async () => {
    const cluster = caching({
      "LIST /v1/crypto/keys": { keys: ["retired", "cards"] },
      "GET /v1/crypto/keys/retired": { soft_deleted: true },
      "GET /v1/crypto/keys/cards": { soft_deleted: false },
      "POST /v1/crypto/keys/cards/soft-delete-restore": {},
    });
    await act(cluster, replace(0), { transitCacheWaived: true });
    assert.deepEqual(cluster.events, ["/v1/crypto/keys/cards/soft-delete-restore", "delete 0"]);
  });

  it("stores the other keys and stays the leader if one key cannot be stored, except in a rollback", async () => {
    const cluster = caching({
      "LIST /v1/crypto/keys": { keys: ["closed", "cards"] },
      "GET /v1/crypto/keys/closed": { soft_deleted: false },
      "GET /v1/crypto/keys/cards": { soft_deleted: false },
      "POST /v1/crypto/keys/cards/soft-delete-restore": {},
    });
    const waived = { transitCacheWaived: true };
    await refuses(act(cluster, replace(0), waived, /closed\/soft/), "F118", /could not be stored/);
    assert.equal(cluster.events.at(-1), "/v1/crypto/keys/cards/soft-delete-restore");
    await act(cluster, replace(0), { ...waived, step: "rollback-stop" }, /closed\/soft/);
    assert.equal(cluster.events.at(-1), "delete 0");
  });

  it("is left alone if it does not list its mounts, except by a rollback", async () => {
    const cluster = caching();
    await refuses(act(cluster, replace(0), {}, /sys\/mounts/), "F118", /not known whether/);
    assert.deepEqual(cluster.events, []);
    await act(cluster, replace(0), { step: "rollback-stop" }, /sys\/mounts/);
    assert.deepEqual(cluster.events, ["delete 0"]);
  });
});
