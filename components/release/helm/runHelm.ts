import { spawn } from "node:child_process";
import { plainRelease } from "../record/helmName.ts";
import type { ReleaseName } from "../release.ts";
import { helmText } from "../values/helmText.ts";

/** The release and the cluster on which Helm runs. */
export interface HelmTarget extends ReleaseName {
  /** The kubeconfig context. @default the current context */
  readonly context?: string;
}

/** Helm failed or could not be started. The message contains the end of Helm's standard error. */
export class HelmError extends Error {
  override readonly name = "HelmError";
  readonly summary: string;
  /** @param summary the message without Helm's output, which may quote a rendered secret value */
  constructor(message: string, summary: string) {
    super(message);
    this.summary = summary;
  }
}

/**
 * How many characters are kept from the end of Helm's standard error. The limit is small because Helm may
 * quote rendered lines.
 */
const KEPT_ERROR = 400;
/** How long to wait for remaining output after Helm has exited. */
const PIPES_MS = 1_000;

/**
 * Returns the arguments for `helm upgrade`. The complete values are passed on standard input with
 * --reset-values, so that the values of a revision that a killed run left behind have no effect.
 */
export function upgradeArgs(target: HelmTarget, chart: string, more: readonly string[]): readonly string[] {
  const { namespace, context } = target;
  return [
    "upgrade",
    plainRelease(target).name,
    chart,
    "--namespace",
    namespace,
    ...(context === undefined ? [] : ["--kube-context", context]),
    "--reset-values",
    "--values",
    "-",
    ...more,
  ];
}

/**
 * Returns the installed Helm version, such as v3.19.5.
 * @throws HelmError
 */
export async function helmVersion(timeoutMs: number): Promise<string> {
  return (await runHelm(["version", "--template", "{{.Version}}"], undefined, timeoutMs)).trim();
}

/**
 * Runs the Helm CLI without a shell, passes `values` on standard input, and returns its standard output.
 * @param timeoutMs the time after which Helm gets SIGTERM. Helm then marks its revision as failed.
 * @param graceMs the further time after which Helm gets SIGKILL. A credential plugin of the kubeconfig may
 * hang.
 * @param login the variables from `withHelmLogin`
 * @throws HelmError
 */
export function runHelm(
  args: readonly string[],
  values: object | undefined,
  timeoutMs: number,
  graceMs = 10_000,
  login: NodeJS.ProcessEnv = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn("helm", args, {
      stdio: ["pipe", "pipe", "pipe"],
      env: helmEnv({ ...process.env, ...login }),
    });
    const limit = setTimeout(() => child.kill("SIGTERM"), timeoutMs);
    const end = setTimeout(() => child.kill("SIGKILL"), timeoutMs + graceMs);
    const printed: Buffer[] = [];
    let error = "";
    child.stdout.on("data", (chunk: Buffer) => printed.push(chunk));
    child.stderr.on("data", (chunk: Buffer) => (error = (error + chunk.toString()).slice(-KEPT_ERROR)));
    // Ignore write errors: if Helm exits before it reads the values, its exit code explains why.
    child.stdin.on("error", () => undefined);
    child.stdin.end(values === undefined ? "" : helmText(values));
    child.once("error", (cause) => {
      clearTimeout(limit);
      clearTimeout(end);
      const why = `helm cannot be started (${cause.message}). Install Helm 3.13 or newer, and put it on your PATH`;
      reject(new HelmError(why, why));
    });
    child.once("exit", () => {
      clearTimeout(limit);
      clearTimeout(end);
      // Close the pipes. A hanging credential plugin can outlive Helm and keep Helm's standard error open
      // forever.
      setTimeout(() => {
        child.stdout.destroy();
        child.stderr.destroy();
      }, PIPES_MS).unref();
    });
    child.once("close", (code, signal) => {
      if (code === 0) resolve(Buffer.concat(printed).toString("utf8"));
      else {
        const summary = `helm ${args[0]} ended with ${signal ?? code}`;
        reject(new HelmError(`${summary}: ${error.trim()}`, summary));
      }
    });
  });
}

/**
 * Returns the environment for Helm, without the HELM_ variables that could select a different cluster,
 * namespace or storage driver than this program uses.
 */
function helmEnv(own: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = Object.entries(own).filter(
    ([name]) => !/^HELM_(KUBE|NAMESPACE|DRIVER|DEBUG|BURST|QPS|MAX_HISTORY)/.test(name),
  );
  return { ...Object.fromEntries(kept), HELM_DRIVER: "secret" };
}
