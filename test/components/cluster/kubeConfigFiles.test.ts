import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import type { RequestOptions } from "node:https";
import { delimiter, join } from "node:path";
import { inspect } from "node:util";
import { loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the kubeconfig files in KUBECONFIG", () => {
  let folder: string;
  keepEnvironment("KUBECONFIG");
  beforeEach(() => {
    folder = tempFolder("kubeconfigs");
  });

  const use = (...files: string[]) => {
    process.env["KUBECONFIG"] = files.map((file) => join(folder, file)).join(delimiter);
  };
  const write = (file: string, text: string) => writeFileSync(join(folder, file), text);
  /** Returns a kubeconfig whose only context, cluster and user all have the same name. */
  const of = (name: string, server = name, current = `current-context: ${name}`) => `
clusters: [{ name: ${name}, cluster: { server: "https://${server}:6443", certificate-authority: ca.crt } }]
users: [{ name: ${name}, user: { client-certificate: me.crt, client-key: /keys/me.key, exec: { command: ./login } } }]
contexts: [{ name: ${name}, context: { cluster: ${name}, user: ${name} } }]
${current}
`;

  it("select the first current-context, as for kubectl and Helm, so that all tools use the cluster that the gate checked (I3)", () => {
    write("none.yaml", of("none", "none", ""));
    write("prod.yaml", of("prod"));
    write("dev.yaml", of("dev"));
    use("none.yaml", "prod.yaml", "dev.yaml");
    assert.equal(loadKubeConfig().getCurrentCluster()?.server, "https://prod:6443");
    assert.equal(loadKubeConfig("dev").getCurrentCluster()?.server, "https://dev:6443");
  });

  it("may be missing, empty or listed twice, and the first definition of a name wins", () => {
    write("empty.yaml", "");
    write("prod.yaml", of("prod"));
    write("old.yaml", of("prod", "old"));
    use("absent.yaml", "empty.yaml", "prod.yaml", "prod.yaml", "old.yaml");
    const config = loadKubeConfig();
    assert.equal(config.getCurrentCluster()?.server, "https://prod:6443");
    assert.equal(config.getContexts().length, 1);
  });

  it("each resolve relative paths from their own folder", () => {
    mkdirSync(join(folder, "far"));
    write("prod.yaml", of("prod"));
    write("far/dev.yaml", of("dev"));
    use("prod.yaml", "far/dev.yaml");
    const config = loadKubeConfig("dev");
    assert.equal(config.getCurrentCluster()?.caFile, join(folder, "far/ca.crt"));
    const { certFile, keyFile, exec } = config.getCurrentUser() ?? {};
    assert.deepEqual(
      [certFile, keyFile, (exec as { command: string }).command],
      [join(folder, "far/me.crt"), "/keys/me.key", join(folder, "far/login")],
    );
  });

  it("may name a tokenFile, which is read again for each request and wins over a token", async () => {
    write(
      "config",
      of("prod")
        .replace(/user: { client.*/, "user: { tokenFile: token, token: old } }]")
        .replace(/, certificate-authority: ca.crt/, ""),
    );
    use("config");
    const config = loadKubeConfig();
    for (const token of ["first", "second"]) {
      write("token", `${token}\n`);
      const options: RequestOptions = {};
      await config.applyToHTTPSOptions(options);
      assert.deepEqual(options.headers, { Authorization: `Bearer ${token}` });
    }
  });

  it("cause an error that shows the variable's value if none of them exists", () => {
    use("absent.yaml");
    assert.throws(() => loadKubeConfig(), /KUBECONFIG is ".*absent\.yaml", and no such file exists/);
  });

  it("may be encoded in UTF-16, which is how PowerShell saves the output of kubectl", () => {
    writeFileSync(join(folder, "config"), `\ufeff${of("größe", "prod")}`, "utf16le");
    use("config");
    assert.equal(loadKubeConfig("größe").getCurrentCluster()?.server, "https://prod:6443");
  });

  it("may give a CA both inline and as a path, in which case the inline data is used", () => {
    write("config", of("prod").replace("ca.crt", "ca.crt, certificate-authority-data: ZQ=="));
    use("config");
    const { caFile, caData } = loadKubeConfig().getCurrentCluster() ?? {};
    assert.deepEqual([caFile, caData], [undefined, "ZQ=="]);
  });

  for (const broken of [
    "users:\n- user: { token: hidden",
    "token: hidden: x",
    "hidden",
    "users: [hidden]",
    "users: { token: hidden }",
    "users: [{ user: !hidden *hidden }]",
  ]) {
    it(`are not quoted in the error if one is invalid, because it may contain a token, for the file content ${JSON.stringify(broken)}`, () => {
      write("broken.yaml", broken);
      use("broken.yaml");
      assert.throws(
        () => loadKubeConfig(),
        (error) => /broken\.yaml" is not a kubeconfig/.test(String(error)) && !/hidden/.test(inspect(error)),
      );
    });
  }
});

describe("the kubeconfig in the home folder", () => {
  keepEnvironment("KUBECONFIG", "HOME");

  it("is looked for in HOME if KUBECONFIG is not set, and the error names its path if it is missing", () => {
    delete process.env["KUBECONFIG"];
    process.env["HOME"] = join(tempFolder("homes"), "home");
    mkdirSync(join(process.env["HOME"], ".kube"), { recursive: true });
    assert.throws(
      () => loadKubeConfig(),
      /there is no file at ".*home\/\.kube\/config"; put the kubeconfig there, or set KUBECONFIG/,
    );
  });
});
