// Lets the benchmark repeat only the outage of a migration. On a large store, loading the data, the trial
// migrations and the comparison take many times as long as the outage. This file resets a migrated store to
// the moment before the server was stopped: it deletes the Raft store and rewrites the journal.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Journal, JOURNAL_NAME, readJournal } from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { leasePath } from "../../components/cluster/lease.ts";
import { removeJob } from "../../components/jobs/nodeJob.ts";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { outageSteps } from "../../components/run/plan.ts";
import type { PulumiStack } from "../pulumi/pulumiStack.ts";
import { SOURCE_NAMESPACE as NS } from "../objects/namespaces.ts";
import { toolPath } from "../tools/tools.ts";
import { returnToOldStore, readServerConfig, writeServerConfig } from "./handMove.ts";
import { resultOf } from "../../components/run/state/readState.ts";

const JOURNAL = `/api/v1/namespaces/${NS}/configmaps/${JOURNAL_NAME}`;
const OUTAGE_STEPS = ["stop", ...outageSteps(MIGRATION_METHODS.migrate).map(({ id }) => id)];
/** This step is repeated too, because it reads the storage entries into the node's page cache. */
const KEY_PROOF = "key-proof-cutover";
/**
 * The step that stops the server first repeats these steps (listing the content, and testing the migration on
 * a copy), unless the journal shows that the same run has already done them.
 */
const SKIPPED = ["inventory-cutover", "trial-cutover"];
/** Without these entries, step stop records the issuer of identity tokens again, and each run has to write it. */
const ISSUER_RECORD = "issuer-record";
const EXEC_LIMITS = { timeout: 600_000, maxBuffer: 64 * 1024 ** 2 };

interface CommandResource {
  readonly urn: string;
  readonly inputs: {
    interpreter: [string, ...string[]];
    create: string;
    environment: Record<string, string>;
  };
}

/**
 * Resets a migrated store to the moment before the server was stopped for the migration.
 * @param stack a stack that has passed stage cutover
 * @param oldConfig the server config from before the migration
 * @param checkout the checkout of the program whose steps are run. @default this checkout
 * @returns a function that runs the steps from the stop to the unseal, each with the command that Pulumi used
 * for it
 */
export async function prepareRepeat(
  kube: KubeClient,
  stack: PulumiStack,
  oldConfig: string,
  checkout = stack.workspace,
): Promise<() => Promise<void>> {
  const runStep = await stepRunner(stack, checkout);
  const raftConfig = await readServerConfig(kube);
  await removeJob(kube, NS, "openbao-raft-carry");
  await returnToOldStore(kube, oldConfig);
  await removeJournalEntries(kube, [KEY_PROOF, ISSUER_RECORD, ...OUTAGE_STEPS]);
  await runStep(KEY_PROOF);
  const journal = new Journal(kube, NS, (await readJournal(kube, NS)).at(-1)!.holder);
  for (const step of SKIPPED)
    await journal.append({ step, beat: "done", observed: (await resultOf({ journal }, step))!.observed });
  await writeServerConfig(kube, raftConfig);
  return async () => {
    for (const step of OUTAGE_STEPS) await runStep(step);
    // The steps record this process as the holder of the Lease. Remove the Lease, or Pulumi's next run would
    // wait for this process to exit.
    await kube.remove(leasePath(NS));
  };
}

async function removeJournalEntries(kube: KubeClient, steps: readonly string[]): Promise<void> {
  const { data } = await kube.get<KubeObject & { data: Record<string, string> }>(JOURNAL);
  const keys = Object.keys(data).filter((key) => steps.some((step) => key.includes(`.${step}.`)));
  await kube.mergePatch(JOURNAL, { data: Object.fromEntries(keys.map((key) => [key, null])) });
}

async function stepRunner(
  { workspace, env }: PulumiStack,
  cwd: string,
): Promise<(step: string) => Promise<void>> {
  const run = promisify(execFile);
  const { stdout } = await run(toolPath("pulumi"), ["stack", "export", "--stack", "dev"], {
    cwd: workspace,
    env,
    ...EXEC_LIMITS,
  });
  const { resources } = (JSON.parse(stdout) as { deployment: { resources: CommandResource[] } }).deployment;
  return async (step) => {
    const { inputs } = resources.find(({ urn }) => urn.endsWith(`:Command::cutover-${step}`))!;
    const [file, ...args] = inputs.interpreter;
    await run(file, [...args, inputs.create], {
      cwd,
      env: { ...env, ...inputs.environment },
      ...EXEC_LIMITS,
    });
  };
}
