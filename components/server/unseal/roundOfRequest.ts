// Names the round that a request to the key holders belongs to. A request gets the number of a planned round only until
// the key holders have completed that round. The journal's entries do not show that if a step fails afterwards, so an
// annotation of the journal's ConfigMap records each completed round.
import { JOURNAL_NAME, ONE_NODE_END, ROLLBACK_END } from "../../cluster/journal.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { StepContext } from "../../run/step.ts";
import { plannedRounds, remainingRounds, restartPurpose, type UnsealRound } from "../../run/unsealRounds.ts";
import { isFollowerStep, isRollbackStep } from "../../cluster/stepIds.ts";
import { currentState } from "../../run/state/deriveState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

const ANNOTATION_PREFIX = "openbao-raft-migration/round.";
const ADDITIONAL = "Additional unseal round";
const ROLLBACK_TRIAL_STARTS = [
  "opens a copy of the Raft store",
  "opens the copy on the old storage for the first time",
  "is restarted, to prove that the copy opens again on the old storage",
];

/** How often each test server has been unsealed. The pod of a test server does not outlive its step's process. */
const testServerUnseals = new Map<string, number>();

export interface RequestedRound {
  /** The first sentence of the request, such as "Unseal round 2 of 6: ...". */
  readonly heading: string;
  /** Records that the key holders have unsealed the server. */
  complete(): Promise<void>;
}

/** Returns the round in which the key holders are about to unseal the server in `pod`. */
export async function roundOfRequest(
  ctx: StepContext,
  pod: string,
  isTestServer: boolean,
): Promise<RequestedRound> {
  const { input, kube } = ctx;
  const path = `/api/v1/namespaces/${input.namespace}/configmaps/${JOURNAL_NAME}`;
  const [run, journalMap] = await Promise.all([ctx.journal.run(), kube.find<KubeObject>(path)]);
  const history = run?.entries ?? [];
  const migration = currentState(history);
  const start = isTestServer ? (testServerUnseals.get(pod) ?? 0) + 1 : undefined;
  // The rounds begin again after a rollback, and with another number of nodes.
  const rolledBack = recordsOf(history).step([ROLLBACK_END, ONE_NODE_END]).result?.time ?? "never";
  const attempt = `replicas ${input.replicas}, rolled back ${rolledBack}`;
  const round = remainingRounds(input, migration).find(
    (one) =>
      isAskedBy(input.step, one) &&
      one.target === (start ?? pod) &&
      journalMap?.metadata?.annotations?.[`${ANNOTATION_PREFIX}${one.id}`] !== attempt,
  );
  const planned = plannedRounds(input, migration).map(({ id }) => id);
  return {
    heading:
      round === undefined
        ? unnumberedHeading(ctx, pod, start)
        : `Unseal round ${planned.indexOf(round.id) + 1} of ${planned.length}: ${round.purpose}.`,
    async complete(): Promise<void> {
      if (start !== undefined) testServerUnseals.set(pod, start);
      if (round === undefined) return;
      const annotations = { [`${ANNOTATION_PREFIX}${round.id}`]: attempt };
      // The record only affects the words of a later request, so a failure to write it must not fail the step.
      await kube.mergePatch(path, { metadata: { annotations } }).catch((error: unknown) => {
        if (!(error instanceof KubeError)) throw error;
      });
    },
  };
}

/**
 * Returns true if `step` is a step that asks for the round. The step of one follower may bring up the others, too, and the
 * failover test may restart the leader.
 */
function isAskedBy(step: string, round: UnsealRound): boolean {
  if (step === "failover-drill") return round.step === "restart-nodes";
  return step === round.step || (round.stage === "replicas" && isFollowerStep(step));
}

/**
 * Says what a round is for that is not among the planned rounds of the migration.
 * @param start the number of the test server's start, or undefined for a server of the StatefulSet
 */
function unnumberedHeading({ input: { step, replicas } }: StepContext, pod: string, start?: number): string {
  if (isRollbackStep(step)) return `Unseal round of the rollback: ${rollbackPurpose(step, pod, start)}.`;
  if (step === "restart-sealed")
    return `Unseal round of stage harden: ${pod} is restarted, to prove that the new key shares unseal it.`;
  if (["unseal-command", "restart-command", "repair-command"].includes(step)) return "Unseal round:";
  if (step === "snapshot-command")
    return `Unseal round for the snapshot: a test server ${start === 1 ? "restores the new snapshot" : "is restarted on the restored snapshot"}.`;
  if (start === undefined)
    return step === "restart-nodes"
      ? `${ADDITIONAL}: ${restartPurpose(pod, replicas)}.`
      : `${ADDITIONAL}: ${pod} was restarted or sealed outside the planned rounds.`;
  if (step === "restore-issuer")
    return `${ADDITIONAL}: a test server reads the issuer of identity tokens from a copy of the old store.`;
  if (start >= 3)
    return `${ADDITIONAL}: a test server opens another copy, to test the entries of plugins and of the LDAP engine, or to show whether the migration has caused a difference.`;
  return step === "snapshot-drill"
    ? `${ADDITIONAL}: the restore of the snapshot on a test server is repeated.`
    : `${ADDITIONAL}: the trial is repeated on a new copy of the store, and this is start ${start} of its test server.`;
}

function rollbackPurpose(step: string, pod: string, start: number | undefined): string {
  if (start !== undefined)
    return `a test server ${ROLLBACK_TRIAL_STARTS[start - 1] ?? "opens a copy of the store"}`;
  if (step === "rollback-unseal")
    return `${pod} starts on the old storage. OpenBao is unavailable until it is unsealed`;
  return `${pod} has started on Raft again`;
}
