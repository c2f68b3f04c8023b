// The Git repository from which Argo CD installs the source server: a wrapper chart, and an app of apps.
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { stringify } from "yaml";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { MAIN, publish } from "../flux/reviewedRepository.ts";
import { gitAs } from "../source/platformCheckout.ts";
import { helmValuesText, VALUES_FILE } from "../source/platformFiles.ts";
import { CHART_AROUND, chartAround, type SourceChart } from "../source/sourceChart.ts";
import { valuesOf, type ApplyChart } from "../source/sourceServer.ts";
import { parentApplication, serverApplication } from "./applications.ts";

const git = gitAs("Platform");
const CHART_FOLDER = dirname(VALUES_FILE);
const APPLICATIONS_FOLDER = "argocd/apps";

export interface GitRepository {
  /** The bare repository that Argo CD reads. It is the checkout's remote `origin`. */
  readonly bare: string;
  readonly parent: KubeObject;
  /** The server's Application, as Git has it. */
  readonly server: KubeObject;
  /** Commits the wrapper chart's values to the main branch, unless it already has them. */
  readonly commitValues: ApplyChart;
}

/** Adds the wrapper chart and both Applications to the checkout, and publishes it. */
export async function publishForArgoCd(
  checkout: string,
  chart: SourceChart,
  runDir: string,
  namespaces?: Parameters<typeof serverApplication>[1],
): Promise<GitRepository> {
  const bare = join(runDir, "git", "platform.git");
  const folder = (path: string) => ({ repoURL: pathToFileURL(bare).href, path, targetRevision: MAIN });
  const server = serverApplication(folder(CHART_FOLDER), namespaces);
  const wrapper = join(chartAround(chart, runDir), CHART_AROUND.chart);
  cpSync(wrapper, join(checkout, CHART_FOLDER), { recursive: true });
  mkdirSync(join(checkout, APPLICATIONS_FOLDER), { recursive: true });
  writeFileSync(join(checkout, APPLICATIONS_FOLDER, "openbao.yaml"), stringify(server));
  const parent = parentApplication(folder(APPLICATIONS_FOLDER), namespaces?.namespace);
  writeFileSync(join(checkout, dirname(APPLICATIONS_FOLDER), "root.yaml"), stringify(parent));
  await commit(checkout, "Install OpenBao with Argo CD");
  await publish(checkout, bare);
  return {
    bare,
    parent,
    server,
    async commitValues(variant, more) {
      // The platform's own text has comments, which stage land has to keep.
      const text = more === undefined ? helmValuesText(variant) : stringify(valuesOf(variant, more));
      writeFileSync(join(checkout, VALUES_FILE), `openbao:\n${text.replace(/^(?=.)/gm, "  ")}`);
      await commit(checkout, "Set the Helm values of OpenBao");
      await git(checkout, "push", "--quiet", "origin", MAIN);
    },
  };
}

async function commit(checkout: string, message: string): Promise<void> {
  await git(checkout, "add", "--all");
  if ((await git(checkout, "status", "--porcelain")) !== "")
    await git(checkout, "commit", "--quiet", `--message=${message}`);
}

/** Lists the commits on all branches of a repository. */
export async function commitsIn(repository: string): Promise<string[]> {
  return (await git(repository, "rev-list", "--all")).split("\n");
}
