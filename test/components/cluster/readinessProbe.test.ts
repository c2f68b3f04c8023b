import assert from "node:assert/strict";
import type { V1Probe } from "@kubernetes/client-node";
import { readinessRejectsSealed } from "../../../components/cluster/readinessProbe.ts";

const rejects = (readinessProbe?: V1Probe) =>
  readinessRejectsSealed({ containers: [{ name: "openbao", readinessProbe }] });
const http = (path: string): V1Probe => ({ httpGet: { path, port: 8200 } });
const script = (text: string): V1Probe => ({ exec: { command: ["/bin/sh", "-ec", text] } });

describe("a readiness probe", () => {
  for (const [what, probe] of [
    ["runs bao status in a shell", script("bao status -tls-skip-verify")],
    ["runs vault status in a shell", script("vault status\n")],
    [
      "runs bao status without a shell",
      { exec: { command: ["/usr/bin/bao", "status", "-address=https://127.0.0.1:8200"] } },
    ],
    ["requests /v1/sys/health", http("/v1/sys/health")],
    ["requests /v1/sys/health with standbyok=true", http("/v1/sys/health?standbyok=true")],
    [
      "requests /v1/sys/health with error codes as sealedcode and uninitcode",
      http("v1/sys/health?standbycode=204&sealedcode=503&uninitcode=400"),
    ],
  ] satisfies [string, V1Probe | undefined][])
    it(`counts as rejecting a sealed server if it ${what}`, () => assert.equal(rejects(probe), true));

  for (const [what, probe] of [
    ["is not defined", undefined],
    ["only opens a TCP connection", { tcpSocket: { port: 8200 } }],
    [
      "requests /v1/sys/health with the success code 204 as sealedcode",
      http("/v1/sys/health?standbyok=true&sealedcode=204"),
    ],
    [
      "requests /v1/sys/health with the success code 399 as uninitcode",
      http("/v1/sys/health?uninitcode=399"),
    ],
    ["requests /v1/sys/seal-status", http("/v1/sys/seal-status")],
    ["requests /ui/", http("/ui/")],
    ["ignores the failure of bao status with || true", script("bao status -tls-skip-verify || true")],
    ["accepts every exit code of bao status except 1", script("bao status; [ $? -ne 1 ]")],
    ["runs exit 0 after bao status", script("bao status\nexit 0")],
    ["runs a script file whose content is unknown", script("/scripts/ready.sh")],
  ] satisfies [string, V1Probe | undefined][])
    it(`does not count as rejecting a sealed server if it ${what}`, () =>
      assert.equal(rejects(probe), false));

  it("does not count as rejecting a sealed server if it belongs to a sidecar, or if there is no pod", () => {
    const containers = [{ name: "proxy", readinessProbe: http("/v1/sys/health") }, { name: "openbao" }];
    assert.equal(readinessRejectsSealed({ containers }), false);
    assert.equal(readinessRejectsSealed(undefined), false);
  });
});
