import type { MigrationConfig } from "../../config/configSchema";
import { REHEARSAL_LABEL } from "../../run/evidence/rehearsalLabel";
import { rollbackState } from "../../run/rollbackState";
import { deliveryOf } from "../../release/deliveryOf";
import { plainRelease } from "../../release/helm/helmName";
import { valueOr } from "../read/observed";
import { server0 } from "../progress";
import { fail, notApplicable, pass, seen, type Check } from "./check";

const SET_CONTEXT =
  "name the right cluster: kubectl config get-contexts, then pulumi config set openbao-migration:context CONTEXT";

/** That the run is about the right server, and that server about the right store. All else would be judged in vain. */
export const targetChecks: readonly Check[] = [
  {
    id: "stack-target",
    stage: "every",
    hazard: {
      ids: ["F5", "F66"],
      loss: "Pulumi takes steps for done that were done to another server, and reports a move that has not happened",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    explains: "all",
    observe: `the namespace's uid against the stack output "target"; the label ${REHEARSAL_LABEL}`,
    judge: ({ namespace, stackTarget, rehearsal }, config) => {
      const expected = "the namespace that this stack is for";
      const here = valueOr(namespace, undefined);
      if (here === undefined) return notApplicable("there is no namespace");
      const before = valueOr(stackTarget, undefined);
      if (before !== undefined && before.namespaceUid !== here.uid) {
        return fail(
          `this stack has worked on namespace "${before.namespace}" in context "${before.context}" (uid ${before.namespaceUid}); this namespace "${config.namespace}" is another one (uid ${here.uid})`,
          expected,
          `${SET_CONTEXT}. To use the stack for this namespace instead, run pulumi destroy first: it removes the steps from Pulumi's state and leaves OpenBao as it is`,
        );
      }
      const isRehearsal = rehearsal.known && rehearsal.value === undefined;
      // A rollback of a move that has begun here must not wait for a label.
      if (here.labels[REHEARSAL_LABEL] !== "true" || isRehearsal || config.rollback)
        return pass(before === undefined ? "the stack is new" : `uid ${here.uid}`, expected);
      return fail(
        `namespace "${config.namespace}" is marked as a rehearsal's, and this stack is no rehearsal (rehearsal.throwAway is not true)`,
        expected,
        `${SET_CONTEXT}. If this is the real server, remove the mark: kubectl label namespace ${config.namespace} ${REHEARSAL_LABEL}-`,
      );
    },
    remedy: SET_CONTEXT,
  },
  {
    id: "old-values-again",
    stage: "every",
    hazard: {
      ids: ["I1", "F68"],
      loss: "Raft has lost its followers, and the first server starts on the old file storage, which is fenced or out of date",
    },
    severity: "block",
    waivable: false,
    explains: "all",
    observe: "the storage in the server's ConfigMap, against a journal that says that the move has landed",
    judge: (snapshot, config) => {
      const expected = "the values for Raft, since the move has landed";
      const { landedAt } = rollbackState(valueOr(snapshot.journal, []));
      if (landedAt === undefined) return notApplicable("the move has not landed");
      return seen(snapshot.renderedStorage, expected, (storage) => {
        if (storage !== "file") return pass(`storage ${storage ?? "in another file"}`, expected);
        return fail(
          `somebody has applied the values from before the move again. ${stateOf(server0(snapshot)?.seal, `${config.release}-0`)}. The data on Raft is whole`,
          expected,
          oldValuesCure(config),
        );
      });
    },
    remedy:
      "apply the landed values again, delete the first server's pod, and unseal each server that stays sealed",
  },
];

/** The way out after somebody has applied the values from before the move again. */
export function oldValuesCure(config: MigrationConfig): string {
  const { namespace, release } = config;
  const values = deliveryOf(config).runsHelm
    ? `helm rollback ${plainRelease(config).name} -n ${namespace} takes back the last upgrade`
    : "revert that change where your values are kept";
  return `apply the landed values again (${values}). Then kubectl -n ${namespace} delete pod ${release}-0, and unseal each server that stays sealed: kubectl -n ${namespace} exec -it POD -- bao operator unseal`;
}

function stateOf(
  seal: { readonly storageType: string; readonly sealed: boolean } | undefined,
  pod: string,
): string {
  if (seal === undefined) return `Clients are not served: ${pod} does not start on the fenced file storage`;
  if (seal.storageType !== "file") return `${pod} still runs on Raft, without any follower`;
  return seal.sealed
    ? `${pod} has started on the old file storage: do not unseal it`
    : `${pod} SERVES OUT-OF-DATE SECRETS from the old file storage, and what it takes now is not on Raft`;
}
