import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { useEnvironmentProxy } from "../../../components/cluster/environmentProxy.ts";
import { loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const PROXY = "http://proxy:3128";

describe("the API server, if the environment sets a proxy (F11)", () => {
  const proxyOf = (server: string, env: NodeJS.ProcessEnv, proxyUrl?: string) => {
    const config = new KubeConfig();
    const cluster = { name: "c", server, skipTLSVerify: false, ...(proxyUrl && { proxyUrl }) };
    config.loadFromClusterAndUser(cluster, { name: "u" });
    useEnvironmentProxy(config, env);
    return config.getCurrentCluster()?.proxyUrl;
  };

  it("is reached through HTTPS_PROXY if the kubeconfig has no proxy-url, as with kubectl and Helm", () => {
    const folder = tempFolder("kubeconfig");
    const names = ["KUBECONFIG", "HTTPS_PROXY", "NO_PROXY"] as const;
    const before = names.map((name) => [name, process.env[name]] as const);
    try {
      const file = join(folder, "config");
      const context = "contexts: [{ name: x, context: { cluster: c, user: u } }]\ncurrent-context: x";
      writeFileSync(file, `clusters: [{ name: c, cluster: { server: "https://api.example" } }]\n${context}`);
      Object.assign(process.env, { KUBECONFIG: file, HTTPS_PROXY: PROXY, NO_PROXY: "" });
      assert.equal(loadKubeConfig().getCurrentCluster()?.proxyUrl, PROXY);
    } finally {
      for (const [name, value] of before)
        if (value === undefined) delete process.env[name];
        else process.env[name] = value;
    }
  });

  it("is reached through the variable for its URL's scheme, in upper or lower case, unless the kubeconfig has a proxy-url", () => {
    assert.equal(proxyOf("https://api.example", { https_proxy: "proxy:3128" }), PROXY);
    assert.equal(proxyOf("https://api.example", { HTTP_PROXY: PROXY }), undefined);
    assert.equal(proxyOf("http://api.example", { HTTP_PROXY: PROXY }), PROXY);
    assert.equal(proxyOf("https://api.example", { HTTPS_PROXY: PROXY }, "socks5://own"), "socks5://own");
  });

  for (const [server, noProxy, direct] of [
    ["https://127.0.0.1:6443", "", true],
    ["https://[::1]:6443", "", true],
    ["https://localhost:6443", "", true],
    ["https://api.example", "other, api.example", true],
    ["https://api.example", "EXAMPLE", true],
    ["https://api.example", ".example", true],
    ["https://api.example", "*.example", true],
    ["https://api.example", ".api.example", false],
    ["https://api.example", "pi.example", false],
    ["https://api.example", "*", true],
    ["https://api.example:6443", "api.example:6443", true],
    ["https://api.example:6443", "api.example:443", false],
    ["https://10.1.2.3:6443", "10.0.0.0/8", true],
    ["https://10.1.2.3:6443", "10.1.2.3", true],
    ["https://10.1.2.3:6443", "10.2.0.0/16,10.0.0.0/,10.0.0.0/99,2.3", false],
    ["https://[fd00::1]:6443", "fd00::/8", true],
    ["https://[fd00::1]:6443", "[fd00::1]:443,10.0.0.0/8", false],
  ] as const) {
    it(`is reached ${direct ? "directly" : "through the proxy"} at ${server} with NO_PROXY="${noProxy}"`, () => {
      assert.equal(proxyOf(server, { HTTPS_PROXY: PROXY, NO_PROXY: noProxy }), direct ? undefined : PROXY);
    });
  }
});
