import assert from "node:assert/strict";
import * as http from "node:http";
import { retryingClient } from "../../../../../components/gate/read/server/retryingClient.ts";
import {
  isBusy,
  openBaoAt,
  type OpenBaoUnreachable,
} from "../../../../../components/openbao/openBaoClient.ts";
import { listen } from "../../../../support/cleanUp.ts";

/** Asks a server that treats its first `failures` requests with `fail`. */
async function ask(failures: number, fail: (response: http.ServerResponse) => void, retryMs: number) {
  let requests = 0;
  const server = http.createServer((_request, response) =>
    ++requests > failures ? response.end() : fail(response),
  );
  const bao = retryingClient(openBaoAt(`http://127.0.0.1:${await listen(server)}`), {
    timeoutMs: 3000,
    retryMs,
  });
  return bao.request("GET", "/v1/sys/health", { timeoutMs: 1 }).finally(() => bao.close());
}

describe("the gate's client for OpenBao", () => {
  const stall = () => undefined;
  const cut = (response: http.ServerResponse) => void response.destroy();

  it("retries a request that is never answered", async () => {
    assert.equal((await ask(1, stall, 0)).status, 200);
  });

  it("retries after a connection is cut, but only if it has time for retries", async () => {
    assert.equal((await ask(2, cut, 3000)).status, 200);
    await assert.rejects(ask(1, cut, 0), /socket hang up/);
  });

  it("gives up at its time limit", async () => {
    await assert.rejects(ask(Infinity, stall, 3000), (error: OpenBaoUnreachable) => isBusy(error));
  });
});
