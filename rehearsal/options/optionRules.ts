import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import { REHEARSED_METHODS } from "./rehearsedMethod.ts";
import { PLATFORM_NAMES } from "../objects/names.ts";
import { sealText, type Hook, hookOf } from "./seal.ts";
import { untilProblems } from "./lastStage.ts";
import { rehearsesWithArgoCd, type RehearsalOptions } from "./options.ts";

/** Returns a message for each combination of valid options that a rehearsal cannot run. */
export function combinationProblems(options: RehearsalOptions): string[] {
  return [
    conflictProblems,
    failedCutoverProblems,
    untilProblems,
    sealProblems,
    hardenRollbackProblems,
  ].flatMap((problemsOf) => problemsOf(options));
}

/** Returns a message for each combination of options that is not supported. */
function conflictProblems({
  method,
  storage,
  mode,
  lost,
  rollback,
  rollbackMode,
  delivery,
  context,
  tls,
  cleanup,
  flux,
  elsewhere,
  around,
  sops,
  randomIds,
  history,
  madeBy,
  replicas,
  harden,
  names,
  keep,
  down,
  roundTripMs,
}: RehearsalOptions): string[] {
  const problems: string[] = [];
  const properties = REHEARSED_METHODS[method];
  const isArgoCd = rehearsesWithArgoCd({ delivery });
  if (harden !== undefined && (flux || isArgoCd))
    problems.push(
      `--harden ${sealText(harden)} with ${flux ? "--flux" : `--delivery ${delivery}`}: the rehearsal cannot merge or apply the Helm values of stage harden in this setup; leave one of the two out`,
    );
  if (names.helm !== PLATFORM_NAMES.helm && delivery !== "helm")
    problems.push(
      `--release ${names.helm} with --delivery ${delivery}: --release names a plain Helm release; use --delivery helm, or leave --release out`,
    );
  if (flux && replicas !== 3)
    problems.push(
      `--flux with --replicas ${replicas}: the checks of --flux expect three nodes; leave one of the two out`,
    );
  if (madeBy !== undefined && history === "new")
    problems.push(`--made-by ${madeBy} with --history new: leave --made-by out, or use --history upgraded`);
  if (flux && history === "upgraded")
    problems.push(
      "--flux with --history upgraded: the rehearsal does not commit the upgrade to Git, where Flux would read it; leave one of the two out",
    );
  // After the cutover, only a source on Raft has something to return to in the mode one-node: its former values.
  const afterCutover = rollbackMode === "keep-writes" || properties.keepsStore ? ["cutover"] : [];
  if (rollbackMode !== undefined && ![...afterCutover, "replicas", "verify"].includes(rollback ?? ""))
    problems.push(
      `the rollback mode ${rollbackMode} without a stage that it can roll back: use --rollback verify`,
    );
  if (rollbackMode === "keep-writes" && !properties.copiesEntries)
    problems.push(
      `--way keep-writes with --carry ${method}: this rollback mode works only with --carry migrate; use --way one-node`,
    );
  if (rollback !== undefined && rollbackMode === undefined && storage === "raft") {
    problems.push(
      `--rollback ${rollback} with --carry ${method}: without --way, only a migration from file storage or PebbleDB can be rolled back; leave --rollback out, or use --carry reseed --storage file`,
    );
  }
  if (isArgoCd && properties.startsEmpty)
    problems.push(
      `--delivery ${delivery} with --carry ${method}: this delivery works only with --carry migrate or --carry none`,
    );
  if (!properties.storages.includes(storage))
    problems.push(
      `--storage ${storage} with --carry ${method}: this method starts from ${properties.storages.join(" or ")}; leave --storage out`,
    );
  if (mode !== undefined && !properties.keepsStore)
    problems.push(
      `--mode ${mode} with --carry ${method}: only --carry none has a choice of mode; leave it out`,
    );
  if (randomIds && storage !== "raft")
    problems.push(`--random-ids with --storage ${storage}: only a source on Raft has node ids; leave it out`);
  if (lost && (!properties.fromSnapshotFile || context !== undefined)) {
    problems.push(
      `--lost with --carry ${method}${context === undefined ? "" : " and --context"}: --lost empties a volume of the throw-away cluster, and works only with --carry restore-file; leave --lost out`,
    );
  }
  if (tls && properties.makesNewKeys)
    problems.push(
      "--tls with --carry reseed: the Job that fills the new store does not support TLS; leave one of the two out",
    );
  if (cleanup && (!properties.copiesEntries || context !== undefined)) {
    problems.push(
      `--cleanup with --carry ${method}${context === undefined ? "" : " and --context"}: --cleanup checks a volume of the throw-away cluster, and works only with --carry migrate; leave --cleanup out`,
    );
  }
  if (
    flux &&
    (context !== undefined ||
      !properties.copiesEntries ||
      rollback !== undefined ||
      !usesDelivery("flux", { delivery }))
  ) {
    problems.push(
      "--flux with --context, --carry, --rollback or --delivery helm: --flux works only on the throw-away cluster with --carry migrate, and without a rollback; leave the others out",
    );
  }
  if ((elsewhere || around) && (context !== undefined || !usesDelivery("flux", { delivery }))) {
    problems.push(
      `--${elsewhere ? "elsewhere" : "around"} with ${context === undefined ? `--delivery ${delivery}` : "--context"}: this option works only with Flux on the throw-away cluster; leave one of the two out`,
    );
  }
  if (roundTripMs !== undefined && context !== undefined)
    problems.push(
      "--round-trip with --context: the delay works only on the cluster that the rehearsal builds; leave one of the two out",
    );
  if (keep && down)
    problems.push("--keep with --down: the cluster either stays or is removed; leave one of the two out");
  if (sops && !properties.makesNewKeys)
    problems.push(`--sops with --carry ${method}: only a reseed makes new keys; leave one of the two out`);
  return problems;
}

/** Returns a message for each option with which a failed cutover cannot be rehearsed. */
function failedCutoverProblems({
  failedCutover,
  method,
  delivery,
  flux,
  rollback,
}: RehearsalOptions): string[] {
  const table: readonly (readonly [isGiven: boolean, option: string, why: string])[] = [
    [
      !REHEARSED_METHODS[method].copiesEntries,
      `--carry ${method}`,
      "--undo-on-failure needs --carry migrate",
    ],
    [
      deliveryInfo({ delivery }).userAppliesValues,
      `--delivery ${delivery}`,
      "this delivery cannot go back without the user",
    ],
    [flux, "--flux", "--flux works only without a rollback"],
    [rollback !== undefined, `--rollback ${rollback}`, "a rehearsal has only one rollback"],
  ];
  return table
    .filter(([isGiven]) => failedCutover && isGiven)
    .map(([, option, why]) => `--failed-cutover with ${option}: ${why}; leave one of the two out`);
}

/**
 * Returns a message for each option that does not work with the chosen seal. The program itself would refuse
 * these in its first preview.
 */
export function sealProblems({
  seal,
  hook = hookOf({ seal }),
  method,
  harden,
}: Pick<RehearsalOptions, "seal" | "method" | "harden"> & { readonly hook?: Hook }): string[] {
  const inSecret = seal.kind === "shamir";
  const { startsEmpty, makesNewKeys } = REHEARSED_METHODS[method];
  const problems: string[] = [];
  if (!inSecret && hook !== "none")
    problems.push(
      `--hook ${hook} with --seal ${sealText(seal)}: with this seal, the cluster stores no unseal key that a hook could use; leave --hook out`,
    );
  if (startsEmpty && !inSecret)
    problems.push(
      `--seal ${sealText(seal)} with --carry ${method}: a new store needs an unseal key in the key Secret; use --carry migrate or none`,
    );
  if (makesNewKeys && inSecret && seal.shares > 1)
    problems.push(
      `--seal ${sealText(seal)} with --carry ${method}: a reseed creates a single unseal key, not several shares; leave one of the two out`,
    );
  if (harden !== undefined && (!inSecret || makesNewKeys))
    problems.push(
      `--harden ${sealText(harden)} with ${inSecret ? `--carry ${method}` : `--seal ${sealText(seal)}`}: stage harden needs a migrated server whose original unseal key is in a Secret; leave one of the two out`,
    );
  return problems;
}

/**
 * Returns a message for each option that makes it impossible to rehearse a rollback of stage harden, which
 * replaces the unseal key.
 */
function hardenRollbackProblems({
  hardenRollback = false,
  harden,
  replicas,
  delivery,
}: Pick<RehearsalOptions, "hardenRollback" | "harden" | "replicas" | "delivery">): string[] {
  if (!hardenRollback) return [];
  const problems: string[] = [];
  if (harden === undefined)
    problems.push(
      "--rollback harden without --harden: stage harden does not run, so it cannot be rolled back; add --harden static",
    );
  if (replicas === 1)
    problems.push(
      "--rollback harden with --replicas 1: a single node becomes the leader as soon as it has restarted, and after that no rollback is possible; leave one of the two out",
    );
  if (!usesDelivery("flux", { delivery }))
    problems.push(
      `--rollback harden with --delivery ${delivery}: this rollback reverts the Helm values of a Flux HelmRelease, and this delivery has none; leave one of the two out`,
    );
  return problems;
}
