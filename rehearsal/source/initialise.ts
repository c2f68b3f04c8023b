import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { sealStatus, unseal } from "../../components/openbao/openBaoStatus.ts";
import { KEY_SECRET } from "../objects/names.ts";
import { hasKeysOutside, isAutoUnseal, shareKeys, type SourceSeal } from "../options/seal.ts";
import { OWN_LABELS, SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { waitUntilActive } from "./sourceServer.ts";

/** The API path of the Secret that stores the unseal keys and the token. */
export const KEYS_PATH = `/api/v1/namespaces/${SOURCE_NAMESPACE}/secrets/${KEY_SECRET.name}`;

/** The keys and the root token that OpenBao returns once, when it is initialised. */
export interface InitReply {
  /** The Shamir unseal key shares. The list is empty with auto-unseal. */
  readonly shares: readonly string[];
  /** The recovery key shares. They exist only with auto-unseal, and cannot unseal the server. */
  readonly recovery: readonly string[];
  readonly rootToken: string;
}

/**
 * Initialises and unseals the source server. Its keys are stored in the key Secret, unless key holders or a
 * key file keep them.
 */
export async function initialise(kube: KubeClient, bao: OpenBao, seal: SourceSeal): Promise<InitReply> {
  const storesKeysInSecret = !hasKeysOutside(seal);
  // OpenBao returns the keys only once, so first check with a dry run that the Secret for them is writable.
  if (storesKeysInSecret)
    await kube.mergePatch(KEYS_PATH, { metadata: { labels: OWN_LABELS } }, { dryRun: "All" });
  const reply = await init(bao, seal);
  const shares = shareKeys(seal).map((name, at) => [name, reply.shares[at] ?? ""]);
  const stringData = { ...Object.fromEntries(shares), [KEY_SECRET.rootToken]: reply.rootToken };
  if (storesKeysInSecret) await kube.mergePatch(KEYS_PATH, { stringData });
  await unsealAndWait(bao, reply.shares.slice(0, seal.threshold));
  return reply;
}

export async function init(bao: OpenBao, seal: SourceSeal): Promise<InitReply> {
  const { shares, threshold } = seal;
  const answer = await bao.request("PUT", "/v1/sys/init", {
    body: isAutoUnseal(seal)
      ? { recovery_shares: shares, recovery_threshold: threshold }
      : { secret_shares: shares, secret_threshold: threshold },
    timeoutMs: 60_000,
  });
  const given = (answer.body ?? {}) as Record<string, string[] | undefined> & { root_token?: string };
  const reply = { shares: given["keys_base64"] ?? [], recovery: given["recovery_keys_base64"] ?? [] };
  const count = (isAutoUnseal(seal) ? reply.recovery : reply.shares).length;
  if (answer.status !== 200 || count !== shares || given.root_token === undefined) {
    throw new Error(
      `${bao.where} answered ${answer.status} to init with ${count} key shares, expected 200 with ${shares} and a root token`,
    );
  }
  return { ...reply, rootToken: given.root_token };
}

/** Unseals the server with these key shares if it is sealed, and waits until it is active. */
export async function unsealAndWait(bao: OpenBao, shares: readonly string[]): Promise<void> {
  if ((await sealStatus(bao)).sealed) for (const share of shares) await unseal(bao, share);
  await waitUntilActive(bao);
}
