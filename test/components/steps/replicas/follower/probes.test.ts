import assert from "node:assert/strict";
import { remedyOf } from "../../../../../components/config/remedy.ts";
import { FollowerFixture } from "../../../../support/fixtures/followerFixture.ts";
import { PODS, STATEFUL_SET } from "../../../../support/fixtures/stepContext.ts";
import { rejection } from "../../../../support/refuses.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const INPUT = { podTimeoutSeconds: 80 };
const RUNNING = { restartCount: 0, started: true, state: { running: {} } };
/** The timing of the chart's liveness probe. */
const TIMING = { initialDelaySeconds: 60, periodSeconds: 5, timeoutSeconds: 3, failureThreshold: 2 };
const EXEC = { ...TIMING, exec: { command: ["/check"] } };

/** Each pod has a server, a sidecar and a native sidecar. The container named `name` gets these probes. */
function withProbes(name: string, probes: object): FollowerFixture {
  const raft = new FollowerFixture(false);
  const container = (one: string) => ({ name: one, ...(one === name && probes) });
  raft.podPatch = {
    spec: {
      terminationGracePeriodSeconds: 10,
      containers: [container("openbao"), container("sidecar")],
      initContainers: [{ ...container("native"), restartPolicy: "Always" }],
    },
    status: statusWith(name, {}),
  };
  return raft;
}

function statusWith(name: string, status: object): object {
  const of = (one: string) => ({ name: one, ...RUNNING, ...(one === name && status) });
  return { containerStatuses: [of("openbao"), of("sidecar")], initContainerStatuses: [of("native")] };
}

/** Does what the kubelet does when a probe has failed too often. */
function stopAfter(raft: FollowerFixture, seconds: number, name: string, kind?: string): void {
  setTimeout(() => {
    const { kube } = raft.fixture;
    const status = statusWith(name, { restartCount: 1, lastState: { terminated: { exitCode: 137 } } });
    kube.patch(`${PODS}/openbao-2`, { status });
    if (kind === undefined) return;
    kube.put("/api/v1/namespaces/openbao/events/killing", {
      type: "Normal",
      reason: "Killing",
      message: `Container ${name} failed ${kind} probe, will be restarted`,
      involvedObject: { kind: "Pod", uid: "uid-of-2", fieldPath: `spec.containers{${name}}` },
    });
  }, seconds * 1000);
}

async function secondsOfSecondStep(raft: FollowerFixture): Promise<number> {
  await raft.run("follower-1", Infinity, INPUT);
  const started = performance.now();
  await raft.run("follower-2", Infinity, INPUT);
  assert.deepEqual(raft.voterCounts, [1, 3]);
  return (performance.now() - started) / 1000;
}

/**
 * Returns the failure's message and remedy, after it has asserted that no follower remains or ever became a
 * voter.
 */
async function failureOf(raft: FollowerFixture): Promise<string> {
  await raft.run("follower-1", Infinity, INPUT);
  const error = await rejection(raft.run("follower-2", Infinity, INPUT));
  assert.deepEqual([raft.replicas, raft.members, raft.voterCounts], [1, ["openbao-0"], [1]]);
  return `${error.message} ${JSON.stringify(remedyOf(error))}`;
}

describe("step follower, which lets a follower vote only after it has survived its probes as a standby (F42),", () => {
  simulateTime();

  for (const [name, kind, handler] of [
    ["openbao", "exec", EXEC],
    ["openbao", "httpGet", { httpGet: { path: "/v1/sys/health?sealedcode=204", port: 8200 } }],
    ["openbao", "httpGet of a proxy", { httpGet: { path: "/v1/sys/health?standbyok=true", port: 8443 } }],
    ["sidecar", "tcpSocket", { tcpSocket: { port: 9000 } }],
    ["native", "grpc", { grpc: { port: 9000 } }],
  ] as const)
    it(`removes the followers if a liveness probe (${kind}) stops container ${name} after more than a minute`, async () => {
      const raft = withProbes(name, { livenessProbe: { ...TIMING, ...handler } });
      stopAfter(raft, 83, name, "liveness");
      const text = await failureOf(raft);
      assert.ok(
        text.includes(`Kubernetes stopped container ${name} in openbao-2, because its liveness probe failed`),
        text,
      );
      assert.match(text, /standbyok=true/);
    });

  it("waits for a probe that needs longer than podTimeoutSeconds, and says for how long", async () => {
    const raft = withProbes("openbao", {
      livenessProbe: { ...EXEC, periodSeconds: 20, failureThreshold: 4 },
    });
    const seconds = await secondsOfSecondStep(raft);
    assert.ok(seconds >= 158 && seconds < 165, `${seconds} s`);
    assert.match(raft.said.join("\n"), /takes up to 158 s/);
  });

  it("removes the followers if a sidecar's startup probe never passes", async () => {
    const raft = withProbes("sidecar", { startupProbe: EXEC });
    raft.podPatch["status"] = statusWith("sidecar", { started: false });
    stopAfter(raft, 80, "sidecar", "startup");
    assert.match(await failureOf(raft), /container sidecar in openbao-2, because its startup probe failed/);
  });

  it("starts the wait for a liveness probe only when the startup probe has passed, and so notices its late failure", async () => {
    const raft = withProbes("sidecar", { startupProbe: EXEC, livenessProbe: { exec: EXEC.exec } });
    raft.podPatch["status"] = statusWith("sidecar", { started: false });
    for (const pod of ["openbao-1", "openbao-2"])
      setTimeout(() => raft.fixture.kube.patch(`${PODS}/${pod}`, { status: statusWith("", {}) }), 65_000);
    stopAfter(raft, 100, "sidecar", "liveness");
    assert.match(await failureOf(raft), /because its liveness probe failed/);
  });

  it("restarts a follower once if its server has a startup probe", async () => {
    const raft = withProbes("openbao", { startupProbe: EXEC });
    const containers = [{ name: "openbao", startupProbe: EXEC }];
    raft.fixture.kube.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
    await raft.run("follower-1");
    const { observed } = await raft.run("follower-2");
    assert.deepEqual(Object.keys(observed["restartedPods"] as object), ["openbao-1", "openbao-2"]);
  });

  it("names the liveness probe as the likely cause if a container was killed and there is no event", async () => {
    const raft = withProbes("openbao", { livenessProbe: EXEC });
    stopAfter(raft, 70, "openbao");
    assert.match(
      await failureOf(raft),
      /the liveness probe of container openbao in openbao-2 has probably failed/,
    );
  });

  it("does not blame the probe for a server that crashes", async () => {
    const raft = withProbes("openbao", { livenessProbe: EXEC });
    setTimeout(() => raft.crash("openbao-2"), 30_000);
    assert.doesNotMatch(await failureOf(raft), /probe/);
  });

  for (const [title, probes] of [
    ["the chart's default probes", { readinessProbe: EXEC }],
    [
      "the chart's own liveness probe",
      { livenessProbe: { ...TIMING, httpGet: { path: "/v1/sys/health?standbyok=true", port: 8200 } } },
    ],
  ] as const)
    it(`waits only the usual 20 s with ${title}`, async () => {
      const raft = withProbes("openbao", probes);
      const seconds = await secondsOfSecondStep(raft);
      assert.ok(seconds >= 20 && seconds < 24, `${seconds} s`);
      assert.doesNotMatch(raft.said.join("\n"), /outlive/);
    });
});
