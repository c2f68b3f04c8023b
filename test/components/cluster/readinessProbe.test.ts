import assert from "node:assert/strict";
import type { V1Probe } from "@kubernetes/client-node";
import { readinessRejectsSealed } from "../../../components/cluster/readinessProbe";

const rejects = (readinessProbe?: V1Probe) =>
  readinessRejectsSealed({ containers: [{ name: "openbao", readinessProbe }] });
const http = (path: string): V1Probe => ({ httpGet: { path, port: 8200 } });
const script = (text: string): V1Probe => ({ exec: { command: ["/bin/sh", "-ec", text] } });

describe("whether a readiness probe rejects a sealed server", () => {
  for (const probe of [
    script("bao status -tls-skip-verify"),
    script("vault status\n"),
    { exec: { command: ["/usr/bin/bao", "status", "-address=https://127.0.0.1:8200"] } },
    http("/v1/sys/health"),
    http("/v1/sys/health?standbyok=true"),
    http("v1/sys/health?standbycode=204&sealedcode=503&uninitcode=400"),
  ])
    it(`is true for ${JSON.stringify(probe)}`, () => assert.equal(rejects(probe), true));

  for (const probe of [
    undefined,
    { tcpSocket: { port: 8200 } },
    http("/v1/sys/health?standbyok=true&sealedcode=204"),
    http("/v1/sys/health?uninitcode=399"),
    http("/v1/sys/seal-status"),
    http("/ui/"),
    script("bao status -tls-skip-verify || true"),
    script("bao status; [ $? -ne 1 ]"),
    script("bao status\nexit 0"),
    script("/scripts/ready.sh"),
  ])
    it(`is false for ${JSON.stringify(probe)}`, () => assert.equal(rejects(probe), false));

  it("is false without a pod, and ignores the probe of a sidecar", () => {
    const containers = [{ name: "proxy", readinessProbe: http("/v1/sys/health") }, { name: "openbao" }];
    assert.equal(readinessRejectsSealed({ containers }), false);
    assert.equal(readinessRejectsSealed(undefined), false);
  });
});
