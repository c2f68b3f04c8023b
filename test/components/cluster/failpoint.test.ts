import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  armFailpoint,
  EVERY_CALL,
  FAILPOINT,
  mutating,
  parseFailpoint,
  REACHED,
  RECORD_CALLS,
} from "../../../components/cluster/failpoint.ts";
import { mutatingOpenBao, OpenBaoUnreachable } from "../../../components/openbao/openBaoClient.ts";
import { KubeError } from "../../../components/cluster/kubeTransport.ts";
import { parseRecord } from "../../faults/chooseFaults.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const JOB = "POST /apis/batch/v1/namespaces/openbao/jobs";

describe("a failpoint, which injects faults for tests (fault matrix rows 1, 2, 12, 13)", () => {
  let folder: string;
  let sent = 0;
  const send = () => Promise.resolve(++sent);
  beforeEach(() => {
    folder = tempFolder("failpoint");
    sent = 0;
  });
  afterEach(() => {
    for (const name of [FAILPOINT, REACHED, RECORD_CALLS]) delete process.env[name];
    armFailpoint("none");
  });
  const arm = (text: string): void => {
    process.env[REACHED] = join(folder, "reached");
    armFailpoint("carry", { [FAILPOINT]: text });
  };

  it("does nothing if its environment variable is not set", async () => {
    armFailpoint("carry", {});
    assert.equal(await mutating(JOB, send), 1);
  });

  it("fails only the call with the given number, before that call is sent", async () => {
    arm("carry:2:before:500");
    await mutating(JOB, send);
    await assert.rejects(
      mutating(JOB, send, (message, what) => new KubeError(message, Number(what), "Failpoint")),
      (error: unknown) => error instanceof KubeError && error.status === 500,
    );
    await mutating(JOB, send);
    assert.equal(sent, 2);
  });

  it("can let a call be sent and then lose its reply", async () => {
    arm("carry:1:after:lost");
    await assert.rejects(mutatingOpenBao(JOB, send), OpenBaoUnreachable);
    assert.equal(sent, 1);
    assert.equal(readFileSync(join(folder, "reached"), "utf8"), `carry ${JOB} 1 after\n`);
  });

  it("does not affect the calls of another step", async () => {
    arm("flip:1:before:lost");
    assert.equal(await mutating(JOB, send), 1);
  });

  it("does not count the renewals of the Lease, whose number depends on the time", async () => {
    arm("carry:1:before:lost");
    await mutating("PUT /apis/coordination.k8s.io/v1/namespaces/openbao/leases/x", send);
    await assert.rejects(mutating(JOB, send));
  });

  it("can kill the step once before and once after each call, over repeated runs (F2)", async () => {
    const deaths: string[] = [];
    const kill = process.kill.bind(process);
    process.kill = (_pid, signal) => {
      deaths.push(String(signal));
      return true;
    };
    try {
      // The first two calls differ only in their numbers, and their labels change in each run.
      for (let run = 1; run <= 9; run++) {
        arm(EVERY_CALL);
        const work = async () => {
          for (const part of [0, 1]) await mutating(`write source.snap.final-${run}-${part}`, send);
          await mutating("DELETE /api/v1/namespaces/a/pods/openbao-0", send);
        };
        if (run <= 6) await assert.rejects(work(), `run ${run}`);
        else await work();
      }
      assert.deepEqual(deaths, Array(6).fill("SIGKILL"));
    } finally {
      process.kill = kill;
    }
  });

  it("refuses a malformed specification, and shows the expected format", () => {
    for (const text of ["", "carry", "carry:0:before:kill", "carry:1:during:kill", "carry:1:after:fire"])
      assert.throws(() => parseFailpoint(text), /expected STEP:CALL:before\|after:kill/, text);
  });

  it("records each call with its step and number", async () => {
    process.env[RECORD_CALLS] = join(folder, "calls");
    armFailpoint("carry");
    await mutating(JOB, send);
    await mutating("PUT /v1/sys/unseal", send);
    assert.deepEqual(parseRecord(readFileSync(join(folder, "calls"), "utf8")), [
      { step: "carry", call: 1, label: JOB },
      { step: "carry", call: 2, label: "PUT /v1/sys/unseal" },
    ]);
  });
});
