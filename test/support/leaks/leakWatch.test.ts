import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { dirname, join } from "node:path";
import { deflateSync, gzipSync } from "node:zlib";
import { auditLogPath } from "../../../rehearsal/cluster/layout.ts";
import { pkiFile } from "../../../rehearsal/cluster/pki.ts";
import { pulumiHome } from "../../../rehearsal/tools/tools.ts";
import { loudEnv, watchLeaks } from "./leakWatch.ts";
import { FakeKube } from "../fakes/fakeKube.ts";
import { tempFolder } from "../tempFolder.ts";
import { listen } from "../cleanUp.ts";
import { needs } from "../needs.ts";

const KEYS = {
  unseal: "unseal-key-4d1f",
  root: "root-token-88ac",
  oldUnseal: "old-unseal-key-51b7",
  oldRoot: "old-root-token-09ee",
  tls: "PRIVATE KEY of the server",
  client: "client-token-77d0",
  administrator: "PRIVATE KEY of the administrator",
  runner: "PRIVATE KEY of the runner",
  value: "canary-kv1-23ab",
};
/** The programs that every run on a cluster starts. */
const PROGRAMS = ["pulumi up", "launch.mjs", "bao server"];

needs("Linux").describe("the leak scan that every cluster test ends with", () => {
  let dir: string;
  let kube: FakeKube;
  let server: Server;
  let jobLog: string;
  let child: ChildProcess;
  const cache = process.env["XDG_CACHE_HOME"];

  beforeEach(async () => {
    dir = tempFolder("leak-watch");
    process.env["XDG_CACHE_HOME"] = dir;
    write(pkiFile("rehearsal-runner.key"), KEYS.runner);
    write(join(runDir(), "pulumi.log"), "nothing");
    jobLog = "nothing\n";
    kube = new FakeKube();
    secret("openbao", "openbao-unseal", { "unseal-key": KEYS.unseal, "root-token": KEYS.root });
    kube.put("/api/v1/namespaces/openbao/pods/carry-x", {
      metadata: { name: "carry-x", labels: { "job-name": "carry" } },
      status: { phase: "Succeeded" },
    });
    // The second answer says that the pod is gone, which ends the reading of its log.
    let asked = 0;
    server = createServer((_, response) => void response.writeHead(asked++ === 0 ? 200 : 404).end(jobLog));
    const port = await listen(server);
    kube.config.loadFromOptions({
      clusters: [{ name: "c", server: `http://127.0.0.1:${port}`, skipTLSVerify: true }],
      users: [{ name: "u", keyData: Buffer.from(KEYS.administrator).toString("base64") }],
      contexts: [{ name: "x", cluster: "c", user: "u" }],
      currentContext: "x",
    });
  });
  afterEach(() => {
    if (cache === undefined) delete process.env["XDG_CACHE_HOME"];
    else process.env["XDG_CACHE_HOME"] = cache;
  });

  const runDir = () => join(dir, "run");
  const watched = () => join(dir, "watched");

  function write(path: string, text: string | Buffer): string {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  function secret(namespace: string, name: string, values: Readonly<Record<string, string>>): void {
    const data = Object.fromEntries(
      Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString("base64")]),
    );
    kube.put(`/api/v1/namespaces/${namespace}/secrets/${name}`, { metadata: { name }, data });
  }

  /** Watches a run with one process, and returns the scan's findings. */
  async function run(during: () => void, args: readonly string[] = PROGRAMS, env: NodeJS.ProcessEnv = {}) {
    const { PULUMI_DEBUG_GRPC: messages = "", TMPDIR: tmp = "" } = loudEnv(watched());
    child = spawn("sh", ["-c", "echo; read never", ...args], {
      stdio: ["pipe", "pipe", "inherit"],
      env: { ...process.env, ...env },
    });
    // A process shows no arguments right after its exec. Only this child is watched, because other tests may
    // have left processes.
    await once(child.stdout!, "data");
    const watch = await watchLeaks(kube, watched(), child.pid);
    write(messages, "{}");
    write(join(tmp, "pulumi.host.root.log.INFO.1"), "{}");
    during();
    const found = await watch.stop(runDir());
    child.stdin?.end();
    await once(child, "exit");
    return found;
  }

  it("finds each kind of secret, and a secret in each kind of place", async () => {
    const files: string[] = [];
    const plant = (path: string, text: string | Buffer) => files.push(write(path, text));
    secret("openbao", "openbao-unseal-before-reseed", {
      "unseal-key": KEYS.oldUnseal,
      "root-token": KEYS.oldRoot,
    });
    secret("openbao", "openbao-tls", { "tls.key": KEYS.tls });
    secret("openbao-client", "openbao-client-token", { token: KEYS.client });
    jobLog = `opened with ${KEYS.unseal}\n`;
    const found = await run(
      () => {
        plant(join(runDir(), "state/.pulumi/stacks/dev.json"), KEYS.value);
        plant(join(runDir(), "state/.pulumi/history/dev.json"), KEYS.root);
        plant(join(runDir(), "state/.pulumi/stacks/dev.json.bak"), "key=/openbao/unseal/unseal-key");
        plant(join(runDir(), "platform/.git/objects/ab/cd"), deflateSync(KEYS.oldUnseal));
        plant(join(runDir(), "report.json"), KEYS.oldRoot);
        plant(join(watched(), "tmp/pulumi-resource-kubernetes.log.INFO.2"), KEYS.tls);
        plant(join(watched(), "tmp/messages.json"), KEYS.client);
        plant(join(watched(), "tmp/kubeconfig"), KEYS.administrator);
        plant(join(pulumiHome(), "logs/up.log"), gzipSync(KEYS.runner));
        plant(auditLogPath(), KEYS.value);
        for (const kind of ["pods", "events", "configmaps", "jobs"])
          kube.put(`/${kind === "jobs" ? "apis/batch/v1" : "api/v1"}/namespaces/openbao/${kind}/planted`, {
            metadata: { name: "planted", annotations: { text: KEYS.value } },
          });
        kube.put("/api/v1/namespaces/openbao-client/pods/client", {
          metadata: { name: "client", annotations: { text: KEYS.client } },
        });
      },
      [...PROGRAMS, KEYS.unseal],
      { TOKEN: KEYS.root },
    );
    files.push(join(watched(), "jobs/carry-x.log"));
    const places = [
      ...files,
      `arguments of sh (process ${child.pid})`,
      `TOKEN in the environment of sh (process ${child.pid})`,
      "pods/planted",
      "events/planted",
      "configmaps/planted",
      "jobs/planted",
      "pods/client",
    ];
    assert.deepEqual(found.sort(), places.map((place) => `a secret leaked into ${place}`).sort());
  });

  it("finds nothing in a clean run, and then removes its copies of the logs", async () => {
    assert.deepEqual(await run(() => write(join(watched(), "tmp/harmless"), "no secret")), []);
    assert.equal(existsSync(watched()), false);
  });

  it("ignores a secret in Pulumi's log of an earlier run", async () => {
    utimesSync(write(join(pulumiHome(), "logs/earlier.log"), KEYS.value), 1, 1);
    assert.deepEqual(await run(() => undefined), []);
  });

  for (const [host, leaks] of [
    ["openbao-0", 0],
    ["openbao-raft-trial-x7k2p", 0],
    ["openbao-raft-carry-x7k2p", 1],
    ["a-runner", 1],
  ] as const)
    it(`${leaks === 0 ? "accepts" : "reports as a leak"} the token of a transit seal in the environment of a process on ${host}`, async () => {
      secret("openbao", "openbao-seal", { "seal-token": KEYS.client });
      const env = { VAULT_TRANSIT_SEAL_TOKEN: KEYS.client, HOSTNAME: host };
      const found = await run(() => undefined, PROGRAMS, env);
      assert.equal(found.length, leaks, found.join("; "));
    });

  it("reports each kind of process or log of which it saw nothing, because such a scan proves nothing", async () => {
    kube.drop("/api/v1/namespaces/openbao/pods/carry-x");
    const found = await run(() => rmSync(join(watched(), "tmp"), { recursive: true }), ["bao server"]);
    assert.deepEqual(found, [
      'no process "pulumi up" was seen',
      'no process "launch.mjs" was seen',
      "no log of a Job was copied",
      "pulumi wrote no log",
      "pulumi wrote no messages",
    ]);
  });

  it("refuses to start if the source server's Secrets contain no key to search for", async () => {
    secret("openbao", "openbao-unseal", { "unseal-key": "REPLACE_AFTER_INIT", "root-token": "" });
    await assert.rejects(
      run(() => undefined),
      /the source server's Secrets contain no key/,
    );
    child.stdin?.end();
  });
});
