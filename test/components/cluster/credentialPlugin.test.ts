import { CoreV1Api } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { RequestOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { inspect } from "node:util";
import { shareCredentialPlugin } from "../../../components/cluster/credentialPlugin";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient";
import { openPodSocket } from "../../../components/cluster/podSocket";
import { runGate } from "../../../components/gate/gate";
import { keepEnvironment } from "../../support/keptEnvironment";
import { configOf } from "../../support/fixtures/gateFixture";
import { tempFolder } from "../../support/tempFolder";
import { listen } from "../../support/cleanUp";

describe("a kubeconfig with a credential plugin (F11)", () => {
  let folder: string;
  keepEnvironment("KUBECONFIG");
  let server: Server;
  let seen: Set<string | undefined>;
  beforeEach(async () => {
    folder = tempFolder("plugin");
    process.env["KUBECONFIG"] = join(folder, "config");
    seen = new Set();
    server = createServer(({ headers }, response) => {
      seen.add(headers.authorization);
      response.writeHead(404).end("{}");
    });
    await listen(server);
  });

  /** A plugin that takes its time, and notes when it ended. */
  const usePlugin = (
    answer: string,
    script = `sleep 0.3; date +%s%3N >> ${join(folder, "runs")}; echo '${answer}'`,
    more: { readonly cluster?: object; readonly exec?: object } = {},
  ) => {
    const { port } = server.address() as AddressInfo;
    const cluster = {
      server: `http://127.0.0.1:${port}`,
      "insecure-skip-tls-verify": true,
      ...more.cluster,
    };
    const config = {
      clusters: [{ name: "c", cluster }],
      users: [{ name: "u", user: { exec: { command: "sh", args: ["-c", script], ...more.exec } } }],
      contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
      "current-context": "x",
    };
    writeFileSync(join(folder, "config"), JSON.stringify(config));
  };
  const runs = () => readFileSync(join(folder, "runs"), "utf8").trim().split("\n").map(Number);

  it("runs it once for all requests, and those that come later", async () => {
    usePlugin('{"status":{"token":"example"}}');
    const kube = kubeClient(loadKubeConfig());
    const find = () => kube.find("/api/v1/namespaces/x");
    await Promise.all(Array.from({ length: 10 }, find));
    await find();
    kube.close();
    assert.equal(runs().length, 1);
    assert.deepEqual([...seen], ["Bearer example"]);
  });

  it("shares that run with the library's generated API clients", async () => {
    usePlugin('{"status":{"token":"example"}}');
    const api = loadKubeConfig().makeApiClient(CoreV1Api);
    await Promise.allSettled([api.readNamespace({ name: "x" }), api.readNamespace({ name: "y" })]);
    assert.equal(runs().length, 1);
    assert.deepEqual([...seen], ["Bearer example"]);
  });

  it("uses the plugin's client certificate, and runs the plugin again once that has expired", async () => {
    const status = {
      clientCertificateData: "cert",
      clientKeyData: "key",
      expirationTimestamp: "2020-01-01T00:00:00Z",
    };
    usePlugin(JSON.stringify({ status }));
    const config = loadKubeConfig();
    const options: RequestOptions = {};
    await config.applyToHTTPSOptions({});
    await config.applyToHTTPSOptions(options);
    assert.deepEqual([options.cert, options.key, options.headers, runs().length], ["cert", "key", {}, 2]);
  });

  it("runs the plugin again after it has failed, whatever it printed", async () => {
    const marker = join(folder, "failed");
    usePlugin("", `echo '{"status":{"token":"example"}}'; [ -e ${marker} ] || { touch ${marker}; exit 1; }`);
    const config = loadKubeConfig();
    const options: RequestOptions = {};
    await assert.rejects(config.applyToHTTPSOptions(options), { name: "PluginError" });
    await config.applyToHTTPSOptions(options);
    assert.deepEqual(options.headers, { Authorization: "Bearer example" });
  });

  it("has its answer before the gate's look begins, whose bounds are those of the API server", async () => {
    usePlugin('{"status":{"token":"example"}}');
    const config = configOf({});
    const { state, kube } = await runGate({ ok: true, config });
    (kube as { close?: () => void }).close?.();
    assert.equal(runs().length, 1);
    assert.ok(Date.parse(state.takenAt) >= runs()[0]!, "the look began before the plugin had ended");
  });

  for (const [what, script] of [
    ["asks for a password", "read answer; sleep 1"],
    ["hangs", "exec sleep 100"],
    ["hangs in a process of its own", "sleep 100 | cat"],
  ] as const)
    it(`ends a plugin that ${what}: nobody answers it while the server is down`, async () => {
      usePlugin("", script);
      const config = loadKubeConfig();
      shareCredentialPlugin(config, 500);
      const kube = kubeClient(config);
      const started = performance.now();
      await assert.rejects(kube.find("/api/v1/namespaces/x"), { reason: "NoCredentials" });
      kube.close();
      assert.ok(performance.now() - started < 30_000);
    }).timeout(40_000);

  it("takes a token that ended on its way for a moment's trouble, and no wait ends by it", async () => {
    usePlugin(
      "",
      `echo x >> ${join(folder, "runs")}; echo '{"status":{"token":"'$(wc -l < ${join(folder, "runs")})'"}}'`,
    );
    server.removeAllListeners("request").on("request", ({ headers }, response: ServerResponse) => {
      if (headers.authorization === "Bearer 1") return void response.writeHead(401).end("{}");
      response.end(JSON.stringify({ items: [{ metadata: { name: "p" } }] }));
    });
    const kube = kubeClient(loadKubeConfig());
    const wait = { what: "p", timeoutSeconds: 10 };
    const seen = await kube.waitFor("/api/v1/namespaces/x/pods", "p", (one) => one !== undefined, wait);
    kube.close();
    assert.equal(seen?.metadata?.name, "p");
  });

  /** What the plugin finds in KUBERNETES_EXEC_INFO. */
  const toldTo = async (cluster: object, exec: object): Promise<unknown> => {
    const file = join(folder, "told");
    usePlugin("", `printf %s "$KUBERNETES_EXEC_INFO" > ${file}; echo '{"status":{"token":"$MINE"}}'`, {
      cluster,
      exec: { env: [{ name: "MINE", value: "example" }], ...exec },
    });
    const kube = kubeClient(loadKubeConfig());
    await kube.find("/api/v1/namespaces/x");
    kube.close();
    return JSON.parse(readFileSync(file, "utf8"));
  };

  // The expected objects are what kubectl 1.32 gives a plugin with the same kubeconfig and no terminal.
  it("tells the plugin what kubectl tells it", async () => {
    assert.deepEqual(await toldTo({}, { apiVersion: "client.authentication.k8s.io/v1" }), {
      kind: "ExecCredential",
      apiVersion: "client.authentication.k8s.io/v1",
      spec: { interactive: false },
    });
  });

  it("tells the plugin the cluster where provideClusterInfo asks for it", async () => {
    writeFileSync(join(folder, "ca.crt"), "example");
    const extension = { shoot: "a" };
    const extensions = [
      { name: "other", extension: 1 },
      { name: "client.authentication.k8s.io/exec", extension },
    ];
    const exec = { apiVersion: "client.authentication.k8s.io/v1beta1", provideClusterInfo: true };
    const { port } = server.address() as AddressInfo;
    assert.deepEqual(await toldTo({ "certificate-authority": "ca.crt", extensions }, exec), {
      kind: "ExecCredential",
      apiVersion: "client.authentication.k8s.io/v1beta1",
      spec: {
        cluster: {
          server: `http://127.0.0.1:${port}`,
          "insecure-skip-tls-verify": true,
          "certificate-authority-data": "ZXhhbXBsZQ==",
          config: extension,
        },
        interactive: false,
      },
    });
  });

  for (const [what, exec, words] of [
    ["needs a terminal", { interactiveMode: "Always" }, /interactiveMode: Always.*IfAvailable/],
    ["is not installed", { command: "no-such-plugin", installHint: "get it at X" }, /not found: get it at X/],
  ] as const)
    it(`says so at once when the plugin ${what}`, async () => {
      usePlugin("", "", { exec });
      const kube = kubeClient(loadKubeConfig());
      await assert.rejects(kube.find("/api/v1/namespaces/x"), words);
      kube.close();
    });

  it("shows nothing of what the plugin said when it fails, in a port-forward neither", async () => {
    usePlugin("hidden");
    await assert.rejects(
      openPodSocket(loadKubeConfig(), "openbao", "openbao-0", 8200),
      (error) =>
        /plugin "sh" of the kubeconfig's user "u" failed/.test(String(error)) &&
        !/hidden/.test(inspect(error)),
    );
  });
});
