import { CoreV1Api } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { RequestOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { mock } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { inspect, promisify } from "node:util";
import { pluginCredential, shareCredentialPlugin } from "../../../components/cluster/credentialPlugin.ts";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { KubeConfig, type Credential } from "../../../components/cluster/kubernetesLibrary.ts";
import { watchLink } from "../../../components/cluster/link/leaseProbe.ts";
import { describeExpiry, loginExpiry } from "../../../components/cluster/loginExpiry.ts";
import { renewLogin } from "../../../components/run/renewLogin.ts";
import { withHelmLogin } from "../../../components/release/helm/helmLogin.ts";
import { openPodSocket } from "../../../components/cluster/podSocket.ts";
import { runGate } from "../../../components/gate/gate.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { listen } from "../../support/cleanUp.ts";

describe("the Kubernetes login, through a credential plugin or with a fixed token (F11)", () => {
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

  /** Writes a kubeconfig with a plugin. By default the plugin is slow, and records when it ended. */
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

  it("runs the plugin only once for concurrent and later requests", async () => {
    usePlugin('{"status":{"token":"example"}}');
    const kube = kubeClient(loadKubeConfig());
    const find = () => kube.find("/api/v1/namespaces/x");
    await Promise.all(Array.from({ length: 10 }, find));
    await find();
    kube.close();
    assert.equal(runs().length, 1);
    assert.deepEqual([...seen], ["Bearer example"]);
  });

  it("runs the plugin only once for the generated API clients of the Kubernetes library, too", async () => {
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

  /** Uses a plugin that fails from its second run on, as if it needed OpenBao and OpenBao were down. */
  const useFailingPlugin = (status: object) =>
    usePlugin(
      "",
      `[ ! -e ${folder}/runs ] || { echo 2 >> ${folder}/runs; exit 1; }; echo 1 > ${folder}/runs; echo '${JSON.stringify({ status })}'`,
    );
  const inMinutes = (minutes: number) => new Date(Date.now() + minutes * 60_000).toISOString();

  it("keeps a credential without an expiry time for as long as the API server accepts it", async () => {
    useFailingPlugin({ token: "example" });
    const config = loadKubeConfig();
    await config.applyToHTTPSOptions({});
    const now = mock.method(Date, "now", () => Date.parse("2100-01-01"));
    await config.applyToHTTPSOptions({}).finally(() => now.mock.restore());
    assert.deepEqual(runs(), [1]);
  });

  it("keeps an expired credential if the plugin fails, and does not run the plugin again for each request", async () => {
    useFailingPlugin({ token: "example", expirationTimestamp: inMinutes(-1) });
    const kube = kubeClient(loadKubeConfig());
    for (let n = 0; n < 4; n++) await kube.find("/api/v1/namespaces/x");
    assert.deepEqual([[...seen], runs()], [["Bearer example"], [1, 2]]);
  });

  const renew = async (config: KubeConfig, isAvailable = true): Promise<string> => {
    const logged: string[] = [];
    await renewLogin({ kube: { config }, log: (line) => void logged.push(line) }, async () => isAvailable);
    return logged.join("\n");
  };

  for (const [minutes, isAvailable, refuses] of [
    [5, true, true],
    [5, false, false],
    [120, true, false],
  ] as const)
    it(`${refuses ? "refuses" : "allows"} the server's stop if the login expires in ${minutes} min and cannot be renewed, and OpenBao is ${isAvailable ? "still up" : "already down"}`, async () => {
      useFailingPlugin({ token: "example", expirationTimestamp: inMinutes(minutes) });
      const config = loadKubeConfig();
      await config.applyToHTTPSOptions({});
      const renewal = renew(config, isAvailable);
      await (refuses
        ? assert.rejects(renewal, /expires within 5 min, and the credential plugin "sh"/)
        : renewal);
      assert.deepEqual(runs(), [1, 2]);
    });

  /** Uses a plugin that returns the token "old" until it expires, as kubelogin does, and then runs `afterwards`. */
  const useCachingPlugin = (seconds: number, afterwards = `echo '{"status":{"token":"new"}}'`) => {
    const expiry = Math.ceil(Date.now() / 1000) + seconds;
    const status = { token: "old", expirationTimestamp: new Date(expiry * 1000).toISOString() };
    usePlugin(
      "",
      `if [ $(date +%s) -lt ${expiry} ]; then echo '${JSON.stringify({ status })}'; else ${afterwards}; fi`,
    );
  };

  it("waits before the server's stop until a plugin that caches its token has replaced one with seconds left", async () => {
    useCachingPlugin(2);
    const config = loadKubeConfig();
    assert.match(await renew(config), /keeps running until/);
    assert.equal((await pluginCredential(config))?.token, "new");
  });

  it("refuses the server's stop if a plugin that caches its token fails once that token has expired", async () => {
    useCachingPlugin(2, "exit 1");
    await assert.rejects(renew(loadKubeConfig()), /not stopped.*plugin "sh"/);
  });

  it("refuses the server's stop if the plugin keeps returning an expired token", async () => {
    usePlugin(JSON.stringify({ status: { token: "old", expirationTimestamp: inMinutes(-1) } }));
    await assert.rejects(renew(loadKubeConfig()), /not stopped.*was not renewed/);
  });

  it("does not wait for a new token while OpenBao is down", async () => {
    useCachingPlugin(100);
    assert.equal(await renew(loadKubeConfig(), false), "");
  });

  it("allows the server's stop if a cached token has minutes left, and says when it expires", async () => {
    useCachingPlugin(270);
    assert.match(await renew(loadKubeConfig()), /expires within 5 min/);
  });

  it("allows the server's stop if a cached token falls below two minutes while the server is asked", async () => {
    useCachingPlugin(150);
    const { now } = Date;
    const isAvailable = async () => Boolean((Date.now = () => now() + 40_000));
    const logged: string[] = [];
    const ctx = { kube: { config: loadKubeConfig() }, log: (line: string) => void logged.push(line) };
    await renewLogin(ctx, isAvailable).finally(() => (Date.now = now));
    assert.match(logged.join(), /expires within/);
  });

  it("allows the server's stop at once if the plugin issues a new short-lived token on every run, and says when that one expires", async () => {
    const [first, second] = [0.5, 1.5].map((minutes) =>
      JSON.stringify({ status: { token: "example", expirationTimestamp: inMinutes(minutes) } }),
    );
    usePlugin(
      "",
      `if [ -e ${folder}/runs ]; then echo '${second}'; else touch ${folder}/runs; echo '${first}'; fi`,
    );
    assert.equal(await renew(loadKubeConfig()), "your Kubernetes login expires within 2 min");
  });

  it("refuses the server's stop at once if a fixed token, which no plugin can renew, expires within two minutes", async () => {
    const claims = Buffer.from(JSON.stringify({ exp: Date.now() / 1000 + 100 })).toString("base64url");
    const config = new KubeConfig();
    config.loadFromClusterAndUser(
      { name: "c", server: "https://127.0.0.1", skipTLSVerify: true },
      { name: "u", token: `e30.${claims}.x` },
    );
    await assert.rejects(renew(config), /not stopped.*expires within 2 min/);
  });

  it("reads the expiry time of a token that is a JWT", async () => {
    const claims = Buffer.from(JSON.stringify({ exp: Date.now() / 1000 + 630 })).toString("base64url");
    useFailingPlugin({ token: `e30.${claims}.x` });
    assert.equal(
      describeExpiry(await loginExpiry(loadKubeConfig())),
      "your Kubernetes login expires within 11 min",
    );
  });

  it("gives Helm the kept credential through a socket if the plugin fails, and leaves no file behind", async () => {
    useFailingPlugin({ token: "example" });
    const config = loadKubeConfig();
    await config.applyToHTTPSOptions({});
    const file = await withHelmLogin(config, async (env) => {
      const [first = "", own] = env["KUBECONFIG"]!.split(":");
      const text = readFileSync(first, "utf8");
      const [{ name, user }] = JSON.parse(text).users;
      const { stdout } = await promisify(execFile)(user.exec.command, user.exec.args);
      assert.deepEqual(
        [name, own, JSON.parse(stdout).status],
        ["u", join(folder, "config"), { token: "example" }],
      );
      assert.doesNotMatch(text + JSON.stringify(env), /example/);
      return first;
    });
    assert.deepEqual([existsSync(dirname(file)), runs()], [false, [1, 2]]);
  });

  /** Runs the plugin of Helm's kubeconfig, as Helm does at its start and whenever its credential has expired. */
  const askAsHelm = async (env: NodeJS.ProcessEnv): Promise<Credential> => {
    const [{ user }] = JSON.parse(readFileSync(env["KUBECONFIG"]!.split(":")[0]!, "utf8")).users;
    return JSON.parse((await promisify(execFile)(user.exec.command, user.exec.args)).stdout).status;
  };

  it("tells Helm when its credential expires, and gives it a new one then", async () => {
    useCachingPlugin(3);
    await withHelmLogin(loadKubeConfig(), async (env) => {
      const { token, expirationTimestamp } = await askAsHelm(env);
      assert.deepEqual([token, typeof expirationTimestamp], ["old", "string"]);
      await delay(Date.parse(expirationTimestamp!) - Date.now() + 50);
      assert.deepEqual(await askAsHelm(env), { token: "new" });
    });
  });

  it("gives Helm a new credential although the kept one announces no expiry", async () => {
    usePlugin("", `echo 1 >> ${folder}/runs; echo '{"status":{"token":"'$(grep -c 1 ${folder}/runs)'"}}'`);
    const config = loadKubeConfig();
    await config.applyToHTTPSOptions({});
    assert.deepEqual(await withHelmLogin(config, askAsHelm), { token: "2" });
  });

  it("gives Helm an expired credential without its expiry if the plugin fails, so that Helm does not ask for each request", async () => {
    useFailingPlugin({ token: "example", expirationTimestamp: inMinutes(-1) });
    const config = loadKubeConfig();
    await config.applyToHTTPSOptions({});
    assert.deepEqual(await withHelmLogin(config, askAsHelm), { token: "example" });
  });

  /** Returns the token that Helm gets if the plugin needs longer for the token "new" than Helm's patience lasts. */
  const askSlowPlugin = async (kept: Credential): Promise<string | undefined> => {
    usePlugin(
      "",
      `[ ! -e ${folder}/runs ] || { sleep 9; echo '{"status":{"token":"new"}}'; exit; }; touch ${folder}/runs; echo '${JSON.stringify({ status: kept })}'`,
    );
    const config = loadKubeConfig();
    await config.applyToHTTPSOptions({});
    return (await withHelmLogin(config, askAsHelm)).token;
  };

  it("gives Helm a kept credential that has not expired while the plugin still hangs", async () => {
    assert.equal(await askSlowPlugin({ token: "old", expirationTimestamp: inMinutes(60) }), "old");
  }).timeout(40_000);

  it("gives Helm a kept JWT that has not expired while the plugin still hangs", async () => {
    const token = `e30.${Buffer.from(JSON.stringify({ exp: Date.now() / 1000 + 3600 })).toString("base64url")}.x`;
    assert.equal(await askSlowPlugin({ token }), token);
  }).timeout(40_000);

  it("keeps Helm's own error if the plugin has worked again since its failure", async () => {
    usePlugin("", `[ -e ${folder}/works ] && echo '{"status":{"token":"example"}}'`);
    const config = loadKubeConfig();
    const helm = async (env: NodeJS.ProcessEnv) => {
      await assert.rejects(askAsHelm(env));
      writeFileSync(join(folder, "works"), "");
      await askAsHelm(env);
      throw new Error("a webhook has refused");
    };
    await assert.rejects(withHelmLogin(config, helm), /a webhook has refused/);
  });

  it("lets Helm wait for a slow plugin if the kept credential announces no expiry", async () => {
    assert.equal(await askSlowPlugin({ token: "old" }), "new");
  }).timeout(40_000);

  it("names the plugin if Helm fails because there is no credential", async () => {
    usePlugin("", "exit 1");
    await assert.rejects(withHelmLogin(loadKubeConfig(), askAsHelm), /the credential plugin "sh"/);
  });

  it("reports a failed plugin during a step as a failed login, and not as a lost connection", async () => {
    usePlugin("", "exit 1");
    const report = await new Promise<string>((resolve) => {
      let end: () => void;
      const ended = new Promise<void>((done) => (end = done));
      const options = { intervalMs: 5, report: (text: string) => (end(), resolve(text)) };
      void watchLink(loadKubeConfig(), "x", options, () => ended);
    });
    assert.match(report, /^The login to Kubernetes has failed: the credential plugin "sh"/);
  });

  it("runs the plugin again after it has failed, even if it printed a token", async () => {
    const marker = join(folder, "failed");
    usePlugin("", `echo '{"status":{"token":"example"}}'; [ -e ${marker} ] || { touch ${marker}; exit 1; }`);
    const config = loadKubeConfig();
    const options: RequestOptions = {};
    await assert.rejects(config.applyToHTTPSOptions(options), { name: "PluginError" });
    await config.applyToHTTPSOptions(options);
    assert.deepEqual(options.headers, { Authorization: "Bearer example" });
  });

  it("completes before the gate begins to read the cluster, so that the plugin does not use up the gate's time limits", async () => {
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
    ["hangs in a child process", "sleep 100 | cat"],
  ] as const)
    it(`fails within a time limit if the plugin ${what}, because nobody can answer it during an outage`, async () => {
      usePlugin("", script);
      const config = loadKubeConfig();
      shareCredentialPlugin(config, 500);
      const kube = kubeClient(config);
      const started = performance.now();
      await assert.rejects(kube.find("/api/v1/namespaces/x"), { reason: "NoCredentials" });
      kube.close();
      assert.ok(performance.now() - started < 30_000);
    }).timeout(40_000);

  it("gets a new token, and continues a wait, if the API server rejects the old token", async () => {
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

  /** Returns what the plugin receives in KUBERNETES_EXEC_INFO. */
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
  it("gives the plugin the same KUBERNETES_EXEC_INFO as kubectl does", async () => {
    assert.deepEqual(await toldTo({}, { apiVersion: "client.authentication.k8s.io/v1" }), {
      kind: "ExecCredential",
      apiVersion: "client.authentication.k8s.io/v1",
      spec: { interactive: false },
    });
  });

  it("gives the plugin the cluster's details if provideClusterInfo is set", async () => {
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
    it(`fails at once, and gives the reason, if the plugin ${what}`, async () => {
      usePlugin("", "", { exec });
      const kube = kubeClient(loadKubeConfig());
      await assert.rejects(kube.find("/api/v1/namespaces/x"), words);
      kube.close();
    });

  it("does not reveal the output of a failed plugin, even in the error of a port-forward", async () => {
    usePlugin("hidden");
    await assert.rejects(
      openPodSocket(loadKubeConfig(), "openbao", "openbao-0", 8200),
      (error) =>
        /plugin "sh" of the kubeconfig's user "u" failed/.test(String(error)) &&
        !/hidden/.test(inspect(error)),
    );
  });
});
