// Rehearses the rollback of stage harden, which replaces the unseal key, following the manual procedure in
// docs/seals.md.
import { existsSync } from "node:fs";
import type { V1ConfigMap, V1StatefulSet } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import type { UnsealKey } from "../../components/openbao/keys/keySecret.ts";
import { health, sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { exactPatch } from "../../components/release/values/originalValues.ts";
import { findOldKeyUse } from "../../components/steps/harden/sealValues.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { failureReason } from "../pulumi/errorLines.ts";
import { killWhen } from "../pulumi/pulumiStack.ts";
import { LANDED_BRANCH } from "../claims/landedClaims.ts";
import { rehearsalLoad, startLoad } from "../load/clientLoad.ts";
import type { LoadLog } from "../load/loadLog.ts";
import { verifyAcknowledged } from "../load/verifyAcknowledged.ts";
import { withServers } from "../cluster/servers.ts";
import type { Claim } from "../claims/claim.ts";
import { replaceRestarted, replaceStandby, type Servers, uidsOf } from "./replacedPods.ts";
import { KEY_SECRET, type SourceNames } from "../objects/names.ts";
import { checkoutIn } from "../source/platformCheckout.ts";
import type { Hardening } from "../options/seal.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { helmReleasePath } from "../source/sourceServer.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { verifySource } from "../source/verifySource.ts";
import { type HardenRollbackView, hardenRollbackClaims } from "../claims/hardenClaims.ts";
import { identityTokenClaim } from "../claims/identityTokenClaim.ts";
import type { Rehearsal } from "./setUp.ts";
import { gitAs } from "../source/platformCheckout.ts";

/** Timeout for stage harden to restart and unseal its first standby. */
const BEGIN_SECONDS = 600;
const APPLIED_SECONDS = 180;
export type HardenRun = Rehearsal & { readonly options: { readonly harden: Hardening } };

type RollbackResult = Pick<HardenRollbackView, "replaced" | "isReverted" | "up" | "isUntouched">;

/**
 * Starts to replace the unseal key (stage harden), kills the run before its point of no return, rolls back to
 * the previous stage (land), and checks the result.
 */
export async function rollBackHarden(run: HardenRun, config: object, key: UnsealKey): Promise<Claim[]> {
  const { kube, runDir, options, content, log } = run;
  const running = await startLoad(runDir, rehearsalLoad(kube, options));
  let result: RollbackResult;
  let load: LoadLog;
  try {
    result = await withServers(kube, options, (servers) => interruptAndRollBack(run, config, key, servers));
  } finally {
    load = await running.stop();
  }
  // Open new connections, because the old ones may lead to a pod that was deleted.
  return withServers(kube, options, async (servers) => {
    const nodes = [...servers.values()];
    const token = await readSourceRootToken(kube);
    const view: HardenRollbackView = {
      ...result,
      former: options.seal,
      seals: await Promise.all(nodes.map((bao) => sealStatus(bao))),
      differences: await verifySource(nodes[0]!, token, content),
      acknowledged: await verifyAcknowledged(nodes[0]!, token, load),
      load,
    };
    log(`harden: rolled back, ${result.replaced.join(", ")} restarted with the old key`);
    return [...hardenRollbackClaims(view), identityTokenClaim(load, "after the rollback of stage harden")];
  });
}

async function interruptAndRollBack(
  run: HardenRun,
  config: object,
  key: UnsealKey,
  servers: Servers,
): Promise<RollbackResult> {
  const { kube, stack, options, log } = run;
  const before = await readRendered(kube, options.names);
  const former = await uidsOf(kube, servers.keys());
  const release = await helmReleasePath(kube);
  const { spec } = await kube.get<Release>(release);
  await stack.select("harden", { harden: config });
  await killBeforeNoReturn(run, servers);
  log("harden: killed before its point of no return. Reverting the Helm values");

  const { revision } = await readRendered(kube, options.names);
  const now = (await kube.get<Release>(release)).spec?.values ?? {};
  const values = exactPatch(now, spec?.values ?? {});
  if (values !== undefined)
    await kube.mergePatch(release, { spec: { values } }, { fieldManager: "kubectl-patch" });
  await deleteHardenBranch(checkoutIn(run.runDir));
  const hasNewRevision = revision !== before.revision;
  await waitFor("the former values to be applied", APPLIED_SECONDS, async () => {
    const seen = await readRendered(kube, options.names);
    return isSame(seen, before) && !(hasNewRevision && seen.revision === revision);
  });

  const old = { key, hasHook: options.hook !== "none" };
  const restarted = await replaceRestarted(kube, servers, { former, revision, old });
  // The stage restarts no server while it waits for the key holders. In that case restart one standby, to
  // prove that the old key still works.
  const replaced = restarted.length > 0 ? restarted : [await replaceStandby(kube, servers, old)];

  const pods = await uidsOf(kube, servers.keys());
  await stack.select("land", { harden: config });
  const up = await stack.up();
  const after = await uidsOf(kube, servers.keys());
  return {
    replaced,
    up,
    isReverted: isSame(await readRendered(kube, options.names), before),
    isUntouched: [...pods].every(([name, uid]) => after.get(name) === uid),
  };
}

/**
 * Runs stage harden and kills it once the first standby is unsealed with the new seal, or once the new key
 * shares are waiting for the key holders to verify them.
 * @throws Error if the run does not get that far, or has already passed its point of no return
 */
async function killBeforeNoReturn(
  { stack, options, pgpHolders }: HardenRun,
  servers: Servers,
): Promise<void> {
  const { kind } = options.harden;
  const nodes = [...servers.values()];
  const isNew = async (bao: (typeof nodes)[number]) => {
    const { type, sealed } = await sealStatus(bao);
    if (type !== kind || sealed) throw new Error(`the seal is ${type}`);
    return true;
  };
  // Use the first server that reports the new seal. Another server may be restarting and not answer.
  const hasBegun = () => Promise.any(nodes.map(isNew)).catch(() => false);
  const { there, output } =
    pgpHolders === undefined
      ? await killWhen(stack, hasBegun, BEGIN_SECONDS, 500)
      : await pgpHolders.whileAbsent(() =>
          killWhen(stack, () => Promise.resolve(existsSync(pgpHolders.shares.file)), BEGIN_SECONDS),
        );
  if (!there)
    throw new Error(`stage harden ended before its first server had restarted: ${failureReason(output)}`);
  const codes = await Promise.all(nodes.map((bao) => health(bao)));
  const leader = nodes[codes.indexOf(200)];
  if (leader !== undefined && (await sealStatus(leader)).type !== "shamir")
    throw new Error(
      "a server with the new seal is already the leader, so no rollback is possible: the rehearsal killed the run too late",
    );
}

type Release = KubeObject & { readonly spec?: { readonly values?: Readonly<Record<string, unknown>> } };

interface Rendered {
  /** The server's config. */
  readonly config: string;
  /** A description of how the pods get the old unseal key. */
  readonly oldKey: string | undefined;
  /** The update revision of the StatefulSet. */
  readonly revision: string;
}

async function readRendered(kube: KubeClient, { statefulSet }: SourceNames): Promise<Rendered> {
  const maps = `/api/v1/namespaces/${SOURCE_NAMESPACE}/configmaps`;
  const { data } = await kube.get<V1ConfigMap & KubeObject>(`${maps}/${statefulSet}-config`);
  const path = `${statefulSetsPath(SOURCE_NAMESPACE)}/${statefulSet}`;
  const { spec, status } = await kube.get<V1StatefulSet & KubeObject>(path);
  return {
    config: JSON.stringify(data),
    oldKey: findOldKeyUse(spec?.template.spec, KEY_SECRET.name),
    revision: status?.updateRevision ?? "",
  };
}

function isSame(one: Rendered, other: Rendered): boolean {
  return one.config === other.config && one.oldKey === other.oldKey;
}

/**
 * Deletes the Git branch of stage harden, so that the next run creates it again. Nobody merges that branch in
 * a rehearsal; if it had been merged, Git would not merge it a second time.
 */
async function deleteHardenBranch(checkout: string): Promise<void> {
  const git = gitAs("Platform");
  await git(checkout, "switch", "--quiet", LANDED_BRANCH);
  await git(checkout, "branch", "--quiet", "-D", `${LANDED_BRANCH}-harden`);
}
