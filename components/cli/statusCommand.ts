import { isDeadLocalProcess, runIdentity } from "../cluster/lease.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { clientServices, isUnprotected } from "../gate/availability/clientServices.ts";
import { protectClients } from "../gate/availability/protectClients.ts";
import type { ClusterAccess } from "../gate/read/clusterState.ts";
import { contextOf, withLiveAccess } from "../gate/read/liveAccess.ts";
import { readStatusFacts, statusTimeoutMs } from "../gate/read/readStatusFacts.ts";
import { statusJson, statusOf, withUpgrade, type Status } from "../gate/status/status.ts";
import { statusLines } from "../gate/status/statusText.ts";
import { rehearsalAdvice } from "./rehearsalAdvice.ts";
import { stackConfig, stackName } from "./stackFile.ts";
import { paintFor, parseArguments, print, type Command } from "./terminal.ts";
import { readUpgradeTask } from "../gate/status/upgradeTask.ts";
import { hasLanded, migrationIn } from "../gate/derived/progress.ts";
import { UnprovenTarget } from "../access/provenTarget.ts";
import { docsPath, own } from "../config/commands.ts";
import { remedyOf } from "../config/remedy.ts";
import { observe } from "../gate/read/observed.ts";
import { expectationOf, proveStackTarget } from "./stackTarget.ts";

const STATUS_EXIT = { served: 0, unknown: 1, notServed: 12 } as const;

const USAGE = `npm run status -- STACK [--json]
  (with the installed package: npx openbao-raft-migration status STACK)
  Shows the state of the migration, how many servers may fail, and the command
  to type next. It only reads the cluster.
  --json  prints the status as one line of JSON (use npm run -s status to hide
          npm's own output)
Exit code: 0 OpenBao is available, 12 OpenBao is NOT available, 1 unknown`;

const OPTIONS = { json: { type: "boolean" } } as const;

export const statusCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const { values, positionals } = parseArguments(args, OPTIONS, USAGE);
    const status = await liveStatus(process.cwd(), stackName(positionals, USAGE));
    print(values.json ? statusJson(status) : statusLines(status, paintFor(process.stdout)).join("\n"));
    const { served } = status.clients;
    return served === null ? STATUS_EXIT.unknown : served ? STATUS_EXIT.served : STATUS_EXIT.notServed;
  },
};

/**
 * Reads the status of a stack's migration from the cluster, and adds advice to rehearse if that is due.
 * @throws Error if the stack's config file does not identify the server
 */
export async function liveStatus(folder: string, stack: string, afterUpdate = false): Promise<Status> {
  const config = stackConfig(folder, stack);
  const status = await withLiveAccess(config, (access) =>
    readStackStatus(config, access, stack, afterUpdate),
  );
  const rehearsal = rehearsalAdvice(folder, config, status);
  return { ...status, ...(rehearsal && { rehearsal }) };
}

/** Proves the target, and reads its status. The status of another cluster would send key holders there. */
export async function readStackStatus(
  config: MigrationConfig,
  access: ClusterAccess,
  stack: string,
  afterUpdate = false,
): Promise<Status> {
  const { kube } = access;
  const read = (): Promise<Status> => readStatus(config, access, stack, afterUpdate);
  const unread = (why: string): Promise<Status> =>
    readStatus({ ...config, context: contextOf(config, access) }, { ...access, kube: undefined, why }, stack);
  if (kube === undefined) return read();
  const directsKeyHolders = config.unseal === "people" || config.harden?.shares !== undefined;
  const expected = { ...(await expectationOf(stack, config)), tokenFile: undefined, directsKeyHolders };
  const proof = await observe("the API server", statusTimeoutMs(config), () =>
    proveStackTarget(kube, expected).catch((error: unknown) => {
      if (error instanceof UnprovenTarget) return error;
      throw error;
    }),
  );
  if (!proof.known) return unread(proof.why);
  if (!(proof.value instanceof UnprovenTarget)) return read();
  // Somebody who only watches may lack the permission or the backend for the proof, and still sees the servers.
  return withoutProof(await (proof.value.kind === "other" ? unread(proof.value.found) : read()), proof.value);
}

/** Replaces the advice that people would follow by hand. This program's own commands prove their target themselves. */
function withoutProof(status: Status, refusal: UnprovenTarget): Status {
  const { waitsFor, duties: _duties, upgrade: _upgrade, diagnosis, ...rest } = status;
  const needsPeople = diagnosis.remedy.length > 0 || waitsFor !== undefined || refusal.kind === "other";
  // A stack cannot have a record of its namespace before its first update.
  const isNew = refusal.kind === "unrecorded" && status.stages.every(({ state }) => state === "to do");
  if (isNew && !needsPeople) return status;
  const doubt = `This may be another cluster: ${refusal.found}. See ${docsPath("troubleshooting.md#the-stack-was-made-for-another-namespace")}.`;
  const evidence = refusal.kind === "other" ? [] : [...diagnosis.evidence, doubt];
  return {
    ...rest,
    diagnosis: { ...diagnosis, evidence, remedy: needsPeople ? remedyOf(refusal) : [] },
    ...(needsPeople && { next: { text: "Then the status shows what to do:", commands: [own("status")] } }),
  };
}

/**
 * Reads the status of the migration. It needs no OpenBao token, and writes nothing. It searches for
 * unsealers only before it advises a change of the Services, and for the last screen of stage land.
 * @param afterUpdate true if an update from this machine has just ended. A Lease that this machine still owns
 * then does not mean that a run is active.
 */
export async function readStatus(
  configured: MigrationConfig,
  live: ClusterAccess,
  stack: string,
  afterUpdate = false,
): Promise<Status> {
  const [machine] = runIdentity().split("/");
  const hasEnded = (holder: string): boolean =>
    isDeadLocalProcess(holder) || (afterUpdate && holder.startsWith(`${machine}/`));
  const { facts, config, findUnsealers } = await readStatusFacts(configured, live, hasEnded);
  const showsDuties = afterUpdate && migrationIn(facts).phase.name === "landed";
  const known = { ...facts, ...(showsDuties && { unsealers: await findUnsealers() }) };
  const limited = { groupTimeoutMs: statusTimeoutMs(config), ...live };
  const upgrade = hasLanded(facts) ? await readUpgradeTask(config, limited, facts) : undefined;
  const status = withUpgrade(statusOf(known, config, { stack, context: contextOf(config, live) }), upgrade);
  const { availability, stages, diagnosis, run } = status;
  const unprotected = clientServices(facts, config.release)?.filter(isUnprotected) ?? [];
  // The Helm values must not change under a stage, or while the diagnosis asks for something more urgent.
  const mayChange =
    run === undefined &&
    stages.every(({ stage, state }) => state === "passed" || (stage === "harden" && state === "to do")) &&
    ["available", "sealed"].includes(diagnosis.state);
  if (availability === undefined || availability.members === 1 || unprotected.length === 0 || !mayChange)
    return status;
  const fix = protectClients(
    unprotected,
    { ...facts, unsealers: known.unsealers ?? (await findUnsealers()) },
    config,
    true,
  );
  return { ...status, availability: { ...availability, fix } };
}
