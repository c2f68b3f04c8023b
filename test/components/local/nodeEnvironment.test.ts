import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { configOf } from "../../support/fakes/apiServer.ts";
import { TestCertificates } from "../../support/fixtures/testCertificates.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { listen } from "../../support/cleanUp.ts";
import { needs } from "../../support/needs.ts";

describe("the guard against unsafe settings in Node's environment", () => {
  const guarded = (env: NodeJS.ProcessEnv, then = "") =>
    spawnSync(
      process.execPath,
      ["-e", 'require("./components/local/nodeEnvironment.ts").guardEnvironment();' + then],
      { cwd: PROJECT_ROOT, env: { ...process.env, ...env }, encoding: "utf8" },
    );

  for (const sections of ["http", "https", "timer,NET", "*"]) {
    it(`stops the program if NODE_DEBUG=${sections} would print requests with their tokens`, () => {
      const { status, stderr } = guarded({ NODE_DEBUG: sections });
      assert.notEqual(status, 0);
      assert.ok(stderr.includes(`NODE_DEBUG is "${sections}": Node would print each request with its token`));
    });
  }

  it("allows a NODE_DEBUG that prints no requests", () => {
    assert.equal(guarded({ NODE_DEBUG: "timer" }).status, 0);
  });

  it("stops the program if NODE_OPTIONS would write a heap snapshot, which would contain the keys", () => {
    const { status, stderr } = guarded({ NODE_OPTIONS: "--heapsnapshot-near-heap-limit=1" });
    assert.notEqual(status, 0);
    assert.match(
      stderr,
      /it would write its memory, including the keys, into a file. Remove that option from NODE_OPTIONS/,
    );
  });

  needs("Linux", "prlimit").it(
    "disables core dumps, also those for a crash handler, because the process may hold keys",
    () => {
      const { stdout } = guarded({}, 'process.stdout.write(fs.readFileSync("/proc/self/limits"))');
      assert.match(stdout, /Max core file size +1 /);
    },
  );

  it("still verifies the API server's certificate with NODE_TLS_REJECT_UNAUTHORIZED=0", async () => {
    const folder = tempFolder("kubeconfig");
    const certificates = new TestCertificates();
    const server = createServer(certificates.signed("api", "IP:127.0.0.1"), (_request, response) =>
      response.end("{}"),
    );
    await listen(server);
    const before = process.env["KUBECONFIG"];
    try {
      const config = configOf(server);
      const clusters = config.clusters.map((one) => ({
        ...one,
        server: one.server.replace("http:", "https:"),
        skipTLSVerify: false,
      }));
      const file = join(folder, "config");
      writeFileSync(file, Object.assign(config, { clusters }).exportConfig());
      Object.assign(process.env, { KUBECONFIG: file, NODE_TLS_REJECT_UNAUTHORIZED: "0" });
      const kube = kubeClient(loadKubeConfig());
      await assert.rejects(kube.create("/api/v1/x", {}), /no answer from the API server \(.*certificate/);
      kube.close();
    } finally {
      delete process.env["NODE_TLS_REJECT_UNAUTHORIZED"];
      if (before === undefined) delete process.env["KUBECONFIG"];
      else process.env["KUBECONFIG"] = before;
    }
  });
});

describe("the error for an invalid kubeconfig", () => {
  const USER = "users:\n- name: a\n  user:\n";
  const texts: Record<string, [text: string, says: RegExp]> = {
    "a badly indented line after the token": [
      `${USER}    token: canary\n   bad: x\n`,
      /is not a kubeconfig \(line \d\)/,
    ],
    "a token that YAML reads as an alias": [`${USER}    token: *canary\n`, /is not a kubeconfig/],
    "a user without a name": ["users:\n- user: {token: canary}\n", /users\[0\]\.name is missing$/],
  };
  for (const [what, [text, says]] of Object.entries(texts))
    it(`does not quote the token if the file has ${what}`, () => {
      const folder = tempFolder("kubeconfig");
      const before = process.env["KUBECONFIG"];
      try {
        process.env["KUBECONFIG"] = join(folder, "config");
        writeFileSync(process.env["KUBECONFIG"], text);
        assert.throws(
          () => loadKubeConfig(),
          ({ message }: Error) => {
            assert.match(message, says);
            assert.doesNotMatch(message, /canary/);
            return message.startsWith("the kubeconfig cannot be used: ");
          },
        );
      } finally {
        if (before === undefined) delete process.env["KUBECONFIG"];
        else process.env["KUBECONFIG"] = before;
      }
    });
});
