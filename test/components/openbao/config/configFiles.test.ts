import assert from "node:assert/strict";
import { serverConfigView } from "../../../../components/gate/read/server/readServerConfig";
import { readAdditionalConfig } from "../../../../components/openbao/config/configFiles";
import type { ServerConfig } from "../../../../components/openbao/config/configBlocks";
import { mergedConfig } from "../../../../components/openbao/config/mergedConfig";
import { auditDevices, listenerTls, sourceStorage } from "../../../../components/openbao/config/serverConfig";
import { FakeKube } from "../../../support/fakes/fakeKube";
import { base64, NS } from "../../../support/fixtures/gateFixture";
import { fluxRelease } from "../../../../components/release/flux/helmRelease";

const MORE = 'seal "static" {}\n';
const LATER = 'audit "file" "b/" {}\n';

/** A server of the chart that is started with `extraArgs`, and mounts a volume at /more. */
function started(extraArgs: string, volume: object, mount: object = {}): object {
  const chart = "docker-entrypoint.sh bao server -config=/tmp/storageconfig.hcl";
  const server = {
    ...{ name: "openbao", command: ["/bin/sh", "-ec"], args: [`cp a b;\n${chart} ${extraArgs} \n`] },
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

describe("the config files that a server is started with besides the chart's own", () => {
  const secret = { secret: { secretName: "more" } };
  const found: Record<string, [set: object, files: object[]]> = {
    "none, as the chart has it": [started("-log-level=debug", secret), []],
    "a file of a Secret": [started("-config=/more/a.hcl", secret), [{ path: "/more/a.hcl", text: MORE }]],
    "a flag in quotes, with a space": [
      started(`--config "/more/a.hcl"`, secret),
      [{ path: "/more/a.hcl", text: MORE }],
    ],
    "a folder, of which the server takes the .hcl and .json files": [
      started("-config=/more", secret),
      [
        { path: "/more/a.hcl", text: MORE },
        { path: "/more/b.json", text: "{}" },
      ],
    ],
    "a key of a ConfigMap under another name, mounted alone": [
      started(
        "-config=/x.hcl",
        { configMap: { name: "more", items: [{ key: "later.hcl", path: "sub/y.hcl" }] } },
        { mountPath: "/x.hcl", subPath: "sub/y.hcl" },
      ),
      [{ path: "/x.hcl", text: LATER }],
    ],
    "both of a projected volume": [
      started("-config=/more/a.hcl -config=/more/later.hcl", {
        projected: { sources: [{ secret: { name: "more" } }, { configMap: { name: "more" } }] },
      }),
      [
        { path: "/more/a.hcl", text: MORE },
        { path: "/more/later.hcl", text: LATER },
      ],
    ],
    "one that an injector writes": [started("-config=/vault/x.hcl", secret), [{ path: "/vault/x.hcl" }]],
    "one in no such volume": [started("-config=/more/x.hcl", { emptyDir: {} }), [{ path: "/more/x.hcl" }]],
  };
  for (const [title, [set, files]] of Object.entries(found))
    it(`are found: ${title}`, async () => {
      assert.deepEqual((await readAdditionalConfig(cluster(), "openbao", set)).files, files);
    });
});

describe("a second config file in a Secret", () => {
  it("is read by the gate, as far as it says no other storage", () => {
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
    it(`are merged as the server does it: blocks of each, and the later storage (${form})`, () => {
      const whole = mergedConfig([first, later]);
      assert.deepEqual(sourceStorage(whole), { type: "raft", path: "/b" });
      assert.deepEqual(
        auditDevices(whole).map(({ path }) => path),
        ["a/", "b/"],
      );
      assert.equal(listenerTls(whole).enabled, false);
    });
});
