import assert from "node:assert/strict";
import * as http from "node:http";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { observe } from "../../../../components/gate/read/observed.ts";
import { retryingClient } from "../../../../components/gate/read/server/retryingClient.ts";
import { openBaoAt, type StreamingOpenBao } from "../../../../components/openbao/openBaoClient.ts";
import { health, isLeader } from "../../../../components/openbao/openBaoStatus.ts";
import { streamSnapshot } from "../../../../components/openbao/snapshot/snapshotTransfer.ts";
import { until } from "../../../../components/run/until.ts";
import { listen } from "../../../support/cleanUp.ts";
import { prints } from "../../../support/printed.ts";

const REJECTION = '{"errors":["request path \\"kv/plum\\": rate limit quota exceeded"]}';
const LEADER = '{"is_self":true}';

/** Returns a client of a leader that answers its first requests with status 429. */
async function rejecting(times: number, body = REJECTION): Promise<StreamingOpenBao> {
  let requests = 0;
  const server = http.createServer((_request, response) =>
    ++requests > times ? response.end(LEADER) : response.writeHead(429).end(body),
  );
  return openBaoAt(`http://127.0.0.1:${await listen(server)}`);
}

describe("a request that a rate limit quota rejects", () => {
  it("does not make the leader look like a standby", async () => {
    assert.equal(await health(await rejecting(1)), 200);
    assert.equal(await isLeader(await rejecting(1)), true);
  });

  it("is not confused with a standby's health status, which is also HTTP 429", async () => {
    assert.equal(await health(await rejecting(1, '{"standby":true}')), 429);
  });

  it("is retried if it is a snapshot download", async () => {
    const sink = new PassThrough();
    await streamSnapshot(await rejecting(1), "token", sink, 5000);
    assert.equal(await text(sink), LEADER);
  });

  it("fails at its time limit with the cause and a remedy, and without naming the request's path", async () => {
    const reply = (await rejecting(Infinity)).request("GET", "/v1/kv/plum", { quotaWait: { limitMs: 400 } });
    await assert.rejects(reply, prints(/rate limit quota/, /needs no restart/, /^(?!.*plum)/s));
  });

  it("is reported by the gate as rate-limited, and not as a timeout", async () => {
    const bao = retryingClient(await rejecting(Infinity), { timeoutMs: 3000, retryMs: 0 });
    const seen = await observe("the leader", 3000, () => isLeader(bao));
    assert.equal(!seen.known && seen.failure, "rate-limited");
  });

  it("does not use up the time limit of a wait for a leader", async () => {
    const bao = await rejecting(3);
    let polls = 0;
    await until("a leader", 1.5, async () =>
      (await isLeader(bao)) && ++polls > 1 ? { value: true } : { seen: "no active node" },
    );
  });
});
