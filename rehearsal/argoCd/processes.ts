// The first process in the namespaces in which the real Argo CD runs. It starts Redis, the repo server and the
// application controller, and exits when one of them or the rehearsal exits. The kernel then kills every other
// process of the PID namespace, so nothing outlives even a rehearsal that was killed.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { openSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { waitFor } from "../cluster/waitFor.ts";

/** The argument of this program, as JSON. */
export interface ProcessSettings {
  readonly argocd: string;
  readonly redis: string;
  /** The namespace of Argo CD's settings and Applications. */
  readonly namespace: string;
  /** The address in the kubeconfig. */
  readonly apiServer: { readonly host: string; readonly port: number };
  readonly logFolder: string;
}

/** A private file system in memory. Argo CD writes its clones and copies of the kubeconfig there. */
const SCRATCH = "/dev/shm";
/** The default ports. They are always free, because the network namespace is new. */
const PORTS = { redis: 6379, "repo-server": 8081, "application-controller": 8082 } as const;
const LISTEN_SECONDS = 90;

const settings = JSON.parse(process.argv[2] ?? "") as ProcessSettings;

async function main(): Promise<void> {
  const { argocd, redis, namespace, apiServer } = settings;
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", SCRATCH]);
  execFileSync("ip", ["link", "set", "lo", "up"]);
  execFileSync("ip", ["address", "replace", `${apiServer.host}/32`, "dev", "lo"]);
  // Each connection to the API server is handed to the rehearsal, which can reach the real address.
  const relay = createServer({ pauseOnConnect: true }, (socket) => process.send?.("connection", socket));
  await once(relay.listen(apiServer), "listening");
  const cache = `--redis=127.0.0.1:${PORTS.redis}`;
  await start("redis", redis, ["--bind", "127.0.0.1", "--save", ""]);
  await start("repo-server", argocd, [cache, "--disable-tls"]);
  await start("application-controller", argocd, [
    cache,
    `--repo-server=127.0.0.1:${PORTS["repo-server"]}`,
    "--repo-server-plaintext",
    `--namespace=${namespace}`,
  ]);
  process.send?.("ready");
}

async function start(name: keyof typeof PORTS, program: string, args: readonly string[]): Promise<void> {
  const logFile = join(settings.logFolder, `${name}.log`);
  const log = openSync(logFile, "a", 0o600);
  const env = {
    ...process.env,
    HOME: SCRATCH,
    TMPDIR: SCRATCH,
    ARGOCD_BINARY_NAME: `argocd-${name}`,
    // With this, the destination https://kubernetes.default.svc means the cluster of the kubeconfig.
    ARGOCD_FAKE_IN_CLUSTER: "true",
    ARGOCD_ASK_PASS_SOCK: join(SCRATCH, "ask-pass.sock"),
    ARGOCD_GPG_ENABLED: "false",
  };
  const child = spawn(program, args, { cwd: SCRATCH, env, stdio: ["ignore", log, log] });
  child.on("exit", () => fail(`its ${name} has exited; see ${logFile}`));
  await waitFor(`its ${name} to listen (see ${logFile})`, LISTEN_SECONDS, async () => {
    const socket = connect(PORTS[name], "127.0.0.1");
    await once(socket, "connect");
    return socket.destroy();
  });
}

function fail(why: string): never {
  console.error(why);
  process.exit(1);
}

process.on("disconnect", () => process.exit());
main().catch((error: unknown) => fail((error as Error).message));
