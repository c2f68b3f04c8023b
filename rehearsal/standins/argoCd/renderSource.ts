import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { run } from "../../cluster/run.ts";
import { toolPath } from "../../tools/tools.ts";

/** The source of an Application: a folder with a Helm chart, in a Git repository on this machine. */
export interface GitSource {
  /** A file:// URL. */
  readonly repoURL: string;
  readonly path: string;
  readonly targetRevision: string;
  readonly helm?: { readonly releaseName?: string; readonly values?: string };
}

/** Returns the commit that a branch or a commit id names. */
export async function resolveRevision({ repoURL }: GitSource, revision: string): Promise<string> {
  const repository = fileURLToPath(repoURL);
  return (await run(["git", "-C", repository, "rev-parse", "--verify", `${revision}^{commit}`])).trim();
}

/**
 * Renders the chart of `source` at a commit, without its hooks.
 * @throws Error with the message of Git or Helm
 */
export async function renderSource(
  source: GitSource,
  commit: string,
  release: { readonly name: string; readonly namespace: string; readonly kubeVersion: string },
): Promise<KubeObject[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "argo-cd-stand-in-"));
  const [clone, values] = [join(folder.path, "clone"), join(folder.path, "values.yaml")];
  await run(["git", "clone", "--quiet", "--no-checkout", "--", fileURLToPath(source.repoURL), clone]);
  await run(["git", "-C", clone, "checkout", "--quiet", commit]);
  writeFileSync(values, source.helm?.values ?? "");
  const manifest = await run([
    toolPath("helm"),
    "template",
    source.helm?.releaseName ?? release.name,
    join(clone, source.path),
    `--namespace=${release.namespace}`,
    `--kube-version=${release.kubeVersion}`,
    `--values=${values}`,
    "--no-hooks",
  ]);
  // Kubernetes reads YAML 1.1, in which a file mode such as 0444 is an octal number.
  return parseAllDocuments(manifest, { version: "1.1", uniqueKeys: false }).flatMap(
    (document) => (document.toJS() as KubeObject | null) ?? [],
  );
}
