import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { kubeClient, loadKubeConfig } from "../../components/cluster/kubeClient.ts";
import type { KubeConfig } from "../../components/cluster/kubernetesLibrary.ts";
import { refuseForeign } from "../objects/namespaces.ts";
import { SOURCE_NAMESPACES } from "../source/install.ts";

interface Named {
  readonly name: string;
}

interface Written {
  readonly clusters: readonly Named[];
  readonly users: readonly Named[];
  readonly contexts: readonly Named[];
  readonly [field: string]: unknown;
}

/**
 * Writes a kubeconfig (mode 0600) that contains only the current context of `config`. Every process of the
 * rehearsal gets this file, because Helm and the stand-ins use the current context, which in the user's own
 * kubeconfig may be production.
 */
export function writeOneContext(config: KubeConfig, file: string): void {
  const all = JSON.parse(config.exportConfig()) as Written;
  const name = config.getCurrentContext();
  const context = config.getContextObject(name);
  const only = (list: readonly Named[], wanted: string | undefined) =>
    list.filter((one) => one.name === wanted);
  const written: Written = {
    ...all,
    "current-context": name,
    contexts: only(all.contexts, name),
    clusters: only(all.clusters, context?.cluster),
    users: only(all.users, context?.user),
  };
  writeFileSync(file, JSON.stringify(written), { mode: 0o600, flag: "wx" });
}

/**
 * Points KUBECONFIG at the user's context, and refuses the cluster if its namespaces were not created by a
 * rehearsal. This runs before anything is built or installed, so that a wrong context name causes no harm.
 */
export async function useOwnCluster(context: string, runDir: string): Promise<void> {
  const config = loadKubeConfig(context);
  const file = join(runDir, "kubeconfig");
  writeOneContext(config, file);
  process.env["KUBECONFIG"] = file;
  for (const name of SOURCE_NAMESPACES) await refuseForeign(kubeClient(config), name);
}
