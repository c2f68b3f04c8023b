import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gitEnvironment } from "../../../components/local/gitIgnore.ts";
import { tempFolder } from "../../support/tempFolder.ts";

/** A temporary folder in which the real git command shows which files it would add. */
export class GitFolder {
  readonly path = tempFolder("git-folder");

  at(name: string): string {
    return join(this.path, name);
  }

  put(name: string, text = "text\n"): string {
    mkdirSync(dirname(this.at(name)), { recursive: true });
    writeFileSync(this.at(name), text);
    return this.at(name);
  }

  git(...args: string[]): string {
    const env = { ...gitEnvironment(), GIT_CONFIG_GLOBAL: "/dev/null" };
    const identity = ["-c", "user.name=Test", "-c", "user.email=test@example.org"];
    return execFileSync("git", [...identity, ...args], { cwd: this.path, env, encoding: "utf8" });
  }

  /** Runs `git init` and `git add -A`, and returns the files that the next commit would add or change. */
  added(): string[] {
    this.git("init", "--quiet");
    this.git("add", "-A");
    return this.git("diff", "--cached", "--name-only", "--diff-filter=d", "-z").split("\0").slice(0, -1);
  }

  commit(): void {
    this.added();
    this.git("commit", "--quiet", "--allow-empty", "-m", "all");
  }
}
