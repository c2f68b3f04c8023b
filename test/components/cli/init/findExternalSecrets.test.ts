import assert from "node:assert/strict";
import { parse } from "yaml";
import { discover } from "../../../../components/cli/init/discover";
import { findExternalSecrets } from "../../../../components/cli/init/findExternalSecrets";
import { stackText } from "../../../../components/cli/init/stackText";
import { at } from "../../../../components/cluster/fields";
import { helmFixture, NS } from "../../../support/fixtures/gateFixture";
import { withJournal, UNTIL_STOP } from "../../../support/fixtures/movedStates";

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

describe("the ExternalSecrets that init chooses", () => {
  for (const version of ["v1", "v1beta1"])
    it(`are in the config with API ${version}, and are not refreshed yet`, async () => {
      const world = cluster(version).add("no");
      const text = stackText(await world.discover(), {}, "prod");
      assert.deepEqual(at(parse(text, { version: "1.1" }), "config", "openbao-migration:externalSecrets"), [
        { namespace: "shop", name: "no" },
      ]);
      assert.ok(world.kube.writes.every(({ path, query }) => path.endsWith("reviews") || query?.["dryRun"]));
    });

  for (const [what, fields] of Object.entries({
    "a SecretStore of OpenBao's provider": { spec: { secretStoreRef: { kind: null, name: "local" } } },
    "a store in its item": {
      spec: { secretStoreRef: ref("cloud"), data: [{ sourceRef: { storeRef: ref("main") } }] },
    },
    "a static secret in KV version 1": reads("old", "kv/shop/creds"),
    "any path in KV version 2": reads("main", "database/creds/app"),
    "a template that only formats": template('now {{ .htpasswd }} {{ index . "bcrypt" }}'),
    "an interval that begins with zero": { spec: { refreshInterval: "0h0.5m" } },
  }))
    it(`include one with ${what}`, async () =>
      assert.deepEqual(await cluster().add("a", fields).found(), ["a"]));

  for (const [what, fields] of Object.entries({
    "another server": reads("other", "db"),
    "a second provider": { spec: { dataFrom: [{ sourceRef: { storeRef: ref("cloud") } }] } },
    "a store of the wrong kind": reads("local", "db"),
    "nothing to read": { spec: { data: [] } },
    "a failed sync": ready("False"),
    "a deleted source": ready("True", "SecretDeleted"),
    "an overdue refresh": { status: { refreshTime: "2020-01-01T00:00:00Z" } },
    "an interval of zero": { spec: { refreshInterval: "0h0m0s" } },
    "a negative interval": { spec: { refreshInterval: "-1h" } },
    "the policy CreatedOnce": { spec: { refreshPolicy: "CreatedOnce" } },
    "the policy OnChange": { spec: { refreshPolicy: "OnChange" } },
    "sync windows": { spec: { syncWindows: { kind: "deny" } } },
    "an immutable target": { spec: { target: { immutable: true } } },
    "a ClusterExternalSecret": { metadata: { ownerReferences: [{ kind: "ClusterExternalSecret" }] } },
    "a generator": { spec: { dataFrom: [{ sourceRef: { generatorRef: { kind: "Password" } } }] } },
    "a dynamic path": reads("old", "aws/sts/app"),
    "a dynamic mount": {
      spec: { secretStoreRef: ref("database"), dataFrom: [{ extract: { key: "creds/app" } }] },
    },
    "a random template": template("{{\nrandAlphaNum 16 }}"),
    "a template in a ConfigMap": { spec: { target: { template: { templateFrom: [{ configMap: {} }] } } } },
  }))
    it(`leave out one with ${what}`, async () =>
      assert.deepEqual(await cluster().add("a", fields).add("b").found(), ["b"]));

  it("leave out the one that writes the key Secret", async () => {
    assert.deepEqual(await cluster().add("keys", {}, "openbao").add("b").found(), ["b"]);
  });

  it("are three, of different stores and KV version 2 if possible", async () => {
    const world = cluster().add("a", reads("old", "kv/a")).add("b").add("c").add("d");
    world.add("e", { spec: { secretStoreRef: { kind: "SecretStore", name: "local" } } });
    assert.deepEqual(await world.found(), ["b", "e", "c"]);
  });

  it("leave out those that the gate or admission control would refuse", async () => {
    const world = cluster().add("a", {}, "bank").add("b").add("c");
    world.kube.fail("mergePatch", /\/b$/, 403).answer("create", /reviews$/, (_path, _query, body) => ({
      status: { allowed: at(body, "spec", "resourceAttributes", "namespace") !== "bank" },
    }));
    assert.deepEqual(await world.found(), ["c"]);
  });

  for (const status of [403, 404, 500])
    it(`are not mentioned after HTTP ${status}`, async () => {
      const world = cluster().add("a");
      world.kube.fail("get", /external-secrets/, status);
      assert.doesNotMatch(stackText(await world.discover(), {}, "prod"), /ExternalSecret/i);
    });

  it("come from no more pages than are needed", async () => {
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

  it("are not searched for once a migration has begun", async () => {
    const found = await cluster("v1", withJournal(helmFixture(), UNTIL_STOP)).add("a").discover();
    assert.ok(found.migration);
    assert.equal(found.externalSecrets, undefined);
  });
});
