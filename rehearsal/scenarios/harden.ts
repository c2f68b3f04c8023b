import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { readJournal } from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { readUnsealKey } from "../../components/openbao/keys/keySecret.ts";
import { sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { rollBackHarden, type HardenRun } from "./hardenRollback.ts";
import { rehearsalLoad, startLoad } from "../load/clientLoad.ts";
import type { LoadLog } from "../load/loadLog.ts";
import { verifyAcknowledged } from "../load/verifyAcknowledged.ts";
import { changedNothing, runStages, StageFailed, type StageRun } from "../pulumi/runStages.ts";
import { withServers } from "../cluster/servers.ts";
import type { Claim } from "../claims/claim.ts";
import { KEY_SECRET } from "../objects/names.ts";
import { shareKeys } from "../options/seal.ts";
import { SEAL_NEEDS, STATIC, TRANSIT } from "../source/sealValues.ts";
import { collectionOf, SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { autoUnsealSecret } from "../source/sourceSecrets.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { verifySource } from "../source/verifySource.ts";
import { type HardenView, hardenClaims } from "../claims/hardenClaims.ts";
import { identityTokenClaim } from "../claims/identityTokenClaim.ts";
import { checkCiphertexts } from "./ciphertexts.ts";
import type { Rehearsal } from "./setUp.ts";
import { reveal } from "../../components/openbao/keys/concealed.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

export interface Hardened {
  readonly stages: readonly StageRun[];
  readonly claims: readonly Claim[];
  /** The old unseal keys and any new key shares, for the leak scan. No Secret contains them any more. */
  readonly keys: readonly string[];
  readonly failed?: StageFailed;
}

/**
 * Runs stage harden, which replaces the unseal key that is stored in a Secret, under a separate client load,
 * if `--harden` is given, and checks the result.
 */
export async function rehearseHarden(given: Rehearsal): Promise<Hardened> {
  const { harden: wanted } = given.options;
  const none = { stages: [], claims: [], keys: [] };
  if (wanted === undefined) return none;
  try {
    return await harden({ ...given, options: { ...given.options, harden: wanted } });
  } catch (error) {
    if (!(error instanceof StageFailed)) throw error;
    return { ...none, failed: error };
  }
}

async function harden(run: HardenRun): Promise<Hardened> {
  const { kube, runDir, stack, options, log } = run;
  const ref = { ...KEY_SECRET, unsealKey: shareKeys(options.seal) };
  const one = ref.unsealKey.length === 1 ? { ...ref, unsealKey: ref.unsealKey[0]! } : ref;
  const { unsealKey, shares = [unsealKey] } = await readUnsealKey(kube, SOURCE_NAMESPACE, one);
  const oldKeys = shares.map(reveal);
  // Save the old key outside the run's folder, because the leak scan allows no key there.
  using folder = mkdtempDisposableSync(join(tmpdir(), "openbao-harden-"));
  const keepKeyIn = join(folder.path, "recovery-key");
  const config = { ...(await prepareNewSeal(run)), keepKeyIn };
  const rollbackClaims =
    options.hardenRollback === true ? await rollBackOrFail(run, config, { unsealKey, shares }) : [];
  const load = await startLoad(runDir, rehearsalLoad(kube, options));
  const { kill, method, replicas } = options;
  let loadLog: LoadLog;
  let stages: StageRun[];
  let noChange: boolean;
  try {
    stages = await runStages(stack, kube, { kill, method, replicas, hardenBy: config }, log);
    noChange = changedNothing(await stack.up());
  } finally {
    loadLog = await load.stop();
  }
  const isKeyInFile = readFileSync(keepKeyIn, "utf8").trim().split("\n").join() === oldKeys.join();
  const view = { ...(await observeHardened(run, oldKeys, loadLog)), isKeyInFile, noChange };
  const keys = [...oldKeys, ...(run.pgpHolders?.secrets() ?? [])];
  const decrypted = await checkCiphertexts(run, "after stage harden");
  const validated = identityTokenClaim(loadLog, "after stage harden");
  return { stages, claims: [...rollbackClaims, ...hardenClaims(view), decrypted, validated], keys };
}

async function rollBackOrFail(...given: Parameters<typeof rollBackHarden>): Promise<Claim[]> {
  try {
    return await rollBackHarden(...given);
  } catch (cause) {
    throw new StageFailed("harden", [], cause);
  }
}

/**
 * Returns the part of the config key `harden` that selects the new seal or key shares. For auto-unseal, it
 * also creates the seal's Secret and files.
 */
async function prepareNewSeal({ kube, runDir, options, image, pgpHolders }: HardenRun): Promise<object> {
  if (pgpHolders !== undefined) return { shares: pgpHolders.shares };
  const kind = options.harden.kind === "static" ? "static" : "transit";
  const secret = await autoUnsealSecret(kube, kind, image);
  await kube.create(collectionOf(secret), secret);
  return { seal: writeSealFiles(runDir, kind) };
}

/**
 * Writes the files that configure the new auto-unseal (config key `harden.seal`), and returns their paths.
 */
function writeSealFiles(
  runDir: string,
  kind: "static" | "transit",
): { readonly stanza: string; readonly values: string } {
  const files = { stanza: join(runDir, "seal.hcl"), values: join(runDir, "seal-values.yaml") };
  writeFileSync(files.stanza, kind === "static" ? STATIC : TRANSIT);
  writeFileSync(files.values, stringify({ server: SEAL_NEEDS[kind] }));
  return files;
}

async function observeHardened(
  { kube, options, content }: HardenRun,
  oldKeys: readonly string[],
  load: LoadLog,
): Promise<Omit<HardenView, "isKeyInFile" | "noChange">> {
  const token = await readSourceRootToken(kube);
  return withServers(kube, options, async (servers) => {
    const nodes = [...servers.values()];
    const journal = await readJournal(kube, SOURCE_NAMESPACE);
    return {
      wanted: options.harden,
      seals: await Promise.all(nodes.map((bao) => sealStatus(bao))),
      restarted: Number(recordsOf(journal).step("restart-sealed").result?.observed.restarted),
      objectsWithOldKey: await findObjectsWithKeys(kube, oldKeys),
      differences: await verifySource(nodes[0]!, token, content),
      compared: recordsOf(journal).step("compare-hardened").result?.observed ?? {},
      acknowledged: await verifyAcknowledged(nodes[0]!, token, load),
      load,
    };
  });
}

/** Returns the Secrets and ConfigMaps, in any namespace, whose data contains one of the keys. */
async function findObjectsWithKeys(kube: KubeClient, keys: readonly string[]): Promise<string[]> {
  type Holder = KubeObject & { readonly data?: Readonly<Record<string, string>> };
  const [secrets, maps] = await Promise.all(
    ["secrets", "configmaps"].map((kind) => kube.list<Holder>(`/api/v1/${kind}`)),
  );
  const has = (texts: readonly string[]) => texts.some((text) => keys.some((key) => text.includes(key)));
  const plain = (text: string) => Buffer.from(text, "base64").toString("utf8");
  return [
    ...secrets!.filter(({ data = {} }) => has(Object.values(data).map(plain))),
    ...maps!.filter(({ data = {} }) => has(Object.values(data))),
  ].map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`);
}
