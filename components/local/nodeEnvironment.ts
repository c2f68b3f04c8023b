import { spawnSync } from "node:child_process";
import { debuglog } from "node:util";

/**
 * The NODE_DEBUG sections that print the headers or bytes of a request, and therefore tokens (tested with
 * Node 26).
 */
const LEAKING_DEBUG_SECTIONS = ["http", "https", "net", "stream"];

/**
 * Protects the tokens and keys in this process from its environment. Call it before the first request.
 * Variables that a CI system sets for other programs could make Node print tokens, accept any certificate, or
 * write its memory, including the keys, to disk.
 * @throws Error if Node is configured to print requests or to write heap snapshots, because a running process
 * cannot turn that off
 */
export function guardEnvironment(
  env: NodeJS.ProcessEnv = process.env,
  printed = enabledDebugSections(),
): void {
  // This variable can make Node accept any certificate. A cluster that needs that can set
  // insecure-skip-tls-verify in its kubeconfig.
  delete env["NODE_TLS_REJECT_UNAUTHORIZED"];
  // Disable core dumps. The limit is 1 and not 0, because with 0 the kernel still pipes a dump to a crash
  // handler. On systems without prlimit (macOS, Alpine), the limit stays unchanged.
  spawnSync("prlimit", ["--core=1:", "--pid", String(process.pid)], { timeout: 2_000 });
  if ([env["NODE_OPTIONS"] ?? "", ...process.execArgv].some((option) => option.includes("--heapsnapshot-"))) {
    throw new Error(
      "Node is started with --heapsnapshot-...: it would write its memory, including the keys, into a file. Remove that option from NODE_OPTIONS",
    );
  }
  if (printed.length === 0) return;
  throw new Error(
    `NODE_DEBUG is "${env["NODE_DEBUG"]}": Node would print each request with its token. Unset it`,
  );
}

/**
 * Returns a warning for the preflight gate to print if PULUMI_DEBUG_GRPC is set, because Pulumi then writes
 * the stack's secrets to a file. It is only a warning, because that file contains no OpenBao secrets. The
 * rehearsal reads the file to prove that.
 */
export function grpcDebugWarning(env: NodeJS.ProcessEnv = process.env): string | undefined {
  const file = env["PULUMI_DEBUG_GRPC"];
  if (!file) return undefined;
  return `PULUMI_DEBUG_GRPC is set: Pulumi writes every input and output, secret ones in plain text, into "${file}". Unset it, or remove that file after the run`;
}

function enabledDebugSections(): string[] {
  return LEAKING_DEBUG_SECTIONS.filter((section) => debuglog(section).enabled);
}
