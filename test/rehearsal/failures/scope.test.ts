import assert from "node:assert/strict";
import type { V1PodSpec, V1Probe } from "@kubernetes/client-node";
import { whyNoLimit, whyNotCaused } from "../../../rehearsal/failures/scope.ts";
import { FAILURES } from "../../../rehearsal/options/failures.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";

function podWith(readinessProbe?: V1Probe): V1PodSpec {
  return { containers: [{ name: "openbao", ...(readinessProbe && { readinessProbe }) }] };
}

const CHART = podWith({ exec: { command: ["/bin/sh", "-ec", "bao status -tls-skip-verify"] } });

describe("the server failures that a rehearsal injects", () => {
  const caused = (words: string, pod: V1PodSpec = CHART): string =>
    FAILURES.filter((name) => whyNotCaused(name, parseOptions(words.split(" ")), pod) === undefined).join();

  for (const [words, expected] of Object.entries({
    "--keys 20": "sealed-follower,killed-leader",
    "--failures all": FAILURES.join(),
    "--failures none": "",
    "--failures lost-node,drained-node": "drained-node,lost-node",
    "--failures all --context mine": "sealed-follower,killed-leader,frozen-leader",
    "--failures all --like prod --replicas 5": "sealed-follower,killed-leader,frozen-leader",
    "--failures all --replicas 1": "",
    "--seal static": "killed-leader",
  }))
    it(`are ${expected.replaceAll(",", ", ") || "none"} if it is started with ${words}`, () =>
      assert.equal(caused(words), expected));

  it("do not include a frozen leader if the pod has no readiness probe that would notice it", () =>
    assert.equal(caused("--failures frozen-leader", podWith()), ""));

  it("cannot be chosen with a --failures value that is empty, unknown or contradictory", () => {
    for (const text of ["", "killed-leader,flood", "all,none"])
      assert.throws(() => parseOptions(["--failures", text]), /^Error: --failures ".*": expected all, none/);
  });

  it("are held to a limit on failed client requests, unless the user's readiness probe or publishNotReadyAddresses makes that impossible", () => {
    const limited = (pod: V1PodSpec, values: object): string[] =>
      FAILURES.filter((name) => whyNoLimit(name, pod, values) === undefined);
    const lax = podWith({ httpGet: { port: 8200, path: "/v1/sys/health?sealedcode=204" } });
    assert.deepEqual(limited(CHART, {}), FAILURES);
    assert.deepEqual(limited(CHART, { ui: { publishNotReadyAddresses: false } }), FAILURES);
    assert.deepEqual(limited(CHART, { server: { service: { publishNotReadyAddresses: true } } }), []);
    assert.deepEqual(limited(lax, {}), ["frozen-leader", "lost-node"]);
  });
});
