import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { OUR_LABELS } from "../../cluster/fieldOwners.ts";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { collectionPath } from "../../cluster/paths.ts";
import { withLiveAccess, located } from "../../gate/read/liveAccess.ts";
import { readOpenTasks } from "../../gate/status/openTasks.ts";
import { targetLine } from "../../gate/status/statusText.ts";
import { cacheSetting } from "../../openbao/config/cacheSetting.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { stackConfig, stackName } from "../stackFile.ts";
import { readStackStatus } from "../statusCommand.ts";
import { parseArguments, print, type Command } from "../terminal.ts";
import { renderHtml, renderMarkdown } from "./document.ts";
import { buildMigrationReport, type Leftover } from "./migrationReport.ts";
import { JOURNAL_NAME } from "../../cluster/journal.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";

const USAGE = `npm run report -- STACK [--out FOLDER]
  (with the installed package: npx openbao-raft-migration report STACK)
  Writes a report of the migration, report-STACK.html and report-STACK.md,
  from the journal in the cluster.
  --out FOLDER  where to write the two files; default: this folder
Exit code: 0 written, 1 failed`;

const OPTIONS = { out: { type: "string" } } as const;

export const reportCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const { values, positionals } = parseArguments(args, OPTIONS, USAGE);
    print(await writeReport(process.cwd(), stackName(positionals, USAGE), values.out ?? process.cwd()));
    return 0;
  },
};

/**
 * Reads the cluster, and writes the report as HTML and Markdown into the folder `out`.
 * @returns a sentence for the user that names the two files
 * @throws Error if the cluster has no journal, or cannot be read
 */
export async function writeReport(folder: string, stack: string, out: string): Promise<string> {
  const config = stackConfig(folder, stack);
  const report = await withLiveAccess(config, async (access) => {
    const status = await readStackStatus(config, access, stack);
    const { kube } = access;
    if (kube === undefined || status.stages.length === 0)
      throw new Error(
        `No report was written: the journal of ${targetLine(status)} cannot be read. ${status.clients.why ?? ""}`,
      );
    const target = await located(config, { kube });
    const { run, other } = await readReleaseJournal(kube, target);
    const history = run?.entries ?? [];
    if (history.length === 0)
      throw new Error(`No report was written: no stage has run on ${targetLine(status)}.`);
    return buildMigrationReport({
      status,
      config,
      history,
      tasks: await readOpenTasks(target, access),
      cache: await serverConfig({ kube, input: target }).then(cacheSetting, () => "not-set" as const),
      leftovers: other === undefined ? await readLeftovers(kube, config.namespace) : SHARED_LEFTOVERS,
    });
  });
  mkdirSync(out, { recursive: true });
  const base = join(out, `report-${stack.split("/").at(-1)}`);
  writeFileSync(`${base}.html`, renderHtml(report));
  writeFileSync(`${base}.md`, renderMarkdown(report));
  const shown = relative(process.cwd(), base);
  return `The report is in ${shown}.html and ${shown}.md.`;
}

/** Once another release's migration has begun, all other kept objects are its own. */
const SHARED_LEFTOVERS: Leftover[] = [{ kind: "ConfigMap", count: 1, names: [JOURNAL_NAME] }];

const KINDS = {
  Job: "batch/v1",
  ConfigMap: "v1",
  Secret: "v1",
  Lease: "coordination.k8s.io/v1",
  NetworkPolicy: "networking.k8s.io/v1",
};

/**
 * Lists the objects that the program has left in the namespace. Secrets are selected by the program's labels,
 * so that no other Secret is read. All other kinds are selected by the prefix of their name.
 */
function readLeftovers(kube: KubeReader, namespace: string): Promise<Leftover[]> {
  const labelSelector = Object.entries(OUR_LABELS)
    .map((pair) => pair.join("="))
    .join(",");
  return Promise.all(
    Object.entries(KINDS).map(async ([kind, apiVersion]): Promise<Leftover> => {
      const path = collectionPath({ apiVersion, kind }, namespace);
      const isSecret = kind === "Secret";
      const objects = await kube
        .list<KubeObject>(path, isSecret ? { labelSelector } : {})
        .catch(() => undefined);
      if (objects === undefined || isSecret) return { kind, count: objects?.length };
      const names = objects.map(nameOf).filter((name) => name.startsWith("openbao-raft"));
      return { kind, count: names.length, names };
    }),
  );
}
