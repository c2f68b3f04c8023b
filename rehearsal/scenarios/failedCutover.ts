// Rehearses `--undo-on-failure`: a cutover fails while the server is down, and the same command rolls it back.
import { FAILPOINT } from "../../components/cluster/failpoint.ts";
import { isEntryOf, readJournal, ROLLBACK_END } from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { secretsPath } from "../../components/cluster/paths.ts";
import { SCRIPTS_SECRET } from "../../components/jobs/copyTemplate.ts";
import { sealStatus } from "../../components/openbao/openBaoStatus.ts";
import type { Claim } from "../claims/claim.ts";
import { withServer } from "../cluster/servers.ts";
import { readLoadLog } from "../load/clientLoad.ts";
import { longestOutage } from "../load/loadLog.ts";
import { verifyAcknowledged } from "../load/verifyAcknowledged.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { failureCauses } from "../pulumi/failureCause.ts";
import { lookSeconds, StageFailed, type StageRun } from "../pulumi/runStages.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import type { Rehearsal } from "./setUp.ts";

/**
 * Kills step flip before it changes anything. If a Job has copied the data, the server is stopped at that point, the
 * Raft values are applied, and no server can have started on Raft.
 */
const FAULT = { [FAILPOINT]: "flip:1:before:kill" };

const PREPARE_SECONDS = 3_600;

/** Keeps the server's pod from copying the data, because it would end the outage although the run has failed. */
async function removeCopyScripts(kube: KubeClient, signal: AbortSignal): Promise<void> {
  const secrets = secretsPath(SOURCE_NAMESPACE);
  const wait = { what: `Secret ${SCRIPTS_SECRET}`, timeoutSeconds: PREPARE_SECONDS, signal };
  try {
    await kube.waitFor(secrets, SCRIPTS_SECRET, (secret) => secret !== undefined, wait);
    await kube.remove(`${secrets}/${SCRIPTS_SECRET}`);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/**
 * Runs a cutover that fails, and checks the rollback that follows.
 * @param before the stages that have passed, up to stage backup
 * @param loadFile the log file of the client load
 * @returns the claim, and the report's row "rollback", which covers the failed cutover, too
 * @throws StageFailed if the server was not stopped, or the rollback did not finish
 */
export async function failCutover(
  { stack, kube, options, log }: Pick<Rehearsal, "stack" | "kube" | "options" | "log">,
  before: readonly StageRun[],
  loadFile: string,
): Promise<{ readonly claim: Claim; readonly rollback: StageRun }> {
  log("cutover: begins with --undo-on-failure, and is made to fail while the server is down");
  const beganMs = Date.now();
  await stack.select("cutover");
  const ended = new AbortController();
  const [runs] = await Promise.all([
    stack.stage(["--undo-on-failure"], FAULT).finally(() => ended.abort()),
    removeCopyScripts(kube, ended.signal),
  ]);
  const { code, output, seconds } = runs.at(-1)!;
  const journal = await readJournal(kube, SOURCE_NAMESPACE);
  const isCopied = journal.some(isEntryOf("carry", "done"));
  if (!isCopied || !journal.some(isEntryOf(ROLLBACK_END, "done", "found"))) {
    const what = isCopied ? "--undo-on-failure did not finish the rollback" : "the cutover failed too early";
    throw new StageFailed(
      isCopied ? "rollback" : "cutover",
      before,
      [what, ...failureCauses(output)].join("\n"),
    );
  }
  log("cutover: failed as intended, and was rolled back");
  const rollback: StageRun = {
    name: "rollback",
    startedAt: new Date(beganMs).toISOString(),
    endedAt: new Date().toISOString(),
    previewSeconds: runs[0].seconds,
    upSeconds: seconds,
    lookSeconds: lookSeconds(runs[0].output),
    summary: "a cutover that was made to fail, and its rollback",
    gate: [],
  };
  const load = readLoadLog(loadFile);
  const token = await readSourceRootToken(kube);
  const claim = await withServer(kube, options, async (bao): Promise<Claim> => {
    const { storageType } = await sealStatus(bao);
    const { checked, lost, wrong } = await verifyAcknowledged(bao, token, load);
    const outage = (longestOutage(load, beganMs).lengthMs / 1000).toFixed(1);
    return {
      claim: "--undo-on-failure returned a failed cutover to the old storage, with every acknowledged write",
      ofContent: true,
      holds: code !== 0 && storageType === options.storage && checked > 0 && lost.length + wrong.length === 0,
      seen: `exit code ${code}; ${checked} checked on storage ${storageType}, ${lost.length} lost, ${wrong.length} wrong; no write for ${outage} s`,
    };
  });
  return { claim, rollback };
}
