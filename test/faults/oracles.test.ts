import assert from "node:assert/strict";
import type { OpenBaoReply } from "../../components/openbao/openBaoClient.ts";
import type { Attempt, LoadLog } from "../../rehearsal/load/loadLog.ts";
import { verifyAcknowledged } from "../../rehearsal/load/verifyAcknowledged.ts";
import { keyProblems } from "./oracles.ts";
import { FakeKube } from "../support/fakes/fakeKube.ts";

describe("the verification of a client's acknowledged writes (F23)", () => {
  const write = (sequence: number, ok: boolean): Attempt => {
    const code = ok ? 200 : 503;
    return { op: "write", sequence, try: 1, startMs: sequence, endMs: sequence + 1, ok, code };
  };
  const log: LoadLog = {
    prefix: "secret/data/load/x",
    attempts: [1, 2, 3, 4].map((sequence) => write(sequence, sequence !== 4)),
  };
  /** Verifies the log against a server that gives these replies, by sequence number. */
  const check = (answers: Readonly<Record<string, OpenBaoReply>>) =>
    verifyAcknowledged(
      {
        where: "openbao-0",
        close: () => undefined,
        request: (_method, path) => Promise.resolve(answers[path.slice(path.lastIndexOf("/") + 1)]!),
      },
      "token",
      log,
    );
  const holds = (seq: number): OpenBaoReply => ({ status: 200, body: { data: { data: { seq } } } });

  it("reports the writes that are lost or have another value, and skips a write that was not acknowledged", async () => {
    const gone = { status: 404, body: undefined };
    assert.deepEqual(await check({ 1: holds(1), 2: gone, 3: holds(1) }), {
      checked: 3,
      lost: [2],
      wrong: [3],
    });
  });

  it("throws if the server answers a read with HTTP 500, instead of counting that write as present", () =>
    assert.rejects(check({ 1: holds(1), 2: { status: 500, body: undefined }, 3: holds(3) })));
});

describe("the check of the key Secret after a run of a fault campaign (F1, F26)", () => {
  const secretOf = (unsealKey: string, rootToken: string) => ({
    "unseal-key": Buffer.from(unsealKey).toString("base64"),
    "root-token": Buffer.from(rootToken).toString("base64"),
  });
  const before = { keys: secretOf("key", "token"), clusterId: "source" };
  const faults = (unsealKey: string, rootToken: string) => {
    const data = secretOf(unsealKey, rootToken);
    const kube = new FakeKube().put("/api/v1/namespaces/openbao/secrets/openbao-unseal", { data });
    return keyProblems({ kube, path: { method: "migrate" } as never, before });
  };

  it("reports a failure if, and only if, the unseal key or the root token has changed", async () => {
    assert.deepEqual(await faults("key", "token"), []);
    for (const [unsealKey, rootToken] of [
      ["other", "token"],
      ["key", "other"],
    ] as const)
      assert.deepEqual(await faults(unsealKey, rootToken), ["the key Secret is not what it was before"]);
  });
});
