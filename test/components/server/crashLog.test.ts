import assert from "node:assert/strict";
import type { AnyContext } from "../../../components/run/step.ts";
import { unsealTestServer } from "../../../components/server/testServerPod.ts";
import { joinPod } from "../../../components/server/joining.ts";
import { unsealPod } from "../../../components/server/unseal/giveKey.ts";
import {
  waitForSealStatus,
  waitForUnsealedStatus,
  waitUntilActive,
  waitForPod,
  waitForRunning,
} from "../../../components/server/serverWaits.ts";
import { STEP_KEY, StepFixture, POD } from "../../support/fixtures/stepContext.ts";
import { conceal } from "../../../components/openbao/keys/concealed.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const WORDS = "Error initializing storage of type raft: mkdir /openbao/data/raft: permission denied";
const ENDED = { terminated: { exitCode: 1, reason: "Error" } };

/** Returns a cluster in which openbao-0 crashes with the given log. */
function crashing(log: string, status: object = { state: {}, lastState: ENDED }): StepFixture {
  const fixture = new StepFixture("roll");
  fixture.servers["openbao-0"]!.up = false;
  fixture.kube.put(POD, {
    metadata: { name: "openbao-0", namespace: "openbao" },
    spec: { nodeName: "node-1", containers: [{ name: "proxy" }, { name: "openbao" }] },
    status: { phase: "Pending", containerStatuses: [{ name: "openbao", ...status }] },
  });
  fixture.kube.answer("text", `${POD}/log`, (_path, { container, previous }) =>
    container === "openbao" && previous === undefined ? log : `${container} ${previous}`,
  );
  return fixture;
}

async function toldBy(fixture: StepFixture, wait: (ctx: AnyContext) => Promise<unknown>): Promise<string> {
  const error: unknown = await wait(fixture.context).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  assert.ok(error instanceof Error);
  return error.message;
}

const answer = (ctx: AnyContext) => waitForSealStatus(ctx, "openbao-0");

describe("the timeout error for a server that does not start", () => {
  simulateTime();

  const waits: Record<string, (ctx: AnyContext) => Promise<unknown>> = {
    "for the server's answer": answer,
    "for a hook to unseal the server": (ctx) => waitForUnsealedStatus(ctx, "openbao-0"),
    "for the server to become active": (ctx) => waitUntilActive(ctx, "openbao-0"),
    "for the pod to run": (ctx) => waitForRunning(ctx, "openbao-0"),
    "for the server to join": (ctx) => joinPod(ctx, "openbao-0"),
    "for the server to accept the unseal key": (ctx) =>
      unsealPod(ctx, "openbao-0", { key: { unsealKey: conceal(STEP_KEY) } }),
    "for a test server": (ctx) => unsealTestServer(ctx, "openbao-0", () => ctx.keys()),
  };
  for (const [title, wait] of Object.entries(waits))
    it(`has the exit code and the end of the log, after waiting ${title}`, async () => {
      const message = await toldBy(crashing(`==> OpenBao\n${WORDS}\n`), wait);
      assert.match(
        message,
        /^waited 1 s for .*The server in openbao-0 ended with exit code 1\. The end of its log: /s,
      );
      assert.ok(message.endsWith(WORDS), message);
    });

  it("quotes the cause of a panic, and not the stack trace after it", async () => {
    const log = "panic: runtime error: nil\n\ngoroutine 1 [running]:\nmain.main()\n\t/main.go:1 +0x1\n";
    assert.match(await toldBy(crashing(log), answer), /The end of its log: panic: runtime error: nil$/);
  });

  for (const line of [
    'Error parsing Seal configuration: Put "http://kms.kms.svc:6443/v1/transit/encrypt/unseal": dial tcp 10.96.0.7:6443: connect: connection refused',
    'Error configuring seal "transit": Put "http://kms.kms.svc:6443/v1/transit/encrypt/unseal": EOF',
  ])
    it(`says that the auto-unseal key is unreachable and the data intact (F24), if the log has "${line.split(":")[0]}"`, async () => {
      const more = "2026-12-22T07:44:58.094Z [INFO]  proxy environment\n".repeat(4);
      const fixture = crashing(`${line}\n${more}`);
      Object.assign(fixture.servers["openbao-0"]!.seal, { type: "transit", recovery_seal: true });
      await fixture.done("key-proof", { opener: "itself" });
      const joins = await toldBy(fixture, (ctx) => joinPod(ctx, "openbao-0"));
      assert.ok(
        joins.includes(
          `The end of its log: ${line}. The server could not reach its auto-unseal key. The data is intact`,
        ),
        joins,
      );
      assert.doesNotMatch(joins, /wrong key|Secret/);
    });

  it("quotes the error of joining openbao-0, and not errors about followers that do not exist yet (F49)", async () => {
    const asked = (n: number, why: string) =>
      `failed to get raft challenge: leader_addr=http://openbao-${n}.x:8200 error=${why}`;
    const log = `${asked(0, "proxyconnect")}\n${asked(2, "no such host")}\n`;
    assert.match(await toldBy(crashing(log), answer), /proxyconnect$/);
    const running = crashing(log, { state: { running: {} } });
    assert.match(
      await toldBy(running, (ctx) => joinPod(ctx, "openbao-0")),
      /The server says: .*proxyconnect$/,
    );
  });

  it("quotes the previous container's log if the container is running again", async () => {
    const again = { state: { running: {} }, lastState: ENDED };
    assert.match(await toldBy(crashing(WORDS, again), answer), /The end of its log: openbao true$/);
  });

  it("hides keys, tokens, and config lines that may contain a credential", async () => {
    const secrets = [STEP_KEY, Buffer.alloc(32, 7).toString("base64"), `s.${"aB3".repeat(8)}`];
    const told = await toldBy(crashing(`${secrets.join(" ")}\n  token = "canary"\nend\n`), answer);
    assert.match(
      told,
      /The end of its log: \.\.\. \.\.\. \.\.\. \| \(line hidden, because it may contain a credential\) \| end$/,
    );
  });

  it("says that a running server with auto-unseal does not answer until it has reached its key (F24)", async () => {
    const fixture = crashing(WORDS, { state: { running: {} } });
    await fixture.done("key-proof", { opener: "itself" });
    assert.match(await toldBy(fixture, answer), /does not answer until it has reached its auto-unseal key$/);
  });

  it("quotes no log if the container has never ended", async () => {
    const message = await toldBy(crashing(WORDS, { state: { running: {} } }), answer);
    assert.match(message, /last seen: no answer$/);
  });
});

describe("the timeout error for a pod that is missing or does not start", () => {
  simulateTime();

  const EVENTS = "/api/v1/namespaces/openbao/events";
  const OWN = { kind: "Pod", name: "openbao-0", uid: "uid-0" };
  const placed = (ctx: AnyContext) => waitForPod(ctx, "openbao-0");
  let count = 0;
  const warn = (fixture: StepFixture, involvedObject: object, reason: string, message: string) =>
    fixture.kube.put(`${EVENTS}/e${++count}`, {
      type: "Warning",
      involvedObject,
      reason,
      message,
      lastTimestamp: new Date(count * 1000).toISOString(),
    });
  const withPod = (spec: object, status: object) => {
    const fixture = new StepFixture("roll");
    fixture.servers["openbao-0"]!.up = false;
    fixture.kube.put(POD, { metadata: { name: "openbao-0", uid: "uid-0" }, spec, status });
    return fixture;
  };

  it("quotes the StatefulSet's newest FailedCreate event if the pod is missing", async () => {
    const fixture = new StepFixture("roll").noPod();
    warn(fixture, { kind: "StatefulSet", name: "openbao" }, "FailedCreate", "exceeded quota");
    warn(fixture, { kind: "StatefulSet", name: "openbao" }, "FailedCreate", "violates PodSecurity");
    warn(fixture, { kind: "StatefulSet", name: "other" }, "FailedCreate", "not ours");
    assert.match(
      await toldBy(fixture, placed),
      /last seen: absent\. Kubernetes warns: StatefulSet openbao: FailedCreate: violates PodSecurity$/,
    );
  });

  it("quotes the warnings of an unscheduled pod and its claim, but not those of an earlier pod with the same name", async () => {
    const fixture = withPod({ volumes: [{ persistentVolumeClaim: { claimName: "data-openbao-0" } }] }, {});
    warn(fixture, { ...OWN, uid: "earlier" }, "FailedMount", "stale");
    warn(fixture, { kind: "PersistentVolumeClaim", name: "data-openbao-0" }, "ProvisioningFailed", "no room");
    warn(fixture, OWN, "FailedScheduling", "unbound");
    assert.match(
      await toldBy(fixture, placed),
      /warns: PersistentVolumeClaim data-openbao-0: ProvisioningFailed: no room \| Pod openbao-0: FailedScheduling: unbound$/,
    );
  });

  it("quotes a Multi-Attach error only if the error has lasted a while", async () => {
    for (const [seconds, isShown] of [
      [10, false],
      [100, true],
    ] as const) {
      const fixture = withPod({ nodeName: "node-1" }, { phase: "Pending" });
      const lastTimestamp = new Date(Date.now() - seconds * 1000).toISOString();
      fixture.kube.put("/api/v1/namespaces/openbao/events/moving", {
        type: "Warning",
        involvedObject: OWN,
        lastTimestamp,
        reason: "FailedAttachVolume",
        message: "Multi-Attach error for volume",
      });
      assert.equal(/Multi-Attach/.test(await toldBy(fixture, answer)), isShown);
    }
  });

  it("quotes a running pod's failed hook, but neither past warnings nor the readiness probe of a sealed server", async () => {
    const fixture = withPod({ nodeName: "node-1" }, { phase: "Running" });
    const container = { ...OWN, fieldPath: "spec.containers{openbao}" };
    warn(fixture, OWN, "FailedScheduling", "unbound");
    warn(fixture, OWN, "FailedMount", "late");
    warn(fixture, container, "Unhealthy", "Readiness probe failed: Sealed true");
    warn(fixture, container, "FailedPostStartHook", `hook failed: bao operator unseal ${STEP_KEY}`);
    assert.match(
      await toldBy(fixture, answer),
      /warns: Pod openbao-0: FailedPostStartHook: hook failed: bao operator unseal \.\.\.$/,
    );
  });

  it("names an init container that fails", async () => {
    const fixture = withPod(
      { nodeName: "node-1", containers: [{ name: "openbao" }] },
      { phase: "Pending", initContainerStatuses: [{ name: "plugins", lastState: ENDED }] },
    );
    assert.match(await toldBy(fixture, answer), /Container plugins ended with exit code 1$/);
  });

  it("names the missing permission if the user may not list events", async () => {
    const fixture = new StepFixture("roll").noPod();
    fixture.kube.fail("*", EVENTS, 403);
    assert.match(
      await toldBy(fixture, placed),
      /absent\. .*lacks the permission "list events" in namespace openbao$/,
    );
  });
});
