// Creates Git repositories for the benchmark and the tests of the search for other readers.
import { execFileSync } from "node:child_process";
import { isolatedGitEnv } from "../tools/isolatedGit.ts";

/** A text, a symbolic link, or a list of YAML documents. */
export type Content = string | { readonly link: string } | readonly unknown[];

/** Creates a repository in `folder`, whose branch `main` has the files. Its working tree stays empty. */
export function commitFiles(folder: string, files: Readonly<Record<string, Content>>): void {
  const entries = Object.entries(files).map(([path, content]) => {
    const isLink = typeof content !== "string" && "link" in content;
    const text =
      typeof content === "string"
        ? content
        : "link" in content
          ? content.link
          : content.map((document) => JSON.stringify(document)).join("\n---\n");
    return `M ${isLink ? 120000 : 100644} inline ${path}\ndata ${Buffer.byteLength(text)}\n${text}\n`;
  });
  const input = `commit refs/heads/main\ncommitter Team <team@example.test> 0 +0000\ndata 0\n${entries.join("")}`;
  const env = isolatedGitEnv();
  execFileSync("git", ["init", "--quiet", "--template=", "--initial-branch=main", folder], { env });
  execFileSync("git", ["-C", folder, "fast-import", "--quiet"], { env, input });
}
