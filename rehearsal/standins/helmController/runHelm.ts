import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import {
  actionTimeoutMs,
  releaseName,
  releaseNamespace,
  type ActionSpec,
  type HelmRelease,
} from "./helmRelease.ts";

const keptErrorBytes = 16_384;
// Helm stops by itself when its own timeout expires. This extra time lets it clean up before it is
// terminated.
const graceMs = 60_000;

export interface HelmResult {
  ok: boolean;
  /** Helm's own error text, without its "Error: ... FAILED:" prefix; empty when ok. */
  error: string;
}

/**
 * Returns the command-line arguments for one Helm action. The values may contain secrets, so they are passed
 * on standard input (`--values -`).
 */
export function helmArguments(
  action: "install" | "upgrade" | "rollback" | "uninstall",
  release: HelmRelease,
  chartDir: string,
  rollbackTo?: number,
): string[] {
  const { spec } = release;
  const own: ActionSpec = spec[action] ?? {};
  const flag = (on: boolean | undefined, ...flags: string[]) => (on ? flags : []);
  const name = releaseName(release);
  const shared = [
    ...flag(!own.disableWait, "--wait"),
    ...flag(own.disableHooks, "--no-hooks"),
    "--timeout",
    `${Math.ceil(actionTimeoutMs(spec, own) / 1000)}s`,
    "--namespace",
    releaseNamespace(release),
  ];
  const waitForJobs = flag(
    action !== "uninstall" && !own.disableWait && !own.disableWaitForJobs,
    "--wait-for-jobs",
  );
  const historyMax = ["--history-max", String(spec.maxHistory ?? 5)];
  const fromChart = [
    ...flag(!own.disableTakeOwnership, "--take-ownership"),
    ...flag(own.disableSchemaValidation, "--skip-schema-validation"),
    ...flag(own.disableOpenAPIValidation, "--disable-openapi-validation"),
    ...flag(own.crds === "Skip", "--skip-crds"),
    "--values",
    "-",
  ];
  const installOrUpgrade = [action, name, chartDir, ...shared, ...waitForJobs, ...fromChart];
  switch (action) {
    case "install":
      // An uninstalled release that kept its history is replaced, as Flux does.
      return [...installOrUpgrade, "--replace", ...flag(own.createNamespace, "--create-namespace")];
    case "upgrade":
      return [
        ...installOrUpgrade,
        ...historyMax,
        own.preserveValues ? "--reuse-values" : "--reset-values",
        ...flag(own.cleanupOnFail, "--cleanup-on-fail"),
        ...flag(own.force, "--force"),
      ];
    case "rollback":
      return [
        action,
        name,
        String(rollbackTo),
        ...shared,
        ...waitForJobs,
        ...historyMax,
        ...flag(own.cleanupOnFail, "--cleanup-on-fail"),
        ...flag(own.force, "--force"),
      ];
    case "uninstall":
      return [
        action,
        name,
        ...shared,
        "--ignore-not-found",
        "--cascade",
        own.deletionPropagation ?? "background",
        ...flag(own.keepHistory, "--keep-history"),
      ];
  }
}

/**
 * Adapts Helm 3 arguments so that Helm 4 behaves the same. By default, Helm 4 uses server-side apply and a
 * different wait strategy.
 */
export function forHelm4(argv: readonly string[]): string[] {
  const renamed: Readonly<Record<string, string>> = {
    "--wait": "--wait=legacy",
    "--force": "--force-replace",
  };
  const words = argv.map((word) => (word.startsWith("--") && renamed[word]) || word);
  return argv[0] === "uninstall" ? words : [...words, "--server-side=false"];
}

/** Runs the real Helm as a child process, and tracks the running processes so that they can be stopped. */
export class Helm {
  private readonly running = new Set<ChildProcess>();
  private readonly isHelm3: boolean;
  private readonly binary: string;
  private readonly kubeconfig: string;
  private readonly home: string;

  constructor(binary: string, kubeconfig: string, home: string) {
    this.binary = binary;
    this.kubeconfig = kubeconfig;
    this.home = home;
    const version = execFileSync(binary, ["version", "--short"], { encoding: "utf8", timeout: 20_000 });
    this.isHelm3 = version.startsWith("v3.");
  }

  /**
   * Runs Helm. `timeoutMs` is the timeout given to Helm itself. If Helm is still running a minute after that,
   * it is sent SIGTERM.
   */
  run(argv: string[], stdin: string, timeoutMs: number): Promise<HelmResult> {
    return new Promise((resolve) => {
      const child = spawn(this.binary, this.isHelm3 ? argv : forHelm4(argv), {
        stdio: ["pipe", "ignore", "pipe"],
        env: {
          PATH: process.env["PATH"],
          KUBECONFIG: this.kubeconfig,
          HELM_CACHE_HOME: this.home,
          HELM_CONFIG_HOME: this.home,
          HELM_DATA_HOME: this.home,
        },
      });
      this.running.add(child);
      let error = "";
      const limit = setTimeout(() => child.kill("SIGTERM"), timeoutMs + graceMs);
      const finish = (result: HelmResult) => {
        clearTimeout(limit);
        this.running.delete(child);
        resolve(result);
      };
      child.stderr.on("data", (chunk: Buffer) => (error = (error + chunk.toString()).slice(-keptErrorBytes)));
      // Ignore write errors. Helm may exit before it reads the values, and its exit code reports the failure.
      child.stdin.on("error", () => undefined);
      child.stdin.end(stdin);
      child.once("error", (cause) =>
        finish({ ok: false, error: `cannot run Helm at ${this.binary}: ${cause.message}` }),
      );
      child.once("close", (code, signal) =>
        finish(
          code === 0
            ? { ok: true, error: "" }
            : { ok: false, error: helmError(error) || `ended by ${signal ?? code}` },
        ),
      );
    });
  }

  /** Sends SIGTERM to every running Helm process. Helm then marks its revision as failed and exits. */
  interrupt(): void {
    for (const child of this.running) child.kill("SIGTERM");
  }
}

/**
 * Extracts the error message from Helm's standard error, without the preceding warnings and the "Error:"
 * prefix.
 */
export function helmError(stderr: string): string {
  const lines = stderr.split("\n").filter((line) => !/^(WARNING|W\d{4} |I\d{4} |level=)/.test(line));
  const start = lines.findIndex((line) => line.startsWith("Error: "));
  return lines
    .slice(Math.max(start, 0))
    .join("\n")
    .replace(/^Error: (INSTALLATION FAILED: |UPGRADE FAILED: )?/, "")
    .trim();
}
