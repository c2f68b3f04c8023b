import assert from "node:assert/strict";
import { serverConfigView } from "../../../../components/gate/read/server/readServerConfig.ts";
import { readAdditionalConfig } from "../../../../components/openbao/config/configFiles.ts";
import type { ServerConfig } from "../../../../components/openbao/config/configBlocks.ts";
import { mergedConfig } from "../../../../components/openbao/config/mergedConfig.ts";
import {
  auditDevices,
  listenerTls,
  sourceStorage,
} from "../../../../components/openbao/config/serverConfig.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { base64, NS } from "../../../support/fixtures/gateFixture.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

const MORE = 'seal "static" {}\n';
const LATER = 'audit "file" "b/" {}\n';

/** A server of the chart that is started with `extraArgs`, and mounts a volume at /more. */
function started(extraArgs: string, volume: object, mount: object = {}): object {
  const chart = "docker-entrypoint.sh bao server -config=/tmp/storageconfig.hcl";
  const server = {
    name: "openbao",
    command: ["/bin/sh", "-ec"],
    args: [`cp a b;\n${chart} ${extraArgs} \n`],
    volumeMounts: [{ name: "more", mountPath: "/more", ...mount }],
  };
  const spec = { containers: [{ name: "proxy" }, server], volumes: [{ name: "more", ...volume }] };
  return { spec: { template: { spec } } };
}

function cluster(): FakeKube {
  return new FakeKube()
    .put(`${NS}/secrets/more`, { data: { "a.hcl": base64(MORE), "b.json": base64("{}"), readme: "" } })
    .put(`${NS}/configmaps/more`, { data: { "later.hcl": LATER } });
}

describe("the config files that a server loads besides the chart's own", () => {
  const secret = { secret: { secretName: "more" } };
  const found: Record<string, [set: object, files: object[]]> = {
    "nothing if the server has no further -config flag": [started("-log-level=debug", secret), []],
    "a file from a Secret": [started("-config=/more/a.hcl", secret), [{ path: "/more/a.hcl", text: MORE }]],
    "a file whose flag has a space and a quoted path": [
      started(`--config "/more/a.hcl"`, secret),
      [{ path: "/more/a.hcl", text: MORE }],
    ],
    "the .hcl and .json files of a folder": [
      started("-config=/more", secret),
      [
        { path: "/more/a.hcl", text: MORE },
        { path: "/more/b.json", text: "{}" },
      ],
    ],
    "a renamed key of a ConfigMap that is mounted with subPath": [
      started(
        "-config=/x.hcl",
        { configMap: { name: "more", items: [{ key: "later.hcl", path: "sub/y.hcl" }] } },
        { mountPath: "/x.hcl", subPath: "sub/y.hcl" },
      ),
      [{ path: "/x.hcl", text: LATER }],
    ],
    "files from both sources of a projected volume": [
      started("-config=/more/a.hcl -config=/more/later.hcl", {
        projected: { sources: [{ secret: { name: "more" } }, { configMap: { name: "more" } }] },
      }),
      [
        { path: "/more/a.hcl", text: MORE },
        { path: "/more/later.hcl", text: LATER },
      ],
    ],
    "a file that an injector writes, but without its text": [
      started("-config=/vault/x.hcl", secret),
      [{ path: "/vault/x.hcl" }],
    ],
    "a file on an emptyDir, but without its text": [
      started("-config=/more/x.hcl", { emptyDir: {} }),
      [{ path: "/more/x.hcl" }],
    ],
  };
  for (const [title, [set, files]] of Object.entries(found))
    it(`consist of ${title}`, async () => {
      assert.deepEqual((await readAdditionalConfig(cluster(), "openbao", set)).files, files);
    });
});

describe("a second config file in a Secret", () => {
  it("is included in the gate's view of the server config, for example with its audit device", () => {
    const config = 'listener "tcp" { tls_disable = 1 }\nstorage "file" { path = "/a" }\n';
    const release = { spec: { values: { server: { standalone: { config } } } } };
    const names = { release: "openbao", namespace: "openbao", replicas: 3 };
    const beside = { files: [{ path: "/more/later.hcl", text: LATER }], variables: [], volumes: [] };
    const view = serverConfigView(fluxRelease(release), undefined, names, beside);
    assert.deepEqual([view?.fault, view?.auditDevices], [undefined, ["file b/"]]);
  });
});

describe("several config files", () => {
  const first = 'listener "tcp" { tls_disable = 1 }\nstorage "file" { path = "/a" }\naudit "file" "a/" {}\n';
  const second = 'storage "raft" {\n  path = "/b"\n}\naudit "file" "b/" {}\n';
  const forms: Record<string, ServerConfig> = {
    HCL: second,
    JSON: JSON.stringify({ storage: { raft: { path: "/b" } }, audit: { file: { "b/": {} } } }),
  };
  for (const [form, later] of Object.entries(forms))
    it(`are merged as the server merges them, with the blocks of all files and the storage of the last (${form})`, () => {
      const whole = mergedConfig([first, later]);
      assert.deepEqual(sourceStorage(whole), { type: "raft", path: "/b" });
      assert.deepEqual(
        auditDevices(whole).map(({ path }) => path),
        ["a/", "b/"],
      );
      assert.equal(listenerTls(whole).enabled, false);
    });
});
