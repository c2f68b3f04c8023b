import assert from "node:assert/strict";
import { isRestartMarker, restartControllers } from "../../../components/cluster/restartMarkers.ts";

const SHA1 = "da39a3ee5e6b4b0d3255bfef95601890afd80709";

describe("the variables and annotations that count as mere restart triggers", () => {
  for (const [name, value, expected] of [
    ["STAKATER_OPENBAO_CONFIG_CONFIGMAP", SHA1, true],
    ["STAKATER_OPENBAO_TLS_SECRET", SHA1, true],
    ["wave.pusher.com/config-hash", SHA1 + SHA1.slice(0, 24), true],
    ["kubectl.kubernetes.io/restartedAt", "2026-11-24T10:00:00+01:00", true],
    ["SECRET_CHECKSUM", "a1b2c3d", true],
    ["CONFIG_VERSION", `sha256:${SHA1}`, true],
    ["DEPLOYED", "1795514400", true],
    ["LAST_CHANGE", "Tue Nov 24 10:00:00 UTC 2026", true],
    ["BAO_LOG_LEVEL", "debug", false],
    ["BAO_RAFT_NODE_ID", SHA1, false],
    ["UNSEAL_KEY", SHA1, false],
    ["HTTPS_PROXY", "http://10.0.0.1:3128", false],
    ["RELOAD_INTERVAL", "30s", false],
    ["RELOAD_URL", "http://localhost:9090/-/reload", false],
    ["CONFIG_HASH", undefined, false],
  ] as const) {
    it(`${expected ? "include" : "do not include"} ${value === undefined ? `${name} without a value` : `${name}=${value}`}`, () =>
      assert.equal(isRestartMarker(name, value), expected));
  }
});

describe("the controllers that restart a StatefulSet (Reloader, Wave)", () => {
  const annotated = (annotations: object) => ({ metadata: { annotations } });

  it("are found by the annotation that enables them, unless it is false", () => {
    const found = [
      { "reloader.stakater.com/auto": "true" },
      { "configmap.reloader.stakater.com/reload": "openbao-config" },
      { "wave.pusher.com/update-on-config-change": "true" },
      { "reloader.stakater.com/auto": "false" },
    ].map((annotations) => restartControllers(annotated(annotations)));
    assert.deepEqual(found, [["Reloader"], ["Reloader"], ["Wave"], []]);
  });

  it("are found by a variable that they have added earlier, even if the StatefulSet has no annotation", () => {
    const containers = [{ env: [{ name: "STAKATER_OPENBAO_CONFIG_CONFIGMAP", value: SHA1 }] }];
    assert.deepEqual(restartControllers({ spec: { template: { spec: { containers } } } }), ["Reloader"]);
  });
});
