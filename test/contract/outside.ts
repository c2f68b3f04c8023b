import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { STOPPED } from "../../components/gate/report.ts";
import { pulumiEnv } from "../../rehearsal/tools/tools.ts";
import { downloadEnv } from "../quickStart.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");

/**
 * Nothing listens at this address. The token is needed, because the Kubernetes provider would otherwise
 * prompt for a user name and wait.
 */
const KUBECONFIG = `
apiVersion: v1
kind: Config
clusters: [{ name: nowhere, cluster: { server: "https://127.0.0.1:9" } }]
users: [{ name: nobody, user: { token: none } }]
contexts: [{ name: nowhere, context: { cluster: nowhere, user: nobody } }]
current-context: nowhere
`;

/** The time limit of one command. On a busy machine, npm install took 160 s. */
const COMMAND_MS = 400_000;

/** What the gate's report says about a cluster that cannot be reached. */
export const NOT_REACHED = /none, because the API server did not answer/;

/** A folder outside the checkout, with its own Pulumi backend and a kubeconfig for an unreachable cluster. */
export class Outside {
  readonly dir = mkdtempSync(join(tmpdir(), "outside-"));
  private readonly env: NodeJS.ProcessEnv;

  constructor() {
    mkdirSync(this.at("state"));
    writeFileSync(this.at("kubeconfig"), KUBECONFIG);
    // npm passes the checkout's details to its scripts in npm_* variables. A user's shell has none of them.
    const typed = Object.entries(process.env).filter(([name]) => !name.toLowerCase().startsWith("npm_"));
    this.env = {
      ...Object.fromEntries(typed),
      ...pulumiEnv(),
      PULUMI_BACKEND_URL: `file://${this.at("state")}`,
      PULUMI_CONFIG_PASSPHRASE: "contract",
      KUBECONFIG: this.at("kubeconfig"),
      NODE_OPTIONS: "",
      npm_config_prefer_offline: "true",
      npm_config_audit: "false",
    };
  }

  at(...path: string[]): string {
    return join(this.dir, ...path);
  }

  /**
   * Creates a Git repository with the checkout's files, including uncommitted ones, and returns its folder.
   */
  repository(): string {
    const listed = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    const files = execFileSync("git", listed, { cwd: CHECKOUT, encoding: "utf8" }).split("\0");
    const repository = this.at("repository");
    for (const file of files.filter((name) => name !== "" && existsSync(join(CHECKOUT, name))))
      cpSync(join(CHECKOUT, file), join(repository, file));
    const as = ["-c", "user.name=contract", "-c", "user.email=contract@localhost"];
    for (const args of [["init"], ["add", "--all"], [...as, "commit", "--message=all"]])
      this.must(repository, "git", ...args);
    return repository;
  }

  run(folder: string, file: string, ...args: string[]): { code: number | null; text: string } {
    const { status, stdout, stderr } = spawnSync(file, args, {
      cwd: folder,
      env: { ...this.env, ...(file === "npm" && downloadEnv()) },
      encoding: "utf8",
      // A prompt gets no input, and a command that hangs is ended. Mocha's own timeout cannot interrupt this
      // synchronous call.
      stdio: ["ignore", "pipe", "pipe"],
      timeout: COMMAND_MS,
    });
    return { code: status, text: stdout + stderr };
  }

  must(folder: string, file: string, ...args: string[]): string {
    const { code, text } = this.run(folder, file, ...args);
    assert.equal(code, 0, `${file} ${args.join(" ")}:\n${text}`);
    return text;
  }

  /** Asserts that a preview of stack prod stops with the gate's report about the unreachable cluster. */
  previewStops(project: string): void {
    this.must(project, "pulumi", "stack", "init", "prod", "--non-interactive");
    const { code, text } = this.run(project, "pulumi", "preview", "--non-interactive", "--color=never");
    assert.notEqual(code, 0);
    assert.match(text, NOT_REACHED);
    assert.ok(text.includes(STOPPED), text);
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}
