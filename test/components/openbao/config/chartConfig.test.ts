import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import type { KubeClient } from "../../../../components/cluster/kubeClient.ts";
import { serverConfigView } from "../../../../components/gate/read/server/readServerConfig.ts";
import { helmReleaseEdit } from "../../../../components/checkout/helmReleaseEdit.ts";
import { readLiveConfig } from "../../../../components/stages/liveConfig.ts";
import { chartConfig } from "../../../../components/openbao/config/chartConfig.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

const NAMES = { release: "openbao", namespace: "openbao", replicas: 3 };
/** The options that the edit of Git gets by default. */
const CONFIG = configOf({ performanceMultiplier: 5, keepCache: true });
const HCL = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const MAP = { ui: true, storage: { file: { path: "/d" } }, listener: { tcp: { tls_disable: 1 } } };
/** The same map with sorted keys, as the API server returns it. */
const SORTED = { listener: MAP.listener, storage: MAP.storage, ui: true };

type Values = { server: { standalone: { config?: unknown }; ha?: { config: unknown } } };
const valuesOf = (config: unknown, ...ha: unknown[]): Values => ({
  server: { standalone: { config }, ...(ha.length > 0 && { ha: { config: ha[0] } }) },
});
const releaseOf = (values: Values) => ({
  apiVersion: "helm.toolkit.fluxcd.io/v2",
  kind: "HelmRelease",
  metadata: { name: "openbao" },
  spec: { values },
});

const noObject = () => Promise.resolve(undefined);

async function live(values: Values): Promise<unknown> {
  const kube = { get: () => Promise.resolve(releaseOf(values)), find: noObject } as unknown as KubeClient;
  return (await readLiveConfig(kube, CONFIG, deriveState([]))).raftConfig;
}

function landed(values: Values): unknown {
  const text = helmReleaseEdit(stringify(releaseOf(values)), { file: "release.yaml", ...NAMES });
  const release = parse(text) as { spec: { values: { server: { ha: { raft: { config: unknown } } } } } };
  return release.spec.values.server.ha.raft.config;
}

describe("the server config in the form that the chart takes", () => {
  it("is JSON text if the source is a map, because the chart cannot render a map beside the default server.ha.config", async () => {
    const text = await live(valuesOf(SORTED));
    assert.equal(typeof text, "string");
    assert.deepEqual(Object.keys(JSON.parse(String(text)) as object), [
      "disable_standby_reads",
      "listener",
      "service_registration",
      "storage",
      "ui",
    ]);
  });

  it("is the same in Git and in the cluster, although their keys are in a different order", async () => {
    assert.equal(landed(valuesOf(MAP)), await live(valuesOf(SORTED)));
  });

  for (const [title, ha] of [
    ["a map", {}],
    ["null, which removes the default", null],
  ]) {
    it(`is a map, in Git and in the cluster, if server.ha.config is ${String(title)}`, async () => {
      const map = (await live(valuesOf(SORTED, ha))) as { storage: object };
      assert.deepEqual(Object.keys(map.storage), ["raft"]);
      assert.deepEqual(landed(valuesOf(MAP, ha)), map);
      assert.deepEqual(chartConfig(JSON.stringify(SORTED), valuesOf("", ha), NAMES), map);
    });
  }

  it("is the same in Git and in the cluster if only Git spells out the chart's default config (F69)", async () => {
    // The chart renders an empty line before the text, and none at its end.
    const map = { data: { "extraconfig-from-values.hcl": `\n${HCL.trimEnd()}` } };
    const get = (path: string) =>
      Promise.resolve(path.endsWith("/configmaps/openbao-config") ? map : releaseOf(valuesOf(undefined)));
    const kube = { get, find: noObject } as unknown as KubeClient;
    const { raftConfig } = await readLiveConfig(kube, CONFIG, deriveState([]));
    assert.equal(raftConfig, landed(valuesOf(HCL)));
  });

  const refused: [string, Values, RegExp][] = [
    ["a template in a map", valuesOf({ ...MAP, plugin_directory: "{{ x }}" }), /a map with "\{\{" in it/],
    ["HCL beside a map in server.ha.config", valuesOf(HCL, {}), /HCL text, but server\.ha\.config/],
  ];
  for (const [title, values, message] of refused) {
    it(`is refused for ${title}, and the gate reports that before anything is stopped`, async () => {
      await assert.rejects(live(values), message);
      assert.notEqual(serverConfigView(fluxRelease(releaseOf(values)), undefined, NAMES)?.fault, undefined);
    });
  }
});
