import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { STOPPED } from "../../components/gate/report";
import { pulumiEnv } from "../../rehearsal/tools/tools";
import { downloadEnv } from "../quickStart";

const CHECKOUT = resolve(__dirname, "../..");

/** Nothing listens there. Without a token the Kubernetes provider asks for a name, and waits. */
const KUBECONFIG = `
apiVersion: v1
kind: Config
clusters: [{ name: nowhere, cluster: { server: "https://127.0.0.1:9" } }]
users: [{ name: nobody, user: { token: none } }]
contexts: [{ name: nowhere, context: { cluster: nowhere, user: nobody } }]
current-context: nowhere
`;

/** Bound of one command; on a busy machine npm needed 160 s for its install. */
const COMMAND_MS = 400_000;

/** The report's word on it. */
export const NOT_REACHED = /none, because the API server did not answer/;

/** A folder away from the checkout, with a Pulumi backend of its own and a kubeconfig that leads nowhere. */
export class Outside {
  readonly dir = mkdtempSync(join(tmpdir(), "outside-"));
  private readonly env: NodeJS.ProcessEnv;

  constructor() {
    mkdirSync(this.at("state"));
    writeFileSync(this.at("kubeconfig"), KUBECONFIG);
    // npm tells its scripts of the checkout; whoever types a command has none of that.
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

  /** A Git repository with what the checkout has, committed there or not yet. @returns its folder */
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
      // Whoever asks a question gets no answer, and whoever waits is ended: mocha's own bound cannot end this call.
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

  /** A preview of stack prod, which ends with the gate's report on a cluster that nobody reaches. */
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
