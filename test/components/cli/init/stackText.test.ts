import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { discover } from "../../../../components/cli/init/discover.ts";
import { stackText, type Answers } from "../../../../components/cli/init/stackText.ts";
import { stackFile, stackValues } from "../../../../components/cli/stackFile.ts";
import { parseConfig } from "../../../../components/config/readConfig.ts";
import { findServers } from "../../../../components/gate/read/server/findServers.ts";
import {
  base64,
  helmFixture,
  NS,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
  type GateFixture,
  configOf,
} from "../../../support/fixtures/gateFixture.ts";
import { withShares } from "../../../support/fixtures/movedStates.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { APPLICATION } from "../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../support/fixtures/argocdFixture.ts";
import { commandsOf } from "../../../../components/config/remedy.ts";
import { setConfig } from "../../../../components/config/commands.ts";

/** Returns the config that init writes for the cluster, parsed as the program parses it. */
async function configFor(fixture: GateFixture, answers: Answers = {}, context = "eu", stack = "prod") {
  const [server] = await findServers(fixture.kube, "openbao");
  const text = stackText(
    await discover(fixture.kube, context, server!, (_config, read) => read(fixture.access)),
    answers,
    stack,
  );
  assert.deepEqual(fixture.kube.writes, []);
  for (const secret of [ROOT_TOKEN, UNSEAL_KEY])
    assert.ok(!text.includes(secret) && !text.includes(base64(secret)));
  const folder = tempFolder("init");
  writeFileSync(stackFile(folder, "prod"), text);
  const result = parseConfig(stackValues(folder, "prod"));
  return result.ok ? result.config : assert.fail(JSON.stringify(result.findings));
}

function withSecret(fixture: GateFixture, name: string, ...keys: string[]): GateFixture {
  fixture.kube
    .drop(SECRET)
    .put(`${NS}/secrets/${name}`, { data: Object.fromEntries(keys.map((key) => [key, base64(UNSEAL_KEY)])) });
  return fixture;
}

describe("the config that init writes", () => {
  it("gives each stack in a folder its own names for the backup, snapshot and values files", async () => {
    const files = async (stack: string) => {
      const { backup, valuesFile } = await configFor(helmFixture(), {}, "eu", stack);
      return [backup?.file, backup?.snapshotFile, valuesFile];
    };
    assert.deepEqual(await files("prod"), [
      "openbao-backup.tar.gz",
      "openbao-backup.snap",
      "openbao-raft-values.yaml",
    ]);
    assert.deepEqual(await files("acme/lab"), [
      "openbao-backup.lab.tar.gz",
      "openbao-backup.lab.snap",
      "openbao-raft-values.lab.yaml",
    ]);
  });

  it("leaves rehearsal.stack unset", async () => {
    assert.equal((await configFor(helmFixture())).rehearsal.stack, undefined);
  });

  it("has replicas: 1 if the user has accepted a single node", async () => {
    assert.equal((await configFor(helmFixture(), { replicas: 1 })).replicas, 1);
  });

  for (const [chart, revision] of [
    ["a wrapper chart", { dependencies: ["openbao"] }],
    ["a copy of the chart with a library", { dependencies: ["common"] }],
    [
      "a subchart that Chart.yaml does not list",
      { manifest: "# Source: mine/charts/openbao/templates/a.yaml\n" },
    ],
  ] as const)
    it(`has delivery external for plain Helm with ${chart}, as the gate advises`, async () => {
      assert.equal((await configFor(helmFixture(revision))).delivery, "external");
      for (const delivery of ["helm", "flux", "external"]) {
        const { report } = await helmFixture(revision).gate(configOf({ stage: "network", delivery }));
        const { outcome, remedy } = report.rows.find(({ check }) => check.id === "delivery-fits")!;
        if (delivery === "external") assert.equal(outcome, "PASS");
        else assert.deepEqual([outcome, commandsOf(remedy)], ["FAIL", [setConfig({ delivery: "external" })]]);
      }
    });

  it("has delivery argocd for an Application with a Helm source, and delivery external for a Kustomize source", async () => {
    assert.equal((await configFor(argocdSource())).delivery, "argocd");
    const byKustomize = argocdSource().patch(APPLICATION, { status: { sourceType: "Kustomize" } });
    assert.equal((await configFor(byKustomize)).delivery, "external");
  });

  it("uses a given key file instead of key holders, and has a token file only if one was given", async () => {
    const keyFile = { path: "/home/me/init: #1.json", shares: 5, hasRootToken: true };
    const fixture = standaloneFixture();
    fixture.kube.drop(SECRET);
    const config = await configFor(fixture, { keyFile });
    assert.deepEqual([config.keyFile, config.unseal, config.tokenFile], [keyFile.path, "secret", undefined]);
    assert.equal((await configFor(fixture, { keyFile, tokenFile: "/t" })).tokenFile, "/t");
  });

  it("has delivery flux and the key Secret for a Flux installation whose unseal key is in a Secret", async () => {
    const { context, namespace, release, delivery, unseal, keySecret } = await configFor(standaloneFixture());
    assert.deepEqual(
      [context, namespace, release, delivery, unseal, keySecret.name],
      ["eu", "openbao", "openbao", "flux", "secret", "openbao-unseal"],
    );
  });

  it("has delivery helm, key holders and the given token file for a Helm installation whose keys are in no Secret", async () => {
    const config = await configFor(withSecret(withShares(helmFixture()), "database", "password"), {
      tokenFile: "/home/me/token",
    });
    assert.deepEqual(
      [config.delivery, config.unseal, config.tokenFile],
      ["helm", "people", "/home/me/token"],
    );
  });

  it("lists a Secret's key shares if they reach the threshold, and otherwise configures key holders", async () => {
    const keys = ["vault-unseal-0", "vault-unseal-1", "vault-unseal-2"];
    const { keySecret } = await configFor(
      withSecret(withShares(helmFixture()), "bao-keys", ...keys, "vault-root"),
    );
    assert.deepEqual(keySecret, { name: "bao-keys", unsealKey: keys, rootToken: "vault-root" });
    assert.equal(
      (await configFor(withSecret(withShares(helmFixture()), "bao-keys", keys[0]!))).unseal,
      "people",
    );
  });

  it("takes both the unseal key and the token from a Secret that holds the output of bao operator init", async () => {
    const { keySecret } = await configFor(
      withSecret(withShares(helmFixture()), "bao-init", "cluster-keys.json"),
    );
    assert.deepEqual([keySecret.unsealKey, keySecret.rootToken], ["cluster-keys.json", "cluster-keys.json"]);
  });

  it("names the mounted CA for a listener with TLS, and has carry: none for a server that is already on Raft", async () => {
    const fixture = withSecret(helmFixture(), "server-tls", "ca.crt", "tls.crt", "tls.key");
    fixture.patch(STATEFUL_SET, {
      spec: { template: { spec: { volumes: [{ name: "tls", secret: { secretName: "server-tls" } }] } } },
    });
    const text =
      'listener "tcp" {\n  tls_cert_file = "/tls/tls.crt"\n}\nstorage "raft" {\n  path = "/openbao/data"\n}\n';
    fixture.kube.put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": text } });
    fixture.servers["openbao-0"]!.seal["storage_type"] = "raft";
    const { tls, carry } = await configFor(fixture);
    assert.deepEqual([tls, carry], [{ caSecret: "server-tls", caKey: "ca.crt" }, "none"]);
    for (const [subPath, caFile] of [
      [undefined, "/tls/ca.crt"],
      ["tls.crt", undefined],
    ]) {
      const containers = [{ name: "openbao", volumeMounts: [{ name: "tls", mountPath: "/tls/", subPath }] }];
      fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
      assert.equal((await configFor(fixture)).tls?.caFile, caFile);
    }
  });

  describe("for a listener whose certificate is from a public CA", () => {
    const CHAIN = { caSecret: "public", caKey: "tls.crt", caFile: "/public/tls.crt" };

    /** @param secrets the keys of each mounted Secret. Only CHAIN verifies the server. */
    async function foundWith(secrets: Record<string, string[]>, keyFile = "/public/tls.key") {
      const fixture = helmFixture();
      const names = Object.keys(secrets);
      for (const name of names) withSecret(fixture, name, ...secrets[name]!);
      const volumes = names.map((name) => ({ name, secret: { secretName: name } }));
      const containers = [
        { name: "openbao", volumeMounts: names.map((name) => ({ name, mountPath: `/${name}` })) },
      ];
      fixture.patch(STATEFUL_SET, { spec: { template: { spec: { volumes, containers } } } });
      const text = `listener "tcp" {\n tls_cert_file = "/public/tls.crt"\n tls_key_file = "${keyFile}"\n}\nstorage "file" {\n path = "/d"\n}\n`;
      fixture.kube.put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": text } });
      const untrusted = Object.assign(new Error("untrusted"), { code: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" });
      return discover(fixture.kube, "eu", { namespace: "openbao", release: "openbao" }, ({ tls }, read) => {
        fixture.servers["openbao-0"]!.failure = isDeepStrictEqual(tls, CHAIN) ? undefined : untrusted;
        return read(fixture.access);
      });
    }

    for (const [what, secrets] of Object.entries<Record<string, string[]>>({
      "only the certificate and its key": { public: ["tls.crt", "tls.key"] },
      "an unsuitable ca.crt beside it": { public: ["ca.crt", "tls.crt", "tls.key"] },
      "an unrelated CA in another Secret": { public: ["tls.crt", "tls.key"], directory: ["ca.crt"] },
    }))
      it(`trusts the chain in the certificate's own file if the server mounts ${what}`, async () => {
        const { tls, seal } = await foundWith(secrets);
        assert.deepEqual([tls, seal?.sealed], [CHAIN, false]);
      });

    it("never names a file as the CA that also contains the private key", async () => {
      assert.deepEqual((await foundWith({ public: ["tls.crt"] }, "/public/tls.crt")).tls, {});
    });
  });

  for (const context of [
    "no",
    "010",
    "arn:aws:eks:eu-west-1:1:cluster/a #b",
    "a\n  openbao-migration:rollback: true",
  ])
    it(`quotes the Kubernetes context name ${JSON.stringify(context)}, so that it is read back as the same string`, async () => {
      const config = await configFor(standaloneFixture(), {}, context);
      assert.deepEqual([config.context, config.rollback], [context, false]);
    });
});

describe("the deployment tool that init reports as managing the server", () => {
  it("is the Argo CD Application, also if that has no Helm source", async () => {
    const { kube, access } = argocdSource();
    kube.patch(APPLICATION, { status: { sourceType: "Kustomize" } });
    const server = { namespace: "openbao", release: "openbao" };
    const { delivery, tool } = await discover(kube, "eu", server, (_config, read) => read(access));
    assert.deepEqual([delivery, tool], ["external", "Argo CD's Application argocd/openbao"]);
  });
});

describe("the config that init writes for a user who gives the path of a Git clone", () => {
  it("has the key git in place of valuesFile", async () => {
    const git = { checkout: "/my: clone", values: "bao/values.yaml" };
    const config = await configFor(argocdSource(), { git });
    assert.deepEqual(
      [config.git?.checkout, config.git?.values, config.valuesFile],
      [git.checkout, git.values, undefined],
    );
  });

  it("has the live Application available as its source with Argo CD, and no Application with Flux", async () => {
    const applicationOf = async ({ kube, access }: GateFixture) =>
      (
        await discover(kube, "eu", { namespace: "openbao", release: "openbao" }, (_config, read) =>
          read(access),
        )
      ).gitSource?.argoCd?.application;
    const fixture = argocdSource();
    assert.deepEqual(await applicationOf(fixture), await fixture.kube.get(APPLICATION));
    assert.equal(await applicationOf(standaloneFixture()), undefined);
  });
});
