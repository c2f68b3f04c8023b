// Keeps the steps that poll the Raft leader below its rate limit quotas. Waiting out a rejection is not enough
// there: a block also rejects the pod's readiness probe, unless its path is exempt.
import { at } from "../../cluster/fields.ts";
import { encodePath, type OpenBaoCall, type StreamingOpenBao } from "../openBaoClient.ts";
import { quotaFor, readQuotaRules, type Quota, type QuotaRules } from "./quotaRules.ts";
import { pauseForQuota } from "./rateLimited.ts";

const USED_SHARE = 0.6;
/** A request that would have to wait longer is sent at once, because the rest of the quota may suffice. */
const LONGEST_WAIT_MS = 60_000;

/**
 * Wraps a step's client. It reads the quotas when the server has first answered a question about Raft, so a
 * sealed server is never asked. From then on, it holds back requests that would come close to a quota.
 */
export function withThrottledPolls(bao: StreamingOpenBao): StreamingOpenBao {
  let reading: Promise<QuotaRules | undefined> | undefined;
  /** The times of the latest requests under each quota, including those that still wait. */
  const turns = new Map<Quota, number[]>();
  let uncounted = 0;

  const readRules = (call: OpenBaoCall): Promise<QuotaRules | undefined> =>
    readQuotaRules(async (method, path) => {
      uncounted++;
      return at((await bao.request(method, `/v1/${encodePath(path)}`, call)).body, "data");
      // If the quotas cannot be read, rejections are still waited out.
    }).catch(() => undefined);

  const awaitTurn = async (quota: Quota): Promise<void> => {
    const now = performance.now();
    const allowed = Math.ceil(USED_SHARE * quota.rate);
    const times = turns.get(quota) ?? Array<number>(uncounted).fill(now);
    const dueMs = (times.at(-allowed) ?? -Infinity) + quota.intervalSeconds * 1000 - now;
    const waitMs = dueMs > LONGEST_WAIT_MS ? 0 : Math.max(0, dueMs);
    turns.set(quota, [...times, now + waitMs].slice(-allowed));
    if (waitMs > 0) await pauseForQuota(waitMs);
  };

  return {
    where: bao.where,
    close: () => bao.close(),
    stream: (method, path, call) => bao.stream(method, path, call),
    async request(method, path, call = {}) {
      // Such a caller, like the inventory, sets its own pace.
      if (call.quotaWait !== undefined) return bao.request(method, path, call);
      const rules = await reading;
      const quota =
        rules && quotaFor(rules, { namespace: call.namespace ?? "", path: path.slice("/v1/".length) });
      if (rules === undefined) uncounted++;
      if (quota !== undefined) await awaitTurn(quota);
      const reply = await bao.request(method, path, call);
      if (method === "GET" && path.startsWith("/v1/sys/storage/raft/") && reply.status === 200)
        reading ??= readRules(call);
      return reply;
    },
  };
}
