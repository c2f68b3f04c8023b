import assert from "node:assert/strict";
import { parse } from "yaml";
import { discover } from "../../../../components/cli/init/discover.ts";
import { findExternalSecrets } from "../../../../components/cli/init/findExternalSecrets.ts";
import { stackText } from "../../../../components/cli/init/stackText.ts";
import { at } from "../../../../components/cluster/fields.ts";
import { helmFixture, NS } from "../../../support/fixtures/gateFixture.ts";
import { withJournal, UNTIL_STOP } from "../../../support/fixtures/movedStates.ts";

const SERVER = { namespace: "openbao", release: "openbao" };
const HERE = { server: "http://bao.openbao.svc:8200" };
const ref = (name: string) => ({ kind: "ClusterSecretStore", name });
const ready = (status: string, reason = "SecretSynced") => ({
  status: { conditions: [{ type: "Ready", status, reason }] },
});
const reads = (store: string, key: string) => ({
  spec: { secretStoreRef: ref(store), data: [{ remoteRef: { key } }] },
});
const template = (text: string) => ({ spec: { target: { template: { data: { a: text } } } } });

function cluster(version = "v1", fixture = helmFixture()) {
  const { kube, access } = fixture;
  const apiVersion = `external-secrets.io/${version}`;
  const api = `/apis/${apiVersion}`;
  kube
    .patch(`${NS}/pods/openbao-0`, {
      metadata: { labels: { app: "bao" }, ownerReferences: [{ kind: "StatefulSet", name: "openbao" }] },
    })
    .put(`${NS}/services/bao`, {
      metadata: { namespace: "openbao", name: "bao" },
      spec: { selector: { app: "bao" } },
    })
    .serve(`${api}/clustersecretstores`)
    .put(`${api}/namespaces/shop/secretstores/local`, {
      metadata: { namespace: "shop", name: "local" },
      spec: { provider: { openBao: HERE } },
    });
  for (const [name, provider] of Object.entries({
    main: { vault: HERE },
    old: { vault: { ...HERE, version: "v1" } },
    database: { vault: { ...HERE, version: "v1", path: "database" } },
    other: { vault: { server: "http://bao.lab.svc:8200" } },
    cloud: { aws: {} },
  }))
    kube.put(`${api}/clustersecretstores/${name}`, { metadata: { name }, spec: { provider } });
  return {
    kube,
    api,
    add(name: string, fields: object = {}, namespace = "shop") {
      const path = `${api}/namespaces/${namespace}/externalsecrets/${name}`;
      kube
        .put(path, {
          apiVersion,
          kind: "ExternalSecret",
          metadata: { namespace, name },
          ...reads("main", "db"),
          ...ready("True"),
        })
        .patch(path, fields);
      return this;
    },
    found: async () => (await findExternalSecrets(kube, SERVER, "keys")).map(({ name }) => name),
    discover: () => discover(kube, "eu", SERVER, (_, read) => read(access)),
  };
}

describe("init's search for ExternalSecrets to test", () => {
  for (const version of ["v1", "v1beta1"])
    it(`writes an ExternalSecret of API ${version} into the config, and does not refresh it`, async () => {
      const world = cluster(version).add("no");
      const text = stackText(await world.discover(), {}, "prod");
      assert.deepEqual(at(parse(text, { version: "1.1" }), "config", "openbao-migration:externalSecrets"), [
        { namespace: "shop", name: "no" },
      ]);
      assert.ok(world.kube.writes.every(({ path, query }) => path.endsWith("reviews") || query?.["dryRun"]));
    });

  for (const [what, fields] of Object.entries({
    "a SecretStore of OpenBao's provider": { spec: { secretStoreRef: { kind: null, name: "local" } } },
    "a store reference in a data item": {
      spec: { secretStoreRef: ref("cloud"), data: [{ sourceRef: { storeRef: ref("main") } }] },
    },
    "a static secret in KV version 1": reads("old", "kv/shop/creds"),
    "any path in KV version 2": reads("main", "database/creds/app"),
    "a template that only formats values": template('now {{ .htpasswd }} {{ index . "bcrypt" }}'),
    "a refresh interval that begins with a zero, but is not zero": { spec: { refreshInterval: "0h0.5m" } },
  }))
    it(`selects an ExternalSecret with ${what}`, async () =>
      assert.deepEqual(await cluster().add("a", fields).found(), ["a"]));

  for (const [what, fields] of Object.entries({
    "a store for another server": reads("other", "db"),
    "a second store of another provider": { spec: { dataFrom: [{ sourceRef: { storeRef: ref("cloud") } }] } },
    "a store reference of the wrong kind": reads("local", "db"),
    "nothing to read": { spec: { data: [] } },
    "a failed sync": ready("False"),
    "a deleted source secret": ready("True", "SecretDeleted"),
    "an overdue refresh": { status: { refreshTime: "2020-01-01T00:00:00Z" } },
    "a refresh interval of zero": { spec: { refreshInterval: "0h0m0s" } },
    "a negative refresh interval": { spec: { refreshInterval: "-1h" } },
    "the refresh policy CreatedOnce": { spec: { refreshPolicy: "CreatedOnce" } },
    "the refresh policy OnChange": { spec: { refreshPolicy: "OnChange" } },
    "sync windows": { spec: { syncWindows: { kind: "deny" } } },
    "an immutable target": { spec: { target: { immutable: true } } },
    "a ClusterExternalSecret as its owner": {
      metadata: { ownerReferences: [{ kind: "ClusterExternalSecret" }] },
    },
    "a generator": { spec: { dataFrom: [{ sourceRef: { generatorRef: { kind: "Password" } } }] } },
    "the path of a dynamic secret": reads("old", "aws/sts/app"),
    "a store for a mount with dynamic secrets": {
      spec: { secretStoreRef: ref("database"), dataFrom: [{ extract: { key: "creds/app" } }] },
    },
    "a template that generates random values": template("{{\nrandAlphaNum 16 }}"),
    "a template in a ConfigMap": { spec: { target: { template: { templateFrom: [{ configMap: {} }] } } } },
  }))
    it(`skips an ExternalSecret with ${what}`, async () =>
      assert.deepEqual(await cluster().add("a", fields).add("b").found(), ["b"]));

  it("skips the ExternalSecret that writes the key Secret", async () => {
    assert.deepEqual(await cluster().add("keys", {}, "openbao").add("b").found(), ["b"]);
  });

  it("selects three ExternalSecrets out of five, and prefers different secret stores and KV version 2", async () => {
    const world = cluster().add("a", reads("old", "kv/a")).add("b").add("c").add("d");
    world.add("e", { spec: { secretStoreRef: { kind: "SecretStore", name: "local" } } });
    assert.deepEqual(await world.found(), ["b", "e", "c"]);
  });

  it("skips ExternalSecrets that RBAC or admission control would not let the program refresh", async () => {
    const world = cluster().add("a", {}, "bank").add("b").add("c");
    world.kube.fail("mergePatch", /\/b$/, 403).answer("create", /reviews$/, (_path, _query, body) => ({
      status: { allowed: at(body, "spec", "resourceAttributes", "namespace") !== "bank" },
    }));
    assert.deepEqual(await world.found(), ["c"]);
  });

  for (const status of [403, 404, 500])
    it(`leaves ExternalSecrets out of the stack file if their API answers HTTP ${status}`, async () => {
      const world = cluster().add("a");
      world.kube.fail("get", /external-secrets/, status);
      assert.doesNotMatch(stackText(await world.discover(), {}, "prod"), /ExternalSecret/i);
    });

  it("stops requesting pages of the list once it has found enough", async () => {
    const { kube, api, found } = cluster().add("a").add("b").add("c");
    const path = `${api}/externalsecrets`;
    const items = await kube.list(path);
    const pages: number[] = [];
    kube.answer("get", path, (_path, query) => {
      const page = Number(query["continue"] ?? 0);
      pages.push(page);
      return { metadata: { continue: String(page + 1) }, items: [items[page % 3]] };
    });
    assert.deepEqual(await found(), ["a", "b", "c"]);
    assert.deepEqual(pages, [0, 1, 2]);
  });

  it("is skipped once a migration has begun", async () => {
    const found = await cluster("v1", withJournal(helmFixture(), UNTIL_STOP)).add("a").discover();
    assert.ok(found.migration);
    assert.equal(found.externalSecrets, undefined);
  });
});
